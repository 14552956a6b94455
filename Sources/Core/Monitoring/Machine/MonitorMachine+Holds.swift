// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Keeps held nodes from firing triggers and from paging, and pages when a hold leaves a node down.
extension MonitorMachine {
    /// The maximum number of holds that `why` lists for one runbook.
    private static let holdsShown = 5

    /// Gives a new machine the stored holds, which apply from its first event.
    package mutating func inherit(holds: [Hold]) {
        self.held.all = holds
    }

    /// Applies the holds after they, the time or the inventory have changed.
    mutating func reviewHolds() {
        guard !self.held.all.isEmpty || !self.held.isEmpty || !self.held.silences.isEmpty else {
            return
        }
        self.held.update(for: self.inventory, settleTime: self.problems.settleTime, at: self.now)
        self.excuseHeldNodes()
        self.reviewTriggerProblems()
        self.problems.wake(at: self.now)
    }

    /// Handles expiries, and reports the nodes that have recovered from a lapsed hold.
    mutating func keepHolds() {
        if let due = self.held.wakeAt, due <= self.now {
            self.reviewHolds()
        } else if !self.held.isEmpty {
            self.excuseHeldNodes()
        }
        if !self.held.recovered.isEmpty {
            self.effects += self.isPassive ? [] : [.note(.backInService(self.held.recovered.sorted()))]
            self.held.recovered = []
        }
    }

    /// Tells each runbook which nodes cannot fire its conditions.
    ///
    /// A run's hold leaves a condition alone that has already fired for the node. Otherwise every restart would seem to
    /// have cleared its own trigger.
    mutating func excuseHeldNodes() {
        let excused = self.held.excused
        let fired =
            excused.isEmpty ? [] : self.problems.keys[.trigger, default: []].compactMap { self.problems.open[$0] }
        for index in self.runbooks.indices {
            let (name, scope) = (self.runbooks[index].name, self.runbooks[index].scope)
            let own = fired.filter { $0.key.runbook == name && $0.resolution == nil }
            let failed = Set(own.flatMap(\.nodes))
            let runs = Set(own.filter { $0.nodes.isEmpty || $0.key.subject.isEmpty }.flatMap(\.runs))
            let nodes = excused.filter { node, hold in
                scope.contains(node) && (hold.run.map { !failed.contains(node) && !runs.contains($0) } ?? true)
            }
            self.runbooks[index].excuse(Set(nodes.keys), at: self.now)
        }
    }

    /// Describes a node's lapsed hold and its effect.
    func lapse(on node: NodeName) -> String? {
        self.held.lapsed[node].map {
            "\($0.text(for: node, at: self.now)), so an automatic start needs approval until '\(Hold.release(of: node))'"
        }
    }

    /// Describes the maintenance window, the silence and the holds that concern a runbook.
    func holdTexts(for runbook: String) -> [String] {
        let scope = self.runbooks.first { $0.name == runbook }?.scope ?? []
        let blanket = [
            self.maintenance.hold(runbook, at: self.now)?.text, self.held.silences[runbook]?.text(at: self.now),
        ]
        let nodes = Set(self.held.excused.keys).union(self.held.lapsed.keys).intersection(scope).sorted()
        let texts = nodes.prefix(Self.holdsShown).compactMap {
            self.held.text(of: $0, at: self.now) ?? self.lapse(on: $0)
        }
        let more = nodes.count > Self.holdsShown ? ["for all holds, see 'selfheal maintenance list'"] : []
        // A deferred decision already gives its reason.
        let decision = self.decisions[runbook].flatMap { $0.kind == .held ? $0.reason : nil } ?? ""
        return (blanket.compactMap { $0 } + texts).filter { !decision.contains($0) } + more
    }

    /// Whether a deferred start needs no notification, because its runbook is silenced and no node is down.
    func isSilenced(_ key: Problem.Key) -> Bool {
        key.runbook.flatMap { self.held.silences[$0] } != nil && self.problems.open[key].map(self.hasDownNode) != true
    }
}
