// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// What has been seen of the nodes that are failing or have failed lately: since when, why, and their exits.
struct ServiceObservations: Hashable, Sendable {
    private struct Record: Hashable, Sendable {
        /// The first of the latest results that were not serving; `nil` while the node is up.
        var firstFailure: Instant?
        /// The time at which the node's health ceased to be up.
        var downSince: Instant?
        /// The latest times at which the node stopped accepting connections.
        var portExits: [Instant] = []
        /// The latest exits that its service manager has shown, which may be the same ones.
        var processExits: [Instant] = []
        /// The latest answer of the `service` probe during this failure.
        var service: [String: Fact] = [:]
        var inspectedAt: Instant?
        var cause: String?
    }

    /// The number of exits that make a crash loop.
    private static let loopLength = 3

    /// The time within which those exits count; half of it without an exit ends the loop.
    var window = Milliseconds.zero
    /// The time within which a second exit of a node needs an operator.
    var relapseWindow = Milliseconds.zero
    private var records: [NodeName: Record] = [:]
    /// The texts of the symptom `finding`.
    var findings: [NodeName: String] = [:]

    var isEmpty: Bool { self.records.isEmpty }

    mutating func adjust(to nodes: Set<NodeName>) {
        self.records = self.records.filter { nodes.contains($0.key) }
        self.findings = self.findings.filter { nodes.contains($0.key) }
    }

    /// Records a result that is not serving, and the node's health after it.
    mutating func seeFailure(of node: NodeName, isUp: Bool, hasExited: Bool, at moment: Instant) {
        var record = self.records[node] ?? Record()
        record.firstFailure = record.firstFailure ?? moment
        record.downSince = isUp ? nil : record.downSince ?? moment
        record.portExits = hasExited ? Self.adding(1, to: record.portExits, at: moment) : record.portExits
        self.records[node] = record
    }

    /// Records that the node is up and serving; only its recent exits are kept.
    mutating func seeUp(_ node: NodeName, at moment: Instant) {
        guard let record = self.records[node] else {
            return
        }
        let isRecent = (record.portExits + record.processExits).contains {
            moment < $0 + max(self.window, self.relapseWindow)
        }
        self.records[node] = isRecent ? Record(portExits: record.portExits, processExits: record.processExits) : nil
    }

    /// Returns whether to ask the node's service manager now, at most once in each `interval`.
    mutating func beginInspection(of node: NodeName, every interval: Milliseconds, at moment: Instant) -> Bool {
        guard let record = self.records[node], record.inspectedAt.map({ $0 + interval <= moment }) ?? true else {
            return false
        }
        self.records[node]?.inspectedAt = moment
        return true
    }

    /// Records the answer of the `service` probe.
    mutating func see(service facts: [String: Fact], of node: NodeName, at moment: Instant) {
        guard var record = self.records[node], record.firstFailure != nil, facts["running"] != nil else {
            return
        }
        var exits = record.service["running"] == .bool(true) && facts["running"] == .bool(false) ? 1 : 0
        if case .int(let before)? = record.service["restarts"], case .int(let count)? = facts["restarts"] {
            exits = Int(clamping: max(count - before, 0))
        }
        if facts["state"] == .string(ServiceState.startLimit.rawValue), record.service["state"] != facts["state"] {
            exits = Self.loopLength
        }
        record.processExits = Self.adding(exits, to: record.processExits, at: moment)
        record.service = facts
        if case .string(let cause)? = facts["cause"], !cause.isEmpty {
            record.cause = String(cause.prefix(500))
        }
        self.records[node] = record
    }

    mutating func forgetExits(of node: NodeName) {
        self.records[node]?.portExits = []
        self.records[node]?.processExits = []
    }

    /// Continues a crash loop that a previous daemon has seen.
    mutating func inheritLoop(of node: NodeName, at moment: Instant) {
        self.records[node, default: Record()].processExits = Self.adding(Self.loopLength, to: [], at: moment)
    }

    private static func adding(_ count: Int, to exits: [Instant], at moment: Instant) -> [Instant] {
        (exits + Array(repeating: moment, count: min(count, self.loopLength))).suffix(self.loopLength)
    }

    func firstFailure(of node: NodeName) -> Instant? { self.records[node]?.firstFailure }
    func downSince(_ node: NodeName) -> Instant? { self.records[node]?.downSince }

    /// The reason that its service is not running, with the line from its log.
    func cause(of node: NodeName) -> String? { self.records[node]?.cause }

    /// Returns the time of the node's latest exit before its current failure, if that was within ``relapseWindow``.
    func earlierExit(of node: NodeName, at moment: Instant) -> Instant? {
        let start = self.records[node]?.firstFailure ?? moment
        return self.records[node]?.portExits.last { $0 < start && moment < $0 + self.relapseWindow }
    }

    /// Returns the first of the exits that show a node to be in a crash loop, or `nil` if it is in none.
    func loopStart(of node: NodeName, at moment: Instant) -> Instant? {
        guard let record = self.records[node] else {
            return nil
        }
        return [record.portExits, record.processExits].first { exits in
            guard exits.count == Self.loopLength, let first = exits.first, let last = exits.last else {
                return false
            }
            return last < first + self.window && moment.elapsed(since: last) * 2 < self.window
        }?.first
    }
}
