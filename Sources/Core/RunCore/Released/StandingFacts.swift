// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunVocabulary

/// The facts on which a run has relied so far, and which a delay puts in doubt.
struct StandingFacts: Hashable, Sendable {
    /// An `ensure` over the facts of nodes that has passed.
    fileprivate struct Guard: Hashable, Sendable {
        let step: StepKey
        let name: String
        let condition: Expression
        let scopes: [Scope]
        /// The value of ``delays`` when it passed.
        let delays: Int
    }

    /// The number of guards that are kept, the latest ones.
    fileprivate static let guardLimit = 100

    /// The guards since the last command or manual step that may have changed their nodes' facts on purpose.
    fileprivate var guards: [Guard] = []
    /// The number of delays so far.
    fileprivate var delays = 0
    /// The number of delays after which the facts have been checked or accepted.
    fileprivate var checked = 0
    /// Whether the run was paused, and no operator has accepted its facts since.
    fileprivate var wasPaused = false

    mutating func delay(isPause: Bool) {
        self.delays += 1
        self.wasPaused = isPause
    }

    /// Records that an operator goes on although a premise no longer holds.
    mutating func accept() {
        (self.guards, self.checked, self.wasPaused) = ([], self.delays, false)
    }

    mutating func dropGuards() {
        self.guards = []
    }

    /// Records a command that may have reached its target.
    mutating func record(_ act: Action) {
        guard act.effectClass.isMutating else {
            return
        }
        self.checked = max(self.checked, act.premises?.delay ?? 0)
        if act.effectClass != .changes {
            self.dropGuards()
        }
    }
}

/// Evaluates the ``Premises`` of one step.
private struct PremiseCheck: Sendable {
    let nodes: [NodeName]
    private let guards: [StandingFacts.Guard]
    private let stops: [FlaggedStop]
    /// Whether a pause has outdated the evidence on which the run began without an approval.
    private let lacksEvidence: Bool
    /// The run's context, without any facts of nodes.
    private let context: RunContext

    init?(of step: StepKey, in context: RunContext) {
        let standing = context.third.standing
        let guards = standing.guards.filter { $0.delays < standing.delays && step.isIn($0.step.list) }
        let stops = context.stoppedServices
        self.lacksEvidence = context.binding.onEvidence != nil && standing.wasPaused
        guard !guards.isEmpty || !stops.isEmpty || self.lacksEvidence else {
            return nil
        }
        var context = context.withoutObservations
        _ = context.takeEffects()
        var nodes = Set(stops.map(\.node))
        for premise in guards {
            context.scopes = premise.scopes
            nodes.formUnion(context.staleNodes(for: premise.condition))
        }
        self.nodes = nodes.sorted()
        (self.guards, self.stops, self.context) = (guards, stops, context)
    }

    func findings(given reports: [ProbeReport]) -> [String] {
        let serving = Set(reports.filter { $0.facts["serving"] == .bool(true) }.map(\.target))
        var findings = self.stops.filter { serving.contains($0.node) }.map {
            "\($0.node), which it stopped, is serving again"
        }
        findings += self.lacksEvidence ? ["the evidence for a repair without an approval is out of date"] : []
        var context = self.context
        context.observe(reports)
        for premise in self.guards {
            context.scopes = premise.scopes
            switch context.verdict(on: premise.condition) {
            case .holds: break
            case .fails:
                findings.append(
                    "the check '\(premise.name)' now fails: \(context.explanation(ofFalse: premise.condition))"
                )
            case .unknown(let reason): findings.append("the check '\(premise.name)' now has no result: \(reason)")
            }
        }
        return findings
    }
}

extension RunContext {
    /// Remembers an `ensure` that has passed.
    mutating func keepGuard(_ condition: Expression, of step: StepMachine) {
        guard !condition.reads.isEmpty else {
            return
        }
        let passed = StandingFacts.Guard(
            step: step.key,
            name: step.planned.state.title ?? step.key.text,
            condition: condition,
            scopes: self.scopes,
            delays: self.third.standing.delays
        )
        self.third.standing.guards = self.third.standing.guards.suffix(StandingFacts.guardLimit - 1) + [passed]
    }

    /// Whether a step's command is a change after a delay that is not needed to finish or reverse begun work.
    private func isDelayedChange(_ step: StepMachine) -> Bool {
        self.third.standing.checked < self.third.standing.delays && step.planned.isMutating
            && !self.wasCancelled && !step.key.isFailureHandling
            && !step.planned.isReversal(in: self.plan)
            && !(step.planned.acting?.effect == .starts && !self.ledger.stoppedNodes.isEmpty)
    }

    /// Returns the premises that the engine must check before it sends a step's command, if there are any.
    mutating func premises(of step: StepMachine) -> Premises? {
        guard self.isDelayedChange(step) else {
            return nil
        }
        guard let check = PremiseCheck(of: step.key, in: self) else {
            self.third.standing.checked = self.third.standing.delays
            return nil
        }
        return Premises(nodes: check.nodes, delay: self.third.standing.delays, step: step.key, findings: check.findings)
    }
}
