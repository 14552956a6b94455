// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunVocabulary

/// Adds and ends obligations as the run goes on.
extension Obligations {
    mutating func record(_ progress: RunProgress, _ context: inout RunContext) {
        switch progress {
        case .started:
            self.hasTakedowns = context.plan.states.contains { id, state in
                (context.step(id).effect(on: nil, context) ?? .reads).takesDown || state.drains != nil
                    || state.action.guess?.possibleTakedown != nil
            }
            self.fullStop = Set((context.plan.assumptions?.fullStop ?? []).flatMap(context.nodes(selectedBy:)))
            self.premises.begin(&context)
            self.findDeclaredReversals(context)
            self.inheritReturns(&context)
            self.planSurvey(&context)
        case .received(let event): self.receive(event, &context)
        case .handledEvent(let awaitsOperator):
            self.rounds.want(
                self.premises.requestAltered(in: self.rounds.next, awaitsOperator: awaitsOperator, &context)
            )
            self.sendProbes(&context)
        case .passedGuard(let condition, let step): self.premises.add(guard: condition, of: step, &context)
        case .passedWait(let nodes):
            self.premises.record(waitOn: nodes, &context)
            self.passCheck(on: nodes, &context)
        case .approved: self.premises.dropEvidence()
        case .manualStepEnded: self.premises.dropGuards()
        case .lifted(let cause): self.lift(cause, &context)
        case .sending(let act, let step):
            if let change = Change(on: act.target, by: step, context) {
                self.checks[change.lane] = nil
                self.premises.changesInProgress[change.lane] = change
                self.recordPossibleReversal(change, by: step.state, &context)
                self.beginTakedown(change, as: act, of: step, &context)
            }
            context.beginStops(on: act.target, by: step)
        case .notSent(let target, let step):
            context.withdrawStops(on: target, by: step)
            if let change = Change(on: target, by: step, context) {
                self.premises.changesInProgress[change.lane] = nil
                self.withdrawTakedown(change, &context)
            }
        case .ran(let act, let report, let step):
            // A node that an earlier run has left drained is not excused.
            let drained = (act.traffic.drained + act.traffic.returned).filter((report.servingBefore ?? []).contains)
            for node in drained where context.ledger[node].isMonitored {
                context.ledger.update(node) { $0.before = .serving }
            }
            // Otherwise the engine reports these nodes only for a command that it has admitted as a takedown.
            if report.servingBefore != nil, drained.isEmpty, !act.effectClass.takesDown, !act.deletedPaths.isEmpty {
                context.linkedWipes.insert(step.state)
                self.hasTakedowns = true
            }
            guard let change = Change(on: act.target, by: step, context) else {
                break
            }
            if self.hasTakedowns, let iteration = step.key.iteration {
                self.begunIterations.insert(iteration)
            }
            self.premises.record(change, &context)
            self.recordAttempt(act, report, of: change, &context)
        case .ended(let lane, let step, let outcome): self.end(lane, of: step, as: outcome, &context)
        case .loopBegan(let loop, let elements):
            if self.hasTakedowns {
                self.reversals.loops[loop] = Set(elements.compactMap(NodeValue.nodeName))
            }
        case .resting(let end): self.beginRest(until: end, context)
        case .iterationFailed(let prefix):
            let absences = context.ledger.all(.held).flatMap(\.absences).filter { $0.isInForce && $0.step.isIn(prefix) }
            self.failToReverse(absences.map(\.node), because: "its iteration failed", &context)
        case .succeeding: context.releaseRunningNodes(except: Set(context.ledger.missing.map(\.name)))
        case .lastWaitCancelled(let person):
            (self.canceller, self.hasNews) = (person, true)
            self.abandonWaits(&context)
            if context.ledger.missing.contains(where: { $0.state == .overdue }) {
                self.checks[Self.ending] = Check(round: 0)
            }
        }
    }

    private mutating func lift(_ cause: PauseCause, _ context: inout RunContext) {
        if cause == .changed {
            self.premises.acceptLapses(&context)
        } else if cause == .unconfirmed, case .open(let nodes, _, _) = self.question {
            self.letStayDown(nodes, context)
            self.confirm(nodes.filter { context.ledger[$0].isQuestion }, &context)
            for name in nodes {
                context.ledger.update(name) { $0.loss.forget() }
            }
            self.question = .none
        }
        // The cluster may have been changed manually during the pause, however short it was.
        self.premises.outdate(after: cause, &context)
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
        self.premises.changesInProgress[change.lane] = nil
        // This may postpone the node that another command waits for.
        self.hasNews = !self.checks.isEmpty
        if !lane.mayHaveRun {
            self.withdrawTakedown(change, &context)
        }
        if lane.mayHaveRun || lane.wasDone {
            self.premises.record(change, &context)
            self.expectReturns(after: change, in: lane, &context)
        }
        guard outcome == .succeeded else {
            let stopped = change.restored.filter { context.ledger[$0].stops.contains { $0.state == .startFailed } }
            let drained = change.traffic.returned.filter { !context.ledger[$0].drains.isEmpty }
            let reason = "\(context.name(of: step.key)) did not succeed"
            return self.failToReverse(stopped + drained, because: reason, &context)
        }
        if let act = lane.lastAct?.value {
            self.recordStartCommand(act, &context)
        }
        self.premises.add(stop: change, of: step, &context)
        if let node = lane.target, step.planned.acting?.verify != nil,
            change.effect != .stops || context.ledger[node].before != .serving
        {
            self.passCheck(on: [node], &context)
        }
    }
}
