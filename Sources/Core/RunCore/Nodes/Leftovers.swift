// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
package import RunVocabulary

/// The changes that a run has made and not reversed.
package struct Leftovers: Hashable, Sendable {
    /// The number of items of each kind that ``lines`` names.
    private static let listLimit = 12

    package internal(set) var stopped: [Absence]
    /// The completed steps whose `undo` has not run; empty if the run succeeded.
    package internal(set) var notUndone: [StepKey]
    /// The steps whose `cleanup` did not succeed.
    package let cleanup: [StepKey]
    /// One entry for each drained node.
    package internal(set) var drained: [Absence] = []
    /// The nodes that served before a takedown and no longer do, although the run does not hold them.
    var down: [NodeName] = []
    /// The roles of those nodes that have no node left in service.
    var emptiedRoles: [String] = []
    /// One line for each node whose service has loaded a change that was then undone.
    var stale: [String] = []
    /// The names of those steps that are not shown by their keys.
    var names: [StepKey: String] = [:]

    package var isEmpty: Bool {
        self.stopped.isEmpty && self.drained.isEmpty && self.down.isEmpty && self.notUndone.isEmpty
            && self.cleanup.isEmpty && self.stale.isEmpty
    }

    package var lines: [String] {
        self.lines(withoutStepsOn: [])
    }

    /// Returns ``lines`` without the steps that have stopped or drained these nodes.
    func lines(withoutStepsOn nodes: Set<NodeName?>) -> [String] {
        let steps = [("not cleaned up", self.cleanup), ("not undone", self.notUndone)].filter { !$0.1.isEmpty }
        func text(_ absence: Absence) -> String {
            absence.text(naming: self.names[absence.step], isBrief: nodes.contains(absence.node))
        }
        let down = self.down.map { "\($0) no longer serves" }
        let roles = self.emptiedRoles.map { "no node of the role '\($0)' is in service" }
        return [self.stopped.map(text), self.drained.map(text), down, roles, self.stale].flatMap(Self.limited)
            + steps.map { "\($0.0): \(Self.limited($0.1.map { self.names[$0] ?? $0.text }).joined(separator: ", "))" }
    }

    package var text: String {
        self.lines.joined(separator: "; ")
    }

    static func limited(_ items: [String]) -> [String] {
        items.prefix(self.listLimit)
            + (items.count > self.listLimit ? ["and \(items.count - self.listLimit) more"] : [])
    }
}

extension RunOutcome {
    /// Whether a run with this outcome has ended early, and can be retried.
    package var isEarly: Bool {
        self != .succeeded && self != .notNeeded
    }
}

extension RunContext {
    private var inheritedCleanups: [StepKey] {
        self.work?.value.inheritedCleanups.map { StepKey($0) } ?? []
    }

    private var staleServices: [String] {
        self.ledger.work.map { (node: $0, stale: $1.stale) }.filter { !$0.stale.isEmpty }.map { node, stale in
            let services = Set(stale.flatMap(\.loadedBy).map { $0 ?? "the service" }).sorted().joined(separator: ", ")
            return
                "\(services)\(node.map { " on \($0)" } ?? "") may still run with \(self.titles(of: stale.map(\.key)))"
                + ", because no reload or restart followed the undo"
        }
        .sorted()
    }

    func leftovers(after outcome: RunOutcome?) -> Leftovers {
        let notUndone = (self.work?.value.skippedUndos ?? []) + self.undoable.map(\.key)
        var leftovers = Leftovers(
            stopped: self.ledger.stops,
            notUndone: notUndone,
            cleanup: self.inheritedCleanups + self.undoneCleanup
        )
        switch outcome {
        case nil: break
        case .succeeded, .notNeeded: leftovers.notUndone = []
        case .failed, .escalated, .cancelled: leftovers.stopped += self.inheritedStops
        }
        leftovers.stale = self.staleServices
        (leftovers.down, leftovers.emptiedRoles) = (self.nodes(that: .down), self.emptiedRoles)
        var listed: Set<NodeName> = []
        leftovers.drained = self.ledger.drains.filter { listed.insert($0.node).inserted }
        let keys =
            leftovers.stopped.map(\.step) + leftovers.drained.map(\.step) + leftovers.notUndone + leftovers.cleanup
        for key in keys {
            let lead = key.isUndo ? "the undo of " : ""
            leftovers.names[key] =
                self.iteration(of: key) == nil ? self.leftoverName(of: key) : lead + self.name(of: key)
        }
        return leftovers
    }

    /// Names a step by its title and iteration.
    func leftoverName(of key: StepKey) -> String {
        // Only its key has the element of an iteration of the earlier run.
        let element = self.iteration(of: key) == nil ? key.iteration?.turn : nil
        return self.name(of: key) + (element.map { " for \($0)" } ?? "")
    }

    /// Returns the run's outcome, given that of its steps.
    ///
    /// A run that has stopped a node and failed to start it again has not succeeded, whatever route it took.
    mutating func conclude(_ verdict: RunOutcome) -> RunOutcome {
        var outcome = verdict
        func escalate(at step: StepKey, _ reason: String) {
            (outcome, self.reason) = (.escalated, reason)
            self.note(.cleanupStopped(step, reason: reason, channels: self.plan.failureChannels))
        }
        if !verdict.isEarly, !self.ledger.stoppedNodes.isEmpty {
            self.track(.succeeding)
            let failed = self.ledger.stops.filter { $0.state == .startFailed }
            if let first = failed.first {
                let texts = failed.map { $0.text(naming: self.leftoverName(of: $0.step)) }
                escalate(at: first.step, Leftovers.limited(texts).joined(separator: "; "))
            }
        }
        if !outcome.isEarly {
            let out = (self.ledger.stops + self.ledger.drains).filter {
                self.failedHosts.contains($0.node) && $0.isCertain && !$0.mayLast
            }
            if let first = out.first {
                let texts = out.map { $0.text(naming: self.leftoverName(of: $0.step)) }
                escalate(at: first.step, "after a failed change, \(Leftovers.limited(texts).joined(separator: "; "))")
            }
        }
        if case (let step, let reason)?? = self.consult({ $0.close(as: outcome, &$1) }) {
            self.failedStep = step.text
            escalate(at: step, reason)
        }
        if !outcome.isEarly, let first = self.inheritedCleanups.first {
            // A fresh condition or list has led the retry past the step.
            let name = self.leftoverName(of: first)
            escalate(at: first, "the retry did not reach the cleanup of \(name), which the earlier run left undone")
        }
        if !outcome.isEarly, let refusal = self.progress?.questions.refusal {
            (outcome, self.reason) = (.failed, refusal)
        }
        if !outcome.isEarly, !self.isForecast, let work = self.progress?.unfinishedWork {
            outcome = .escalated
            self.reason =
                "the retry did not reach \(self.namingSteps(in: work)); finish that work manually, or retry with --start-over"
        }
        return outcome
    }

    /// Adds the nodes that were left out or excused to the reason of a successful run.
    mutating func reportOmissions() {
        let lists: [(String, [NodeName]?)] = [
            ("left out", self.binding.leftOut), ("not verified", self.nodes(that: .unverified)),
            ("down beforehand", self.nodes(that: .downBeforehand)),
            ("not changed further after a failure", self.failedHosts.passedOver.sorted()),
        ]
        let remark = (lists + self.remarks.lists).compactMap { label, nodes in
            nodes.flatMap { $0.isEmpty ? nil : "\(label): \($0.abbreviatedList)" }
        }
        .joined(separator: "; ")
        if !remark.isEmpty {
            self.reason = self.reason.isEmpty ? remark : "\(self.reason) (\(remark))"
        }
    }
}
