// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunVocabulary

/// The values of the overview's table of triggers.
extension Fields {
    /// The states of a trigger, those that need attention first.
    private static let triggerStates: [(name: String, word: String, tone: String)] = [
        ("running", "run in progress", "busy"), ("refused", "refused", "bad"), ("held", "delayed", "warn"),
        ("observed", "would have run", "warn"), ("holding", "pending", "warn"), ("unknown", "unknown", "warn"),
        ("started", "has fired", "plain"), ("silenced", "silenced", "held"), ("none", "no result yet", "plain"),
        ("scheduled", "scheduled", "good"), ("quiet", "quiet", "good"),
    ]
    private static let responses = ["automatic": "runs", "approve": "asks for approval", "observe": "only notifies"]

    static func triggers(_ entries: [TriggerEntry]) -> [Fields] {
        let places = entries.map { entry -> Int in
            let isScheduled = entry.nextAt != nil && ["quiet", nil].contains(entry.state)
            let name = !entry.runs.isEmpty ? "running" : isScheduled ? "scheduled" : entry.state ?? "none"
            return self.triggerStates.firstIndex { $0.name == name } ?? 0
        }
        return entries.indices.sorted { (places[$0], $0) < (places[$1], $1) }.map { index -> Fields in
            let (entry, state) = (entries[index], self.triggerStates[places[index]])
            let badge: Fields = ["word": state.word, "tone": state.tone]
            let causes = entry.causes.map { cause -> Fields in
                ["words": cause.words.printable, "expression": cause.expression?.printableLines]
            }
            let response = entry.startsOnEvidence ? "runs if that is safe, or asks" : self.responses[entry.autonomy]
            // The reason for a start describes the past, and that of a quiet trigger needs no attention.
            let isFolded = ["quiet", "scheduled", "running", "started"].contains(state.name)
            return [
                "id": "\(entry.cluster ?? "")/\(entry.runbook)".percentEncoded, "title": entry.title.printable,
                "address": "runbooks/\(entry.runbook.percentEncoded)"
                    + (entry.cluster.map { "?cluster=\($0.percentEncoded)" } ?? ""),
                "cluster": entry.cluster, "response": response, "state": badge,
                "causes": causes, "reason": Fields.sentence(entry.reason), "outlook": Fields.sentence(entry.outlook),
                "decidedAt": entry.decidedAt.map { Fields.time($0) }, "nextAt": entry.nextAt.map { Fields.time($0) },
                "run": entry.runs.last, "isFolded": isFolded,
                "hasDetails": isFolded && entry.reason != nil || entry.causes.contains { $0.expression != nil },
            ]
        }
    }
}
