// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunCore
import RunPlan
import RunVocabulary

extension RetryPreview {
    /// The number of lines of each list.
    fileprivate static let lineLimit = 200

    /// Describes a retry that runs `current`.
    init(of retry: RetryPlan, running current: Plan, isStartingOver: Bool) {
        let (machine, work) = (retry.machine, retry.work)
        let step = retry.lastStep.map { " at '\($0)'" } ?? ""
        let ending =
            "ended as \(machine.outcome?.rawValue ?? "")\(step)\(machine.reason.isEmpty ? "" : ": \(machine.reason)")"
        self.init(run: work.run.text, runbook: current.runbook, ending: ending.printableLines)
        self.steps = retry.reachedSteps.map(\.text)
        self.lastStep = retry.lastStep?.text
        guard !isStartingOver else {
            self.sent = Self.limited(current.changingSteps.map { "step '\($0)'" })
            return
        }
        let finished = Set(work.finished)
        let single = work.commands.filter {
            $0.effect.isMutating && !$0.place.enclosingPlaces.contains(where: finished.contains)
        }
        let whole = work.finished.filter { !$0.enclosingPlaces.contains(where: finished.contains) }
        let edited = Self.editedCommands(from: machine.binding.plan, to: current)
        let isEdited = { (command: EarlierWork.Command) in edited.contains(StepKey(command.place).stepName) }
        let checks = single.map { ($0, isEdited($0) ? "the command has been edited, so the run asks" : $0.state.check) }
        self.skipped = Self.limited(whole.map { "\($0): all its steps" } + checks.filter { $0.1 == nil }.map(\.0.text))
        self.checked = Self.limited(checks.compactMap { command, check in check.map { "\(command.text) (\($0))" } })
        self.hasCertainQuestion = single.contains { isEdited($0) || $0.state == .uncertain }
        // A step that is listed with some of its targets or iterations is not listed again as a whole.
        let begun = Set((single + retry.repeats.map(\.command)).map { StepKey($0.place).stepName })
        let complete = Set(work.commands.map { StepKey($0.place).stepName }).subtracting(retry.openSteps(of: current))
        self.sent = Self.limited(
            retry.repeats.map {
                "\(isEdited($0.command) ? $0.command.lane + ": the edited command" : $0.command.text) (again, because \($0.reason))"
            }
                + work.cleanups.map { "\($0): its cleanup" }
                + retry.targetsLeft.map { "\($0.place) on \($0.target)" }
                + current.changingSteps.filter {
                    !begun.contains($0) && !complete.contains($0) && !retry.targetsLeft.map(\.step).contains($0)
                }.map { "step '\($0)'" }
                + retry.iterationsLeft.map { "\($0): all its steps" }
        )
        self.laterChanges = Self.limited(retry.laterChanges.map(\.text))
    }

    private static func editedCommands(from old: Plan, to new: Plan) -> Set<StepName> {
        func commands(of plan: Plan) -> [StepName: [[String]]] {
            Dictionary(grouping: plan.states.map(\.state), by: \.step).mapValues { $0.map { StepContent($0).command } }
        }
        let (before, after) = (commands(of: old), commands(of: new))
        return Set(before.keys.filter { after[$0] != nil && after[$0] != before[$0] })
    }

    fileprivate static func limited(_ lines: [String]) -> [String] {
        lines.prefix(self.lineLimit).map { $0.replacing("\n", with: " ").printable }
            + (lines.count > self.lineLimit ? ["and \(lines.count - self.lineLimit) more"] : [])
    }
}

extension RetryPlan {
    /// Returns the steps inside the loop or call in which the run ended, which its unfinished part may still reach.
    fileprivate func openSteps(of plan: Plan) -> Set<StepName> {
        let outer = plan[Plan.main].states.filter { plan.holds(in: $0) { $0.step == self.lastStep } }
        return Set(outer.flatMap { plan.changingSteps(in: $0) })
    }
}

extension EarlierWork.Command {
    fileprivate var lane: String {
        self.place + (self.target.map { " on \($0)" } ?? "")
    }

    fileprivate var text: String {
        "\(self.lane): \(self.summary)"
    }
}

extension EarlierWork.Command.State {
    fileprivate var check: String? {
        switch self {
        case .done: nil
        case .unverified: "its 'verify' must pass now"
        case .mustHold: "it must still be in effect"
        case .uncertain: "it may have been reversed, so the run asks"
        }
    }
}

extension Plan {
    /// The steps of the main list, with those nested in it, that change something.
    fileprivate var changingSteps: [StepName] {
        self[Plan.main].states.flatMap { self.changingSteps(in: $0) }
    }

    fileprivate func changingSteps(in state: PlanState) -> [StepName] {
        let inner = state.action.regions.filter { self[$0].role != .onFailure && self[$0].role != .finally }
        return (state.action.acting?.effect.isMutating == true ? [state.step] : [])
            + inner.flatMap { self[$0].states }.flatMap { self.changingSteps(in: $0) }
    }
}

extension RunbookVersion {
    /// Returns the removed and added lines, or the changed steps if only a called runbook differs.
    func difference(from old: RunbookVersion) -> [String] {
        let (before, after) = (
            old.source.split(whereSeparator: \.isNewline), self.source.split(whereSeparator: \.isNewline)
        )
        let changes = after.difference(from: before).map { change -> (line: Int, text: String) in
            switch change {
            case .remove(let line, let text, _): (line, "- \(text)")
            case .insert(let line, let text, _): (line, "+ \(text)")
            }
        }
        guard changes.isEmpty else {
            return RetryPreview.limited(
                changes.sorted { ($0.line, $1.text.prefix(1)) < ($1.line, $0.text.prefix(1)) }.map(\.text)
            )
        }
        let steps = Set(self.plan.states.map { StepContent($0.state) }).symmetricDifference(
            old.plan.states.map { StepContent($0.state) }
        )
        return RetryPreview.limited(Set(steps.map(\.step)).sorted().map { "~ step '\($0)' of a called runbook" })
    }
}

/// The parts of a step that its author writes, without those that the daemon adjusts for a triggered run.
private struct StepContent: Hashable {
    let step: StepName
    let verb: String
    var conditions: [String?]
    var command: [String] = []

    init(_ state: PlanState) {
        (self.step, self.verb) = (state.step, state.action.verb)
        self.conditions = [state.when?.text, state.action.acting?.verify?.expect.text, state.require?.text ?? "true"]
        switch state.action {
        case .run(let action):
            self.conditions += [action.targets?.nodes.text, action.input?.text]
            switch action.command {
            case .service(let name, let verb): self.command += [name, verb.rawValue]
            case .command(let words): self.command += words.map(\.text)
            case .script(let text, let environment): self.command += [text] + environment.map(\.value.text)
            }
        case .request(let action): self.command = [action.url.text]
        case .wait(let action): self.command = [action.until.text]
        default: break
        }
    }
}
