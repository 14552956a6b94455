// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
package import RunPlan
package import RunVocabulary
import WatchSettings

/// The latest result of each monitor, for nodes with several monitors.
///
/// Monitors have their own intervals, but a runbook sees one merged set of facts. A result stays valid until the next
/// one is overdue.
struct MonitorResults: Hashable, Sendable {
    private struct Word: Hashable, Sendable {
        let facts: [String: Fact]
        let at: Instant
    }

    private var monitors: [NodeName: [NodeMonitor]] = [:]
    private var words: [NodeName: [String: Word]] = [:]
    private var symptomMonitors: [NodeName: [NodeMonitor]] = [:]
    /// The symptoms of each node that were present when they were last known.
    private var present: [NodeName: Set<String>] = [:]
    private var settings: MonitorSettings

    init(_ inventory: Inventory, _ settings: MonitorSettings) {
        self.settings = settings
        for node in inventory.nodes where node.allMonitors.count > 1 {
            self.monitors[node.name] = node.allMonitors
        }
        for node in inventory.nodes where node.symptomMonitors != nil {
            self.symptomMonitors[node.name] = node.symptomMonitors
        }
    }

    /// Keeps the results of unchanged monitors and discards the rest.
    mutating func adjust(to inventory: Inventory, _ settings: MonitorSettings) {
        var book = Self(inventory, settings)
        for (node, monitors) in book.monitors {
            let same = monitors.filter { self.monitors[node]?.contains($0) ?? false }
            book.words[node] = self.words[node]?.filter { word in same.contains { $0.name == word.key } }
        }
        book.present = self.present.filter { book.symptomMonitors[$0.key] != nil }
        self = book
    }

    /// The monitors of a node that has several.
    func monitors(of node: NodeName) -> [NodeMonitor] {
        self.monitors[node] ?? []
    }

    /// Returns `nil` if the named monitor reports health.
    func symptomMonitor(_ name: String, of node: NodeName) -> NodeMonitor? {
        self.symptomMonitors[node]?.first { $0.name == name }
    }

    /// Returns the symptoms in a monitor's facts; if the probe could not be sent, they are unknown.
    static func symptoms(in facts: [String: Fact], about node: NodeName, by monitor: NodeMonitor) -> [String: Fact] {
        let unknown = Fact.unknown(
            "the monitor '\(monitor.name)' of \(node) has no result: \(facts["problem"]?.text ?? "no answer")"
        )
        return Dictionary((monitor.symptoms ?? []).map { ($0.factName, facts[$0.factName] ?? unknown) }) { $1 }
    }

    mutating func take(symptoms facts: [String: Fact], of node: NodeName, by monitor: NodeMonitor) {
        for symptom in monitor.symptoms ?? [] {
            switch symptom.isPresent(in: facts) {
            case true?: self.present[node, default: []].insert(symptom.name)
            case false?: self.present[node]?.remove(symptom.name)
            case nil: break
            }
        }
    }

    /// Returns the symptoms that a result confirms or clears, or none if it leaves one unknown that was present.
    func confirmedOrCleared(_ symptoms: [Symptom], in facts: [String: Fact], of node: NodeName) -> [Symptom] {
        let present = self.present[node] ?? []
        guard !symptoms.contains(where: { present.contains($0.name) && $0.isPresent(in: facts) == nil }) else {
            return []
        }
        return symptoms.filter { present.contains($0.name) || $0.isPresent(in: facts) == false }
    }

    /// Records one monitor's facts and returns the merged facts of all monitors.
    mutating func take(
        _ facts: [String: Fact],
        about node: NodeName,
        by name: String,
        at moment: Instant
    ) -> [String: Fact] {
        guard let monitors = self.monitors[node] else {
            return facts
        }
        self.words[node, default: [:]][name] = Word(facts: facts, at: moment)
        let said = self.words[node] ?? [:]
        return NodeMonitor.merged(
            monitors.map { monitor in
                guard let word = said[monitor.name] else {
                    return (monitor, ["problem": .string("no probe result yet")])
                }
                let age = moment.elapsed(since: word.at)
                guard age <= self.settings.lifetime(of: monitor) else {
                    return (monitor, ["problem": .string("the last probe result is \(age.rounded) old")])
                }
                return (monitor, word.facts)
            }
        )
    }
}

extension Symptom {
    fileprivate func isPresent(in facts: [String: Fact]) -> Bool? {
        switch facts[self.factName] {
        case .bool(let isTrue): isTrue
        case .string(let text): !text.isEmpty
        default: nil
        }
    }
}

extension MonitorSettings {
    /// Returns the time in which probes at an interval pass the hysteresis.
    func settleTime(every interval: Milliseconds) -> Milliseconds {
        interval * (max(self.downAfter, self.upAfter) + 1) + self.timeout
    }

    /// Returns the age at which a monitor's result becomes stale.
    func lifetime(of monitor: NodeMonitor) -> Milliseconds {
        self.interval(of: monitor) * 3 + (monitor.timeout ?? self.timeout)
    }

    /// Returns how long a symptom may be unknown before that is reported, which allows for two failed probes.
    func lifetime(ofSymptomsIn inventory: Inventory) -> Milliseconds {
        inventory.nodes.lazy.flatMap { $0.symptomMonitors ?? [] }.map(self.lifetime(of:)).max() ?? .zero
    }

    /// Returns the age at which any node's facts become stale: ``staleAfter``, or longer if all monitors of some node
    /// have long intervals.
    package func lifetime(watching inventory: Inventory) -> Milliseconds {
        inventory.nodes.compactMap { node in
            node.monitors.flatMap { $0.map { self.lifetime(of: $0) }.min() }
        }.reduce(self.staleAfter) { max($0, $1) }
    }
}
