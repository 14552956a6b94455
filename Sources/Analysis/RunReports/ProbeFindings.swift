// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// A summary of probe results, with one line for each group of targets that gave the same answer.
///
/// A probe step succeeds whatever it observes, so the progress output must show the observations too.
struct ProbeFindings {
    let lines: [String]

    /// The maximum number of lines per probe.
    ///
    /// `textLimit` is the maximum length of a text from a target.
    private static let lineLimit = 8
    private static let textLimit = 60

    /// The most informative fields, in display order.
    ///
    /// Long texts and latencies are in the journal.
    private static let shownFields =
        Self.headlineFields
        + [
            "open", "serving", "ready", "trusted", "mode", "controller", "data", "epoch", "status", "exit_status",
            "value", "text", "under_replicated", "offline", "lag_seconds", "ready_pods", "days_left", "addresses",
        ].filter { !Self.headlineFields.contains($0) }

    /// The lists whose entries come first, each on its own line after a label.
    private static let listedFields = [("obstacles", "obstacle"), ("risks", "risk")]

    /// The descriptors' headline fields, each name once.
    private static let headlineFields = ProbeDescriptor.all.flatMap(\.headlineFields).reduce(into: [String]()) {
        if !$0.contains($1) { $0.append($1) }
    }

    init(_ reports: [ProbeReport]) {
        var groups: [(finding: String, targets: [NodeName])] = []
        for report in reports {
            let finding = Self.finding(in: report.facts)
            let target = report.target ?? "this machine"
            if let index = groups.firstIndex(where: { $0.finding == finding }) {
                groups[index].targets.append(target)
            } else {
                groups.append((finding, [target]))
            }
        }
        let listed = Self.listedFields.flatMap { name, label -> [String] in
            if case .strings(let texts) = reports.first?.facts[name] {
                texts.map { "\(label): \($0.plainLine)" }
            } else {
                []
            }
        }
        let lines = listed + groups.map { "\($0.targets.abbreviatedList): \($0.finding)" }
        let more = lines.count - Self.lineLimit
        self.lines =
            lines.prefix(Self.lineLimit) + (more > 0 ? ["… and \(more) more findings; --format json has them"] : [])
    }

    private static func finding(in facts: [String: Fact]) -> String {
        var words: [String] = []
        if case .string(let problem) = facts["problem"], !problem.isEmpty {
            words.append(problem.plainOutput)
        } else if case .string(let evidence) = facts["evidence"], !evidence.isEmpty {
            words.append(evidence.plainLine)
        } else if facts["answered"] == .bool(false) {
            words.append("no answer")
        }
        // The problem text already says that the port is closed.
        for name in Self.shownFields where words.isEmpty || facts[name] != .bool(false) {
            if let fact = facts[name], !fact.isUninformative {
                words.append(Self.words(for: name.replacing("_", with: " "), fact))
            }
        }
        return words.isEmpty ? "answers" : words.joined(separator: ", ")
    }

    private static func words(for name: String, _ fact: Fact) -> String {
        switch fact {
        case .bool(let holds): holds ? name : "not \(name)"
        case .string(let text): "\(name) \(text.plainLine.shortened(to: self.textLimit))"
        default: "\(name) \(fact.text)"
        }
    }
}

extension Fact {
    fileprivate var isUninformative: Bool {
        if case .unknown = self { true } else { self == .string("") }
    }
}
