// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProblemTracking
import RunPlan
import RunVocabulary
import WatchSettings

/// Applies holds and maintenance windows to the records of the nodes, and to the triggers.
extension MonitorMachine {
    /// The holds and the window as they were last applied.
    struct Planning: Hashable, Sendable {
        private(set) var holds: [Hold] = []
        private(set) var drains: [Hold] = []
        fileprivate var window: Maintenance.Opening?
        /// The second in which the windows were last checked.
        fileprivate var checkedSecond: Int64?
        /// The next end of a hold, the window or a grace period.
        fileprivate(set) var wakeAt: Instant?

        mutating func take(_ holds: [Hold]) {
            (self.holds, self.drains) = (holds.filter { $0.isDrain != true }, holds.filter { $0.isDrain == true })
        }
    }

    /// The maximum number of holds that `why` lists for one runbook.
    private static let holdsShown = 5

    /// Gives a new machine the stored holds and drains, which apply from its first event.
    package mutating func inherit(holds: [Hold]) {
        self.planning.take(holds)
    }

    /// Applies the planned work after it, the time or the inventory has changed.
    mutating func applyPlannedWork() {
        let window = self.maintenance.opening(for: nil, at: self.now)
        let claimed = self.nodes.all(.held).filter { self.nodes[$0].hold?.isActiveClaim == true }
        let next = self.nodes.plan(self.planning.holds, window: window?.text, at: self.now)
        // The run has seen these nodes back, and their health still reflects its work.
        for node in claimed.sorted()
        where self.nodes[node].hold?.graceEnd != nil && self.nodes[node].leftDownBy == nil
            && self.nodes.state(of: node).isOutage
        {
            self.schedule.probeNow(node)
        }
        self.planning.wakeAt = [next, window?.until].compactMap { $0 }.min()
        self.planning.window = window
        self.excuseHeldNodes()
        self.reviewTriggerProblems()
        self.problems.wake(at: self.now)
    }

    /// Handles the start of a window and the end of any work, and reports the nodes that are back after a lapsed hold.
    mutating func advancePlannedWork() {
        var isDue = self.planning.wakeAt.map { $0 <= self.now } == true
        if !self.settings.maintenance.isEmpty, self.planning.checkedSecond != self.now.milliseconds / 1_000 {
            self.planning.checkedSecond = self.now.milliseconds / 1_000
            isDue = isDue || self.maintenance.opening(for: nil, at: self.now) != self.planning.window
        }
        if isDue {
            self.applyPlannedWork()
        } else if !self.nodes.all(.held).isEmpty || !self.nodes.all(.leftDown).isEmpty {
            self.excuseHeldNodes()
        }
        if case let recovered = self.nodes.takeRecovered(), !recovered.isEmpty, !self.isPassive {
            self.effects.append(.note(.backInService(recovered)))
        }
    }

    /// Tells each runbook which nodes cannot fire its conditions.
    ///
    /// A run's hold leaves a condition alone that has already fired for the node. Otherwise every restart would seem to
    /// have cleared its own trigger.
    mutating func excuseHeldNodes() {
        let held = self.nodes.all(.held).map { (node: $0, run: self.nodes[$0].hold?.claim?.run) }
        let retired = self.nodes.all(.leftDown).filter {
            self.nodes[$0].leftDownBy?.intends(failureSince: self.nodes[$0].failureStart(at: self.now)) == true
        }
        let fired = held.isEmpty ? [] : self.problems.problems(of: .trigger)
        for index in self.runbooks.indices {
            let (name, scope) = (self.runbooks[index].name, self.runbooks[index].scope)
            let own = fired.filter { $0.key.runbook == name && $0.work.resolution == nil }
            let failed = Set(own.flatMap(\.nodes))
            let runs = Set(own.filter { $0.nodes.isEmpty || $0.key.subject.isEmpty }.flatMap(\.work.runs))
            let nodes = held.filter { node, run in
                scope.contains(node) && run.map { failed.contains(node) || runs.contains($0) } != true
            }
            // The repair of a mass failure may need a node that was stopped on purpose, and then asks for it.
            let stopped = self.runbooks[index].plan.isForMassFailure ? [] : retired.intersection(scope)
            let excused = stopped.union(nodes.map(\.node))
            let released = self.runbooks[index].excused.subtracting(excused)
            self.runbooks[index].excuse(excused, at: self.now)
            if !released.isEmpty {
                self.outdateResults(of: released, for: self.runbooks[index])
            }
        }
    }

    func silence(of runbook: String) -> Hold? {
        self.planning.holds.silence(of: runbook, in: self.inventory, at: self.now)
    }

    /// The holds, without the nodes that have been seen up since theirs lapsed, which the store forgets a little later.
    var effectiveHolds: [Hold] {
        self.planning.holds.map { hold in
            var hold = hold
            if !hold.isActive(at: self.now) {
                hold.nodes.formIntersection(self.nodes.all(.leftDown))
            }
            return hold
        }
    }

    /// Describes the maintenance window, the silence and the holds that concern a runbook.
    func holdTexts(for runbook: String) -> [String] {
        let scope = self.runbooks.first { $0.name == runbook }?.scope ?? []
        let blanket = [
            self.maintenance.opening(for: runbook, at: self.now)?.text(at: self.now),
            self.silence(of: runbook)?.text(at: self.now),
        ]
        let nodes = self.nodes.all(.held).union(self.nodes.all(.leftDown)).intersection(scope).sorted()
        let texts = nodes.prefix(Self.holdsShown).compactMap {
            self.nodes[$0].hold?.text ?? self.nodes.lapse(on: $0)
        }
        let more = nodes.count > Self.holdsShown ? ["for all holds, see 'selfheal maintenance list'"] : []
        // A deferred decision already gives its reason.
        let decision = self.decisions[runbook].flatMap { $0.kind == .held ? $0.reason : nil } ?? ""
        return (blanket.compactMap { $0 } + texts).filter { !decision.contains($0) } + more
    }

    /// Whether planned work excuses all nodes that an attempt is about, so that its wait needs no notification.
    func isExcused(_ key: Problem.Key, of runbook: WatchedRunbook) -> Bool {
        guard !self.nodes.all(.underWork).isEmpty, let problem = self.problems.open[key] else {
            return false
        }
        let failing = problem.nodes.filter(self.isFailing)
        guard !failing.isEmpty else {
            // A window covers whichever node the condition is about.
            return runbook.scope.contains { self.nodes[$0].window != nil }
        }
        return failing.allSatisfy { self.nodes[$0].excuse(ofFailureSince: problem.since, at: self.now) != nil }
    }

    /// Whether a deferred start needs no notification, because its runbook is silenced and no node is down.
    func isSilenced(_ key: Problem.Key) -> Bool {
        key.runbook.flatMap { self.silence(of: $0) } != nil
            && self.problems.open[key].map(self.hasDownNode) != true
    }
}
