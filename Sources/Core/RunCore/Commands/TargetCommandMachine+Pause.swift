// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// Holds a command while the run is paused.
extension TargetCommandMachine {
    /// Pauses the lane if the run is paused, and returns whether it did.
    mutating func waitsForPause(_ step: StepMachine, _ context: inout RunContext) -> Bool {
        guard let pause = context.pause?.value else {
            return false
        }
        // The question about the next command must not hold up the one that the operator has released.
        if self.released != nil, pause.renewals.isEmpty, pause.pauses.allSatisfy(\.isAboutOneCommand) {
            return false
        }
        self.move(to: .paused(asking: nil), step, &context)
        return true
    }

    /// Pauses a stepwise run unless the operator has released this very command, and returns whether it did.
    mutating func asksBeforeSending(_ act: Action, _ step: StepMachine, _ context: inout RunContext) -> Bool {
        guard context.binding.isStepwise == true, !context.wasCancelled, self.released != act.digest else {
            return false
        }
        let command = act.description(at: step.planned.state.words)
        self.released = nil
        context.add(Pause(.step, reason: "the next command is \(command)"))
        self.move(to: .paused(asking: act.digest), step, &context)
        return true
    }

    /// Describes the step that a pause holds back, and a wipe of its runbook, for an operator who may let it go on.
    func work(heldBackAt step: StepMachine, _ context: RunContext) -> String {
        let state = step.planned.state
        let own = "'\(state.words)'" + (self.target.map { " on \($0)" } ?? "")
        guard state.action.acting?.effect != .wipes else {
            return "\(own), which erases data"
        }
        let later = context.plan.states.drop { $0.id != step.planned.id }
        return own
            + (later.first { $0.state.action.acting?.effect == .wipes }.map {
                ", and later '\($0.state.words)', which erases data"
            } ?? "")
    }

    mutating func continueAfterPause(_ step: StepMachine, _ context: inout RunContext) {
        self.firstAt = self.firstAt.map { context.excludingPause(from: $0) }
        guard case .paused(let digest) = self.phase else {
            return
        }
        // The engine's `question` is always about a node that has left the inventory.
        let (cause, isAgreed) = (self.report?.value.deferredBy, context.endedPause?.value.answer == .resume)
        if cause == .question, isAgreed {
            context.acceptedDepartures.formUnion(self.lastAct?.value.namedNodes ?? [])
        }
        context.acceptsEarlierDrains = context.acceptsEarlierDrains || cause == .drain && isAgreed
        if context.endedPause?.value.isAbandoned == true,
            [.hold, .question, .drain].contains(cause) || self.report?.value.risks.isEmpty == false,
            case .notSent(let reason)? = self.report?.value.ending
        {
            // A cancel does not stop a cleanup or `finally`, which would pause again.
            return self.finish(.refused, reason: "not sent: \(reason)", step, &context)
        }
        if context.endedPause?.value.hasHoldExpired == true, cause == .hold,
            case .notSent(let reason)? = self.report?.value.ending
        {
            return self.finish(
                .refused,
                reason: "not sent, because the job cannot wait longer: \(reason)",
                step,
                &context
            )
        }
        guard !self.isUndecidedRetry else {
            return self.begin(step, &context)
        }
        guard let digest else {
            return self.check(step, &context)
        }
        switch context.endedPause?.value.answer {
        case .skip: self.check(step, &context)
        case .resume:
            self.released = digest
            self.check(step, &context)
        case .unfreeze, .release, .limit, .lock, .trigger, .accept, nil:
            self.attempt == 0 ? self.begin(step, &context) : self.check(step, &context)
        }
    }
}

extension Action {
    /// The digest of everything that is sent: the command, and its user, directory, environment and input.
    var digest: String {
        func texts(_ variables: [Variable]) -> JSON {
            .array(variables.flatMap { [.string($0.name), .string($0.value)] })
        }
        let command: [JSON] =
            switch self.command {
            case .arguments(let words): words.map { .string($0) }
            case .script(let text, let environment): [.string(text), texts(environment)]
            case .request(let request):
                [
                    .string(request.method), .string(request.url), texts(request.headers),
                    .string(request.body?.value ?? ""),
                ]
            }
        let setting = [self.setting.become?.user, self.setting.directory, self.setting.input?.value]
        let parts = setting.map { JSON.string($0 ?? "") } + [texts(self.setting.environment), .array(command)]
        let site = self.setting.toolSite.map { [JSON.string($0.summary)] } ?? []
        // A script without arguments and neighbours adds nothing, because retries compare with stored digests.
        let lists = self.setting.scriptFile.map { [$0.arguments, $0.neighbourTexts] } ?? []
        let file: [JSON] = lists.allSatisfy(\.isEmpty) ? [] : lists.map { .array($0.map(JSON.string)) }
        let outputs = self.sentOutputs.map { JSON.string($0.text) }
        return ContentDigest(ofCanonical: .array(parts + site + file + outputs)).description
    }

    /// The command as an operator must see it to decide about it; the summary of a script omits its text.
    var description: String {
        self.description(at: self.step.text)
    }

    func description(at step: String) -> String {
        let place = "\(self.target.map { " on \($0)" } ?? "") (step '\(step)')"
        switch self.command {
        case .arguments(let words): return words.map(ShellWords.quote).joined(separator: " ") + place
        case .request: return self.summary + place
        case .script where self.setting.file != nil: return self.summary + place
        case .script(let text, let environment):
            let variables = environment.map { "\($0.name)=\(ShellWords.quote($0.value))" }.joined(separator: " ")
            let name = self.setting.scriptFile?.commandLine ?? "a script"
            return
                "\(name)\(place)\(variables.isEmpty ? "" : " with \(variables)"): \(text.split(whereSeparator: \.isNewline).joined(separator: " ⏎ "))"
        }
    }
}
