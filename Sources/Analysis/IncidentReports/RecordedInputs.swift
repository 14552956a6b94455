// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunSimulator
import RunVocabulary

/// The inputs and decisions of a recorded run, in the terms of a scenario.
struct RecordedInputs {
    struct Approver {
        var roles: [String] = []
        var decisions: [StepName: Vote.Decision] = [:]
        /// The shortest time from the opening of a gate to the vote.
        var after = Milliseconds.maxParsedDuration
        var inputs: [String: String] = [:]
        /// The answers after failures, in order.
        var ifAsked: [Vote.Decision] = []
    }

    private(set) var outcome: RunOutcome?
    private(set) var path: [StepKey] = []
    private(set) var gates: [StepName] = []
    private(set) var approvers: [PersonName: Approver] = [:]
    /// The actions in the order of their start, with their results.
    private(set) var actions: [(action: Action, report: CommandReport?)] = []
    /// Each site's results in order, with the sites in the order of their first result.
    private(set) var probes: [(site: ProbeSite, results: [[String: Fact]])] = []
    /// The reason that no scenario can reproduce the run, if one is known.
    private(set) var obstacle: String?

    /// The steps of the runbook, which exclude the daemon's approval to start.
    private let steps: Set<StepName>
    private var requests: [RequestID: StepName] = [:]
    private var opened: [StepKey: Instant] = [:]
    private var actionPositions: [EffectID: Int] = [:]
    private var probePositions: [ProbeSite: Int] = [:]

    /// A test runs under today's rules, so this replays the run.
    init(_ journal: RunJournal, plan: Plan) {
        self.steps = Set(plan.states.map(\.state.step))
        if let difference = journal.difference {
            self.obstacle = "this version decides differently (\(difference))"
            return
        }
        var machine = journal.newMachine()
        for event in journal.events where machine.outcome == nil {
            let effects = (try? machine.handle(event)) ?? []
            self.note(event, causing: effects)
            for effect in effects {
                self.note(effect, at: event.moment, in: machine)
            }
        }
        self.outcome = machine.outcome
        if machine.outcome == nil {
            self.obstacle = "it has not ended"
        } else if self.path.isEmpty {
            self.obstacle = "it ended before the runbook's first step"
        }
    }

    private mutating func note(_ event: RunEvent, causing effects: [RunEffect]) {
        switch event {
        case .observed(let request, let reports, _): self.add(reports, answering: request, isObservation: true)
        case .probed(let request, let reports, _): self.add(reports, answering: request, isObservation: false)
        case .ended(let effect, let report, _):
            if let index = self.actionPositions[effect] {
                self.actions[index].report = report
            }
        case .cancelRequested: self.obstacle = "an operator cancelled it, which a scenario cannot do"
        case .settled: self.obstacle = "an operator settled a command in doubt, which a scenario cannot do"
        default: break
        }
        if let (step, vote) = event.countedVote(causing: effects), let since = self.opened[step] {
            var approver = self.approvers[vote.person] ?? Approver()
            approver.roles = vote.roles
            approver.decisions[step.stepName] = vote.decision
            approver.ifAsked += [.retry, .skip, .abort].contains(vote.decision) ? [vote.decision] : []
            approver.after = min(approver.after, event.moment.elapsed(since: since))
            approver.inputs.merge(vote.inputs) { $1 }
            self.approvers[vote.person] = approver
        }
    }

    private mutating func note(_ effect: RunEffect, at moment: Instant, in machine: RunMachine) {
        switch effect {
        case .observe(let request, _), .probe(let request, _):
            self.requests[request] = machine.stepName(awaiting: request)
        case .act(let action) where self.actionPositions[action.effect] == nil:
            self.actionPositions[action.effect] = self.actions.count
            self.actions.append((action, nil))
        case .openGate(let gate) where self.steps.contains(gate.step.stepName) && self.opened[gate.step] == nil:
            self.opened[gate.step] = moment
            self.gates += self.gates.contains(gate.step.stepName) ? [] : [gate.step.stepName]
        case .note(.entered(let step, _, _)) where self.steps.contains(step.stepName): self.path.append(step)
        default: break
        }
    }

    private mutating func add(_ reports: [ProbeReport], answering request: RequestID, isObservation: Bool) {
        guard let asker = self.requests[request], self.steps.contains(asker) else {
            return
        }
        for report in reports {
            let site = ProbeSite(step: asker, target: report.target, isObservation: isObservation)
            if self.probePositions[site] == nil {
                self.probePositions[site] = self.probes.count
                self.probes.append((site, []))
            }
            self.probes[self.probePositions[site] ?? 0].results.append(report.facts)
        }
    }
}
