// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import Monitoring
import RunActions
import RunCore
import RunPlan
import RunReports
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine

/// Describes the open questions of a live run, with previews of what follows them.
struct GateView: Sendable {
    private(set) var machine: RunMachine
    private var previews = GatePreviews()

    /// Returns `nil` if the run asks nothing, or cannot continue.
    init?(of journal: RunJournal) {
        guard !journal.state.openGates.isEmpty, journal.difference == nil else {
            return nil
        }
        self.machine = journal.newMachine()
        var timeline = Timeline(of: journal.binding.run, width: StepOutline.width)
        for entry in journal.entries {
            guard let effects = try? self.machine.handle(entry.event) else {
                return nil
            }
            _ = timeline.lines(for: entry)
            self.previews.note(entry.event, causing: effects, in: self.machine, timeline.narration)
        }
        self.previews.update()
    }

    func gates(
        for principal: Principal,
        in configuration: SelfhealConfiguration,
        withdrawn: WithdrawnApprovals
    ) -> [GateDetail] {

        let preview = PlanPreview(of: self.machine.binding)
        let clusters = configuration.clusterNames(of: self.machine.binding)
        return self.machine.openGates.map { open in
            var open = open
            open.void(configuration.ineligibleApprovers(of: open, in: self.machine.binding, withdrawn: withdrawn))
            let (gate, agreed) = (open.gate, open.agreed.texts)
            let steps = self.steps(after: gate, in: self.machine.preview(at: gate))
            let (plan, asking) = (self.machine.binding.plan, self.machine.question(of: gate))
            let changes = steps.map { PlannedChange($0, after: gate, at: asking?.state, in: plan) }
            var detail = GateDetail(
                step: gate.step.text,
                title: gate.title,
                message: gate.message.maskingCredentials,
                digest: gate.digest,
                approvers: gate.from.map(\.text),
                needed: gate.needed,
                approvedBy: open.grantedBy.map(\.text),
                deadline: gate.deadline.milliseconds,
                inputs: gate.inputs.map { ValueField($0, agreed: agreed[$0.name]) },
                steps: zip(steps, changes).map { StepOutline($0, making: $1, in: plan) },
                request: RequestDetail(RequestSummary(of: self.machine.binding)),
                laterSteps: self.laterSteps(after: gate, besides: steps),
                worstMilliseconds: preview.worstMilliseconds,

                obstacle: self.obstacle(for: principal, at: open, in: clusters)
            )
            let isStart = plan.hasEntryGate && asking?.state == StateID(region: Plan.main, index: 0)
            // The daemon writes the question of a start, with texts from hosts and alerts in it.
            let template =
                isStart || gate.kind == .failure ? nil : asking.flatMap { plan[$0.state].action.gate?.message }
            detail.question = MessagePart.parts(of: (asking?.text ?? gate.message).maskingCredentials, from: template)
            (detail.changes, detail.isStart) = (changes.compactMap { $0 }, isStart)
            (detail.forecast, detail.preview) = (
                gate.forecast?.maskingCredentialsInCode, self.previews.previews[gate.step]
            )

            detail.kind = gate.kind.rawValue
            detail.answers = gate.kind == .approval ? nil : gate.answers.map(\.rawValue)
            return detail
        }
    }

    /// Returns the steps that the approval covers, with those inside called runbooks and their undo steps.
    private func steps(after gate: Gate, in preview: PlanPreview) -> [PlanPreview.Step] {
        let plan = self.machine.binding.plan
        let affected = gate.affectedStates
        // The depth of the listed step whose nested steps are being passed.
        var outer: Int?
        return preview.steps.filter { step in
            if let depth = outer, step.depth > depth {
                return step.state.action.acting?.effect.isMutating ?? false
            }
            let isAffected = affected.contains { $0.region == step.region && plan[$0].step == step.state.step }
            outer = isAffected ? step.depth : nil
            return isAffected
        }
    }

    private func laterSteps(after gate: Gate, besides listed: [PlanPreview.Step]) -> [String] {
        let plan = self.machine.binding.plan
        var seen: Set<String> = []
        return plan.changes(after: gate.step.stepName)
            .filter { id in !listed.contains { $0.region == id.region && $0.state.step == plan[id].step } }
            .map { id in
                let role = plan[id.region].role
                return role == .undo || role == .cleanup
                    ? "the \(role.rawValue) of \((plan.owner(of: id.region) ?? plan[id]).words)"
                    : plan[id].words
            }
            .filter { seen.insert($0).inserted }
    }

    private func obstacle(for principal: Principal, at open: ApprovalGate, in clusters: [String]) -> String? {
        let isApproval = open.gate.kind == .approval
        do throws(ControlFailure) {
            try principal.requireListed()
            if isApproval {
                try principal.require(.approve, on: self.machine.binding.plan.runbook, inEach: clusters)
            } else {
                try principal.requirePermission(toAnswer: self.machine.binding, inEach: clusters)
            }
        } catch {
            return error.text
        }
        let vote = Vote(
            person: principal.name,
            roles: principal.roles,
            decision: open.gate.answers[0],
            digest: open.gate.digest,
            comment: ""
        )
        return open.refusal(of: vote).map {
            "\(principal.name) cannot \(isApproval ? "approve" : "answer"): \($0.rawValue)"
        }
    }
}
