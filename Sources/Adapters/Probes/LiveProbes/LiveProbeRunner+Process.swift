// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVocabulary

/// Distinguishes a Kafka server that has exited from one that has not opened its port yet.
extension LiveProbeRunner {
    /// The bytes that are read from the end of a log.
    private static let logBytes = 32 << 10
    /// The exit status for "not running" of systemd and of init scripts.
    private static let notRunning: Int64 = 3

    /// Runs the status command of the node's service, and reads its log if it is not running.
    func process(
        of node: Node,
        in inventory: Inventory,
        by deadline: ContinuousClock.Instant
    ) async -> (hasExited: Bool?, problem: String?) {
        let service = (node.has(.kafkaBroker) ? RoleTraits.kafkaBroker : RoleTraits.kraftController).service ?? ""
        guard inventory.pod(running: service, on: node) == nil,
            let command = inventory.command(of: service, .status, on: node)
        else {
            return (nil, "the service '\(service)' has no status command, so 'exited' is unknown")
        }
        let status = await self.run(command, on: node, in: inventory, by: deadline)
        switch status["exit_status"] {
        case .int(0): return (false, "the service '\(service)' is running")
        case .int(Self.notRunning): break
        // `pgrep` and `pidof` exit with 1, but so does a command that fails, such as `sudo`, which says why.
        case .int(1) where status["stderr"] == .string(""): break
        default: return (nil, "the status command of the service '\(service)' failed: \(Self.failure(status))")
        }
        let stopped = "the service '\(service)' is not running"
        guard let logs = inventory.logsCommand(of: service, on: node) else {
            return (true, "\(stopped); give it a 'logs' command to see its log here")
        }
        let tail = ["sh", "-c", #""$@" 2>&1 | tail -c \#(Self.logBytes)"#, "logs"] + logs
        let log = await self.keeping(Self.logBytes + 1).run(tail, on: node, in: inventory, by: deadline)
        guard case .string(let text) = log["stdout"] else {
            return (true, "\(stopped); its log cannot be read: \(Self.failure(log))")
        }
        // A line that `tail` has cut could begin with the rest of a secret, which no mask recognizes.
        let whole = text.utf8.count > Self.logBytes / 2 ? String(text.drop { !$0.isNewline }) : text
        let excerpt = LogExcerpt.text(of: whole)
        return (true, excerpt.isEmpty ? "\(stopped); its log is empty" : "\(stopped); its log ends: \(excerpt)")
    }

    /// Runs a configured command, and masks every configured secret before its output is shortened.
    private func run(
        _ words: [String],
        on node: Node,
        in inventory: Inventory,
        by deadline: ContinuousClock.Instant
    ) async -> [String: Fact] {
        let left = max(Milliseconds(ContinuousClock.now.duration(to: deadline)), Milliseconds(1))
        return Self.masking(self.secrets.all, in: await self.ask(revealing: .ssh(words), of: node, in: inventory, left))
    }

    static func failure(_ facts: [String: Fact]) -> String {
        guard case .int(let status) = facts["exit_status"], case .string(let errors) = facts["stderr"] else {
            return if case .string(let problem) = facts["problem"] { problem } else { "no answer" }
        }
        return errors.isEmpty ? "exit status \(status)" : "exit status \(status): \(LogExcerpt.text(of: errors))"
    }
}
