// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ControlAPI
import ControlService
import Glibc
import SelfhealConfiguration
import SelfhealDaemon
import SelfhealEngine
import SocketAPI

struct Logs: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "logs",
        abstract: "Show the newest lines of the daemon's log.",
        discussion: """
            The daemon keeps its newest lines in memory, wherever its log goes. With --follow, new lines are printed \
            until Ctrl-C or until the daemon exits.
            """
    )

    @Flag(name: [.customShort("f"), .long], help: "Keep printing new lines.")
    var follow = false

    @Option(name: [.customShort("n"), .long], help: "The number of past lines.")
    var lines = 100

    @Option(help: "The output format. (values: text, json)")
    var format = LogSettings.Format.text

    @OptionGroup var configuration: ConfigurationOption

    func validate() throws {
        guard self.lines >= 0 else {
            throw ValidationError("'--lines' must be 0 or more")
        }
    }

    func run() async throws {
        let configuration = try self.configuration.loadForStore()
        let text = LogText(format: self.format, usesColour: Terminal.usesColour(on: STDOUT_FILENO))
        let line = OperatorClient(configuration: configuration) { Terminal.printMessage($0) }
        do throws(EngineError) {
            try await line.readLog(LogRequest(logLines: self.lines, isFollowing: self.follow)) { json in
                if let entry = LogEntry(json: json) {
                    Terminal.output(text.line(for: entry))
                }
            }
        } catch {
            Terminal.printMessage(error.message)
            throw error.isAnswer ? ExitCode.negativeResult : ExitCode.weFailed
        }
    }
}
