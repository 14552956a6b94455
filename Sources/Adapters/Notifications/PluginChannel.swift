// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Glibc
internal import LocalPrograms
import Outbox
internal import RunVocabulary

/// Gives each notice to a program, as the JSON that a webhook gets.
struct PluginChannel: Channel {
    /// `EX_TEMPFAIL`, with which mail programs ask for another attempt.
    private static let temporaryFailure = 75

    let command: [String]

    private var program: String { self.command.first ?? "" }

    func send(_ notice: OutboxMessage, state: String?, timeout: Duration) async throws(ChannelFailure) -> ChannelReceipt
    {
        let output: LocalProgram.Output
        do {
            let line = notice.sanitized.json.bytes + [UInt8(ascii: "\n")]
            output = try await LocalProgram(plugin: self.command).run(input: line, within: timeout)
        } catch {
            throw ChannelFailure(
                message: "the plug-in '\(self.program)' \(error.message)",
                isRetriable: error.hasStarted,
                mayHaveArrived: error.hasStarted,
                isCancellation: Task.isCancelled
            )
        }
        guard output.status == 0 else {
            // The arguments may be secrets, which a program's error often quotes.
            let summary = self.command.dropFirst().filter { $0.count >= 8 }.reduce(output.summary) {
                $0.replacing($1, with: "<argument>")
            }
            throw ChannelFailure(
                message: "the plug-in '\(self.program)' \(summary)",
                isRetriable: output.status == Self.temporaryFailure
            )
        }
        return (nil, nil)
    }

    func check(timeout: Duration) async -> ChannelCheck {
        guard self.program.contains("/") else {
            return .undetermined("'\(self.program)' is looked up on the daemon's PATH")
        }
        return access(self.program, X_OK) == 0
            ? .passed("\(self.program) is executable; it was not run")
            : .failed("'\(self.program)' cannot be executed; check the path and its permissions")
    }
}
