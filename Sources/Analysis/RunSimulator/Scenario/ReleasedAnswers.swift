// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// Keeps the scenarios working that were written for the built-in Kafka runbooks of earlier versions.
enum ReleasedAnswers {
    /// The script that the `kafka_storage` probe replaced, which exited with 0 for an empty directory, and with 1 for none.
    static let storageScript = "has-empty-directory"
    /// The script that the `kraft_log` probe replaced, which exited with 0 for a log, and with 1 for none.
    private static let metadataScript = "metadata-log"

    /// Whether a probe has taken the place of the command that begins with these words.
    static func isReplaced<Text>(_ words: [String], by call: ProbeCall<Text>) -> Bool {
        call.descriptor == .kafkaStorage && words.first == self.storageScript
            || call.descriptor == .kraftLog && words.first == self.metadataScript
            || call.descriptor == .service && call.texts["unit"] != nil
                && ["systemctl", "is-active"].starts(with: words.prefix(2))
    }

    /// Adds the fields that these runbooks read now, derived from those that such a scenario gives.
    static func completing(_ given: [String: Fact], for question: ProbeRequest.Question) -> [String: Fact] {
        var facts = given
        switch question {
        case .generic(let call) where call.descriptor == .kafkaStorage:
            guard case .int(let status) = given["exit_status"] else { break }
            facts["has_data"] = status > 1 ? nil : .bool(status == 1)
            facts["details"] = given["stdout"]
            facts["problem"] = .string(status > 1 ? "a log directory cannot be read" : "")
        case .generic(let call) where call.descriptor == .kraftLog:
            guard let output = given["stdout"]?.text else { break }
            // The script printed the epoch, the first offset of the last segment, and its size.
            let numbers = output.split(whereSeparator: { !$0.isNumber }).compactMap { Int64($0) }
            let log: MetadataLog =
                switch given["exit_status"] {
                case .int(0)?, nil: .copy(epoch: numbers.first ?? 0, offset: numbers.dropFirst().reduce(0, &+))
                case .int(1)?: .empty
                default: .unknown("the metadata log cannot be read")
                }
            facts.merge(log.facts) { $1 }
        case .generic(let call) where call.descriptor == .service:
            guard case .int(let status) = given["exit_status"] else { break }
            facts["running"] = [0, 3].contains(status) ? .bool(status == 0) : nil
        case .kafka:
            if case .int(let count) = given["stalled_moves"], case .strings(let moves) = given["moves"],
                given["stalled_partitions", default: .strings([])] == .strings([])
            {
                facts["stalled_partitions"] = .strings(Array(moves.prefix(Int(max(count, 0)))))
            }
            for (old, new) in [
                ("move_backlog", "move_backlogs"), ("election_plan", "last_copies"),
                ("election_plan", "last_copy_brokers"),
            ] where given[old] != nil && given[new] == nil {
                facts[new] = .strings([])
            }
        default: break
        }
        return facts
    }
}
