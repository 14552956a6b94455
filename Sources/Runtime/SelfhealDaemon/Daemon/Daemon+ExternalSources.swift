// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ExternalSources
import Logging
import RunVocabulary

/// Reports when Vault or Consul cannot be read, when cached values expire, and when the problem is over.
extension Daemon {
    private enum SourceCondition {
        case fine
        case failing
        case lacksValues
    }

    private static let problemLimit = 3

    func reportExternalSources() async {
        var known: [String: SourceCondition] = [:]
        while (try? await Task.sleep(for: .seconds(1), clock: .continuous)) != nil {
            let statuses = ExternalSources.statuses
            for name in ["vault", "consul"] where !statuses.contains(where: { $0.name == name }) {
                known[name] = nil
                self.clear(name, "The section '\(name)' was removed from the configuration.")
            }
            // A failure that has not been retried yet changes nothing.
            for status in statuses where status.isFailing || status.problems.isEmpty && !status.isStarting {
                let condition: SourceCondition =
                    !status.isFailing ? .fine : status.unusable > 0 ? .lacksValues : .failing
                let previous = known.updateValue(condition, forKey: status.name)
                if condition == .fine, previous != .fine {
                    await self.reportRecovery(of: status.name, wasFailing: previous != nil)
                } else if condition != previous {
                    await self.reportFailure(status)
                }
            }
        }
    }

    private func reportFailure(_ status: SourceStatus) async {
        var text =
            "Reading from \(status.name) fails: \(status.problems.prefix(Self.problemLimit).joined(separator: "; "))."
        if status.unusable > 0 {
            text += " The cache lacks \(status.unusable.counted("value")), so probes, steps and reloads can fail."
        } else if let left = status.timeLeft {
            text += " The daemon uses cached values; the first expires in \(left.rounded)."
        }
        let event = status.unusable > 0 ? "source_values_unusable" : "source_failed"
        self.log(.error, event, text, [JSONMember("source", .string(status.name))])
        self.raise(
            status.name,
            status.unusable > 0 ? .critical : .warning,
            "\(text) To check it: selfheal doctor"
        )
    }

    /// Also resolves a problem that an earlier daemon reported.
    private func reportRecovery(of name: String, wasFailing: Bool) async {
        let text = "Reading from \(name) works again."
        if wasFailing {
            self.log(.info, "source_recovered", text, [JSONMember("source", .string(name))])
        }
        self.clear(name, text)
    }
}
