// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunSimulator
package import RunVocabulary
import RunbookSource

/// A comparison of two runbooks in one scenario: an unguarded one and ours.
package struct Incident: Sendable {
    package let name: String
    /// The scenario's one-line title.
    package let title: String
    package let unguarded: Account
    package let guarded: Account

    /// A description of what one of the two runbooks did.
    package struct Account: Hashable, Sendable {
        package let runbook: String
        package let result: SimulationResult
        /// The codes of its lint warnings.
        package let warnings: [String]

        package init(runbook: String, result: SimulationResult, warnings: [String]) {
            self.runbook = runbook
            self.result = result
            self.warnings = warnings
        }
    }

    package init(name: String, title: String, unguarded: Account, guarded: Account) {
        self.name = name
        self.title = title
        self.unguarded = unguarded
        self.guarded = guarded
    }
}

extension Incident.Account {
    /// Whether no outage remains and no data was lost.
    package var isHarmless: Bool {
        self.result.harms.isEmpty
    }

    /// The commands sent, grouped, as in `restart zookeeper on zk1, zk2 (2 at once)`.
    package var acts: [String] {
        var order: [String] = []
        var nodes: [String: [String]] = [:]
        var together: [String: [Instant: Int]] = [:]
        for moment in self.result.moments {
            guard case .sent(_, let node, let command) = moment.what else {
                continue
            }
            if nodes[command] == nil {
                order.append(command)
            }
            nodes[command, default: []].append(node?.text ?? "the engine")
            together[command, default: [:]][moment.at, default: 0] += 1
        }
        return order.map { command in
            var counts: [(node: String, times: Int)] = []
            for node in nodes[command] ?? [] {
                if let index = counts.firstIndex(where: { $0.node == node }) {
                    counts[index].times += 1
                } else {
                    counts.append((node, 1))
                }
            }
            let names = counts.map { $0.times == 1 ? $0.node : "\($0.node) ×\($0.times)" }
            let most = together[command]?.values.max() ?? 0
            let shown = command.contains("\n") ? "script" : command
            return "\(shown) on \(names.joined(separator: ", "))" + (most > 1 ? " (\(most) at once)" : "")
        }
    }

    /// The damage, most severe first.
    ///
    /// Empty if clients were not affected.
    package var costs: [String] {
        let impact = self.result.impact ?? ClientImpact()
        var costs = self.result.harms.map { "data loss: \($0.text)" }
        if impact.endsLeaderless {
            costs.append("ends without a quorum")
        } else if impact.leaderless > .zero {
            costs.append("no quorum for \(impact.leaderless)")
        }
        if impact.endsOffline > 0 {
            costs.append("ends with \(impact.endsOffline) partitions offline")
        } else if impact.peakOffline > 0 {
            costs.append("\(impact.peakOffline) partitions offline, for \(impact.offline) in total")
        }
        return costs
    }

    /// The outcome, with its reason if there is one.
    package var ending: String {
        let text: String
        switch self.result.ending {
        case .ended(let outcome, let reason):
            text = reason.isEmpty || outcome == .succeeded ? outcome.rawValue : "\(outcome.rawValue): \(reason)"
        case .notStarted(let reason): text = "not started: \(reason)"
        case .unfinished: text = "unfinished when the scenario ends"
        }
        guard text.count > Self.endingLimit else {
            return text
        }
        return "\(text.prefix(Self.endingLimit - 1))…"
    }

    private static let endingLimit = 100

    var sentences: [String] {
        (self.acts.isEmpty ? ["sends nothing"] : self.acts) + [self.ending] + self.costs.map { "→ \($0)" }
    }

    var json: JSON {
        let impact = self.result.impact ?? ClientImpact()
        return .object([
            JSONMember("runbook", .string(self.runbook)),
            JSONMember("warnings", .array(self.warnings.map { .string($0) })),
            JSONMember("acts", .array(self.acts.map { .string($0) })),
            JSONMember("ending", .string(self.ending)),
            JSONMember("outcome", self.result.outcome.map { .string($0.rawValue) } ?? .null),
            JSONMember("harms", .array(self.result.harms.map { .string($0.text) })),
            JSONMember("no_quorum_ms", .int(impact.leaderless.count)),
            JSONMember("ends_without_quorum", .bool(impact.endsLeaderless)),
            JSONMember("offline_ms", .int(impact.offline.count)),
            JSONMember("most_offline", .int(Int64(impact.peakOffline))),
            JSONMember("ends_offline", .int(Int64(impact.endsOffline))),
        ])
    }
}

// MARK: Output

extension Incident {
    /// Formats a three-column table for a terminal with 120 columns.
    package static func table(_ incidents: [Incident]) -> String {
        let widths = [34, 40, 42]
        var lines = [
            Self.row([["incident"], ["what unguarded automation did"], ["what Selfheal does"]], widths),
            widths.map { String(repeating: "─", count: $0) }.joined(separator: "─┼─"),
        ]
        for (number, incident) in incidents.enumerated() {
            let cells = [[incident.name, incident.title], incident.unguarded.sentences, incident.guarded.sentences]
            lines += number == 0 ? [] : [Self.row([[], [], []], widths)]
            lines.append(Self.row(cells, widths))
        }
        return lines.joined(separator: "\n")
    }

    package static func json(_ incidents: [Incident]) -> JSON {
        .array(
            incidents.map { incident in
                .object([
                    JSONMember("incident", .string(incident.name)),
                    JSONMember("title", .string(incident.title)),
                    JSONMember("unguarded", incident.unguarded.json),
                    JSONMember("selfheal", incident.guarded.json),
                ])
            }
        )
    }

    /// Formats one row.
    ///
    /// Each cell is a list of sentences that start on new lines.
    private static func row(_ cells: [[String]], _ widths: [Int]) -> String {
        let columns = zip(cells, widths).map { sentences, width in
            sentences.flatMap { TextWrap(width: width).lines(ofProse: $0, indent: 2) }
        }
        let height = max(columns.map(\.count).max() ?? 0, 1)
        return (0..<height).map { line in
            let parts = zip(columns, widths).map { column, width in
                let text = line < column.count ? column[line] : ""
                return text + String(repeating: " ", count: max(width - terminalWidth(of: text), 0))
            }
            var text = parts.joined(separator: " │ ")
            while text.last == " " {
                text.removeLast()
            }
            return text
        }
        .joined(separator: "\n")
    }
}
