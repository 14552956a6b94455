// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ControlService
import ExternalSources

/// Parses the command line, and exits with Selfheal's exit statuses instead of the parser's.
@main
enum Main {
    static func main() async {
        let words = Array(CommandLine.arguments.dropFirst())
        if words == [AnalysisProcess.argument] {
            AnalysisProcess.main()
        }
        if let complaint = UnknownCommand.message(words) {
            Terminal.printMessage(complaint)
            Selfheal.exit(withError: ExitCode.askedWrongly)
        }
        do {
            var command = try Selfheal.parseAsRoot(words.first == "eval" ? words.map(Eval.asArgument) : words)
            if var asynchronous = command as? any AsyncParsableCommand {
                try await asynchronous.run()
            } else {
                try command.run()
            }
            await ExternalSources.shutDown()
        } catch {
            await ExternalSources.shutDown()
            guard Selfheal.exitCode(for: error) == .validationFailure else {
                Selfheal.exit(withError: error)
            }
            Terminal.printMessage(Selfheal.fullMessage(for: error))
            Selfheal.exit(withError: ExitCode.askedWrongly)
        }
    }
}
