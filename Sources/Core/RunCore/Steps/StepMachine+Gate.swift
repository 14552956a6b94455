// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Implements `approve`.
extension StepMachine {
    mutating func begin(
        _ action: ApproveAction,
        _ state: PlanState,
        _ context: inout RunContext
    ) -> StepCompletion? {
        if !context.isDryRun, let shortage = context.binding.shortage(of: action.needed, from: action.from) {
            return StepCompletion(.refused, reason: "the step \(shortage.text); \(shortage.remedy)")
        }
        var inputs: [ApprovalInput] = []
        do throws(InputProblem) {
            for input in context.inputs(of: action, self) {
                inputs.append(try input.resolved(in: context))
            }
        } catch {
            return StepCompletion(.refused, reason: error.message)
        }
        let reach = self.planned.reach(in: context.plan)
        let touches = reach.touches(context)
        let isWhole = self.state.region == Plan.main
        let idle = reach.idleSteps(among: touches, context)
        let scope = reach.text(touches.filter { !idle.contains($0.state) }, isWhole: isWhole)
        let restart = context.binding.restart.map { "This request has started again, because \($0.reason).\n" } ?? ""
        let message = restart + context.text(of: action.message) + inputs.paragraph + scope
        let gate = Gate(
            step: self.key,
            title: state.title ?? state.step.text,
            message: message,
            from: action.from,
            needed: action.needed,
            deadline: context.now + action.timeout,
            channels: action.channels,
            digest: context.approvalDigest(of: self.key, message: action.message, touches, of: reach, inputs: inputs),
            inputs: inputs,
            touches: touches,
            scopeText: scope
        )
        var open = ApprovalGate(
            gate: gate,
            requester: context.binding.requestedBy,
            requesterMayApprove: context.binding.requesterMayApprove
        )
        open.scopes = context.scopes
        self.phase = .asking(open)
        context.ask(for: .openGate(gate))
        return nil
    }

    enum GateEnd {
        case granted(Approval)
        case denied(by: PersonName, comment: String)
        case silence
    }

    mutating func count(_ vote: Vote, _ context: inout RunContext) -> StepCompletion? {
        guard case .asking(var gate) = self.phase else {
            return nil
        }
        let answer = context.dryRun?.value.answers[self.key] ?? gate.handle(vote, at: context.now)
        self.phase = .asking(gate)
        switch answer {
        case .counted(let have):
            context.note(.voteCounted(self.key, vote, have: have, needed: gate.gate.needed))
            return nil
        case .ignored(let refusal):
            context.note(.ignored(.vote(self.key, vote.person, refusal)))
            return nil
        case .granted where gate.gate.kind != .approval, .denied where gate.gate.kind != .approval:
            return self.close(gate, answered: vote, &context)
        case .granted(let people):
            context.note(.voteCounted(self.key, vote, have: people.count, needed: gate.gate.needed))
            context.approve(gate.gate.touches)
            context.keepGrant(of: gate, at: self.planned)
            if case .approve = self.planned.state.action {
                context.track(.approved)
            }
            return self.closeGate(.granted(Approval(people: people, inputs: gate.agreed)), &context)
        case .denied(let person): return self.closeGate(.denied(by: person, comment: vote.comment), &context)
        case .tooLate: return self.closeGate(.silence, &context)
        }
    }

    func closeGate(_ end: GateEnd, _ context: inout RunContext) -> StepCompletion? {
        context.ask(for: .closeGate(self.key))
        switch end {
        case .granted(let approval):
            let names = approval.people.map(\.text).joined(separator: " and ")
            var completion = StepCompletion(.succeeded, reason: "granted by \(names)")
            completion.approval = CopyOnWriteBox(approval)
            return completion
        case .denied(let person, let comment):
            let why = comment.isEmpty ? "" : ": \(comment)"
            return StepCompletion(.refused, reason: "\(Gate.denialLead)\(person)\(why)")
        case .silence:
            guard case .asking(let gate) = self.phase else {
                return nil
            }
            guard case .approve(let action) = self.planned.state.action else {
                return self.failure?.value.adding("aborted, because the question was not answered in time")
                    ?? StepCompletion(.timedOut, reason: "the manual step was not confirmed in time")
            }
            let votes = "\(gate.grantedBy.count) of \(gate.gate.needed) approvals"
            let reason = "\(votes) when the time was up"
            return StepCompletion(action.onTimeout == .refused ? .refused : .timedOut, reason: reason)
        }
    }
}
