// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// Adds and ends obligations as the run goes on.
extension Obligations {
    mutating func record(_ progress: RunProgress, _ context: inout RunContext) {
        switch progress {
        case .started:
            self.hasTakedowns = context.plan.states.contains { id, state in
                context.step(id).effect(on: nil, context)?.takesDown == true || state.drains != nil
                    || state.action.guess?.possibleTakedown != nil
            }
            self.conditions.begin(context)
            self.undeclared.begin(context)
            self.returns.begin(&self.rounds, &context)
        case .received(let event): self.receive(event, &context)
        case .handledEvent(let awaitsOperator):
            self.rounds.want(awaitsOperator ? self.conditions.requestAltered(in: self.rounds.next) : [])
            self.sendProbes(&context)
        case .passedGuard(let condition, let step): self.conditions.add(guard: condition, of: step, context)
        case .passedWait(let nodes):
            self.conditions.record(waitOn: nodes)
            self.returns.passCheck(on: nodes, context)
        case .approved: self.conditions.dropEvidence()
        case .manualStepEnded: self.conditions.dropGuards()
        case .paused: break
        case .lifted(let cause, let reason): self.lift(cause, reason, &context)
        case .sending(let act, let step):
            if let change = Change(on: act.target, by: step, context) {
                self.checks[change.lane] = nil
                self.conditions.begin(change)
                for node in self.undeclared.candidates(of: change, in: self.returns, context) {
                    self.conditions.allowReturn(of: node.name)
                }
                self.undeclared.record(change, by: step.state, in: self.returns, context)
                self.returns.begin(change, as: act, of: step, round: self.rounds.next, context)
            }
            context.beginStops(on: act.target, by: step)
        case .notSent(let target, let step):
            context.withdrawStops(on: target, by: step)
            if let change = Change(on: target, by: step, context) {
                self.conditions.end(change.lane)
                self.returns.withdraw(change)
            }
        case .ran(let act, let report, let step):
            // The engine reports these nodes only for a command that it has admitted as a takedown.
            if report.servingBefore != nil, !act.effectClass.takesDown, !act.deletedPaths.isEmpty {
                context.linkedWipes.insert(step.state)
                self.hasTakedowns = true
            }
            guard let change = Change(on: act.target, by: step, context) else {
                break
            }
            if self.hasTakedowns, let iteration = step.key.iteration {
                self.begunIterations.insert(iteration)
            }
            self.conditions.record(change, context)
            self.returns.record(act, report, on: act.target == nil ? [] : change.affected, &self.rounds, context)
        case .ended(let lane, let step, let outcome): self.end(lane, of: step, as: outcome, &context)
        case .iterationFailed(let prefix):
            let stops = context.stopped.all.filter { $0.isInForce && $0.step.text.hasPrefix(prefix) }
            let drains = context.stopped.drained.filter { $0.step.text.hasPrefix(prefix) }
            self.returns.failToReverse(stops.map(\.node) + drains.map(\.node), because: "its iteration failed")
        case .succeeding: context.releaseRunningNodes(except: Set(self.returns.missing.map(\.name)))
        case .lastWaitCancelled(let person):
            (self.canceller, self.hasNews) = (person, true)
            self.abandonWaits()
            if self.returns.missing.contains(where: { $0.state == .overdue }) {
                self.checks[Self.ending] = Check(round: 0)
            }
        }
    }

    private mutating func lift(_ cause: PauseCause, _ reason: String, _ context: inout RunContext) {
        if cause == .changed {
            self.conditions.acceptLapses(shownAs: reason)
        } else if cause == .unconfirmed, case .open(let nodes, _) = self.question {
            self.returns.confirm(nodes, &context)
            self.question = .none
        }
        // The cluster may have been changed manually during the pause, however short it was.
        self.conditions.outdate(after: cause)
        self.checks = [:]
        self.hasNews = true
    }

    private mutating func end(
        _ lane: TargetCommandMachine,
        of step: StepMachine,
        as outcome: Outcome,
        _ context: inout RunContext
    ) {
        guard let change = Change(on: lane.target, by: step, context) else {
            return
        }
        context.settleStops(lane, of: step, as: outcome)
        self.checks[change.lane] = nil
        self.conditions.end(change.lane)
        // This may postpone the node that another command waits for.
        self.hasNews = !self.checks.isEmpty
        if !lane.mayHaveRun {
            self.returns.withdraw(change)
        }
        if lane.mayHaveRun || lane.wasDone {
            self.conditions.record(change, context)
            self.returns.end(change, in: lane, &self.rounds, &context)
        }
        guard outcome == .succeeded else {
            let stopped = change.restored.filter { context.stopped[$0].contains { $0.state == .startFailed } }
            let drained = context.stopped.drained.map(\.node).filter(change.traffic.returned.contains)
            return self.returns.failToReverse(
                stopped + drained,
                because: "\(context.name(of: step.key)) did not succeed"
            )
        }
        guard let node = lane.target.flatMap({ context.inventory[$0] }) else {
            return
        }
        if let act = lane.lastAct?.value {
            self.recordStartCommand(act, &context)
        }
        if change.effect == .stops, self.returns.nodes[node.name]?.before == .serving {
            self.conditions.add(stopOf: step.planned.service, on: node, context)
        } else if step.planned.acting?.verify != nil {
            self.returns.passCheck(on: [node.name], context)
        }
    }
}
