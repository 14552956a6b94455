// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// The rules of version 0.3.0, by which its journals replay and its unfinished runs continue.
///
/// The decisions in this directory must not change. ``Obligations`` has today's rules.
struct ThirdRules: ObligationRules {
    struct State: Hashable, Sendable {
        var stops: [NodeName: [FlaggedStop]] = [:]
        /// `nil` until the run has restarted a node that the engine probed before.
        var returns: CopyOnWriteBox<ReturnWatch>?
        var standing = StandingFacts()
    }

    func record(_ progress: RunProgress, _ context: inout RunContext) {
        switch progress {
        case .started: context.inheritMissingNodes()
        case .received(let event) where context.third.returns != nil: context.watchReturns(event)
        case .handledEvent where context.third.returns != nil: context.probeReturns()
        case .passedGuard(let condition, let step): context.keepGuard(condition, of: step)
        case .passedWait(let nodes): context.trustWait(for: nodes)
        case .approved(let wait) where wait > context.fresh: context.third.standing.delay(isPause: false)
        case .manualStepEnded: context.third.standing.dropGuards()
        case .paused(.request), .paused(.freeze), .paused(.hold), .paused(.restore):
            context.third.standing.delay(isPause: true)
        case .lifted(.changed): context.third.standing.accept()
        case .lifted(.unconfirmed): context.confirmRestarts()
        case .sending(let act, let step): context.takeDown(act.target, by: step)
        case .notSent(let target, let step): context.leaveAlone(target, by: step)
        case .ran(let act, let report, let step):
            context.third.standing.record(act)
            if let serving = report.servingBefore {
                context.record(serving: serving, before: act, of: step)
            }
        case .ended(let lane, let step, let outcome): context.settle(lane, of: step, as: outcome)
        case .succeeding: context.forgetRunningNodes()
        case .lastWaitCancelled(let person): context.abandonReturns(by: person)
        case .received, .handledEvent, .approved, .paused, .lifted, .loopBegan, .resting, .iterationFailed: break
        }
    }

    func clearance(on target: NodeName?, _ step: StepMachine, isNew: Bool, _ context: inout RunContext) -> Clearance {
        let peers = context.awaitedPeers(of: target, step)
        guard !peers.isEmpty else {
            return .clear
        }
        if isNew {
            context.probeAgain(peers)
            context.note(.waiting(step.key, target, reason: "\(peers.abbreviatedList) must be back first"))
        }
        switch context.verdict(onReturnOf: peers) {
        case .back: return .clear
        case .pending: return .wait
        case .missing(let reason): return .refuse(reason)
        case .unconfirmed(let nodes):
            let reason =
                "\(nodes.abbreviatedList) served without a break after the restart, so the old process may still be "
                + "about to stop"
            return context.wasCancelled ? .refuse(reason) : .ask(Pause(.unconfirmed, reason: reason))
        }
    }

    func question(before act: inout Action, of step: StepMachine, _ context: inout RunContext) -> Pause? {
        // The engine checks them, and defers the command.
        act.premises = context.premises(of: step)
        return nil
    }

    func clearance(toEndAs outcome: RunOutcome, isNew: Bool, _ context: inout RunContext) -> Clearance {
        let nodes = context.awaitedNodes
        guard isNew else {
            return context.verdict(onReturnOf: nodes) == .pending ? .wait : .clear
        }
        guard context.beginsLastWait(after: outcome) else {
            return .clear
        }
        let step = Self.step(thatTookDown: nodes, context)
        context.note(.waiting(step, nil, reason: "\(nodes.abbreviatedList) must be back first"))
        return .wait
    }

    func close(as outcome: RunOutcome, _ context: inout RunContext) -> (step: StepKey, reason: String)? {
        guard !outcome.isEarly, context.third.returns != nil, let reason = context.closeReturns() else {
            return nil
        }
        return (Self.step(thatTookDown: context.awaitedNodes, context), reason)
    }

    func takeNews(_ context: inout RunContext) -> Bool {
        context.takeReturnNews()
    }

    func wakeAt(_ context: RunContext) -> Instant? {
        context.third.returns?.value.wakeAt
    }

    func nodes(that standing: NodeStanding, _ context: RunContext) -> [NodeName] {
        switch standing {
        case .awaited: context.awaitedNodes
        case .missing: context.ledger.stops.filter { $0.state == .returning }.map(\.node)
        case .unverified: context.third.returns?.value.unverified.sorted() ?? []
        case .postponed, .downBeforehand, .down, .keptServing: []
        }
    }

    private static func step(thatTookDown nodes: [NodeName], _ context: RunContext) -> StepKey {
        context.ledger.stops.first { nodes.contains($0.node) }?.step ?? StepKey("")
    }
}

extension RunContext {
    var third: ThirdRules.State {
        _read { yield self.thirdRulesState?.value ?? ThirdRules.State() }
        _modify {
            var state = self.thirdRulesState.take()?.value ?? ThirdRules.State()
            defer { self.thirdRulesState = CopyOnWriteBox(state) }
            yield &state
        }
    }
}
