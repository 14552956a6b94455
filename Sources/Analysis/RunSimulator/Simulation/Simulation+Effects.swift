// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunActions
import RunCore
import RunPlan
import RunVocabulary
import RunbookSource

/// Executes the machine's effects in the simulated cluster.
extension Simulation {
    mutating func perform(_ effect: RunEffect) {
        switch effect {
        case .observe(let request, let nodes) where self.machine?.checksObligations(with: request) == true:
            let reports = nodes.map { ProbeReport(target: $0, facts: self.monitoredFacts(of: $0)) }
            self.queue.add(.checked(.observed(request, reports: reports, at: self.now)), at: self.now)
        case .probe(let request, let order) where self.machine?.checksObligations(with: request) == true:
            let reports = self.repeatedReports(request, order) ?? self.reports(order.question, of: order.targets)
            self.queue.add(.checked(.probed(request, reports: reports, at: self.now)), at: self.now)
        case .observe(let request, let nodes):
            let step = self.resultStep(for: request)
            self.observe(request, nodes: nodes)
            self.healthChecks[request]?.resultStep = step
        case .probe(let request, let order):
            let step = self.resultStep(for: request)
            self.ask(request, order)
            self.healthChecks[request]?.resultStep = step
        case .act(let act): self.queue.add(.begins(act), at: self.now)
        case .inquire(let act):
            preconditionFailure("the engine of a rehearsal has one life and never asks after \(act.effect)")
        case .stop(let effect): self.stop(effect)
        case .openGate(let gate): self.open(gate)
        case .closeGate(let step): self.gates[step] = nil
        case .notify(let notice): self.notify(notice)
        case .note(let note): self.record(note)
        case .finish(let outcome, let reason):
            let why = reason.isEmpty ? "" : ": \(reason)"
            let rest = why.isEmpty ? "" : self.unseen(reason)
            self.note(.end, outcome.rawValue + why, shown: outcome.rawValue + rest)
            self.endRun(.ended(outcome, reason: reason))
        }
    }

    // MARK: Actions

    mutating func begin(_ act: Action) {
        self.handle(.began(act.effect, at: self.now))
        if act.effectClass.isMutating {
            self.hasActed = true
            self.assumptionLog.recordChange()
        }
        let (ticket, refusal) = self.admit(act)
        if let refusal {
            self.note(.note, step: act.step, target: act.target, "a guard rail refuses '\(act.line)': \(refusal)")
            let report =
                self.freeze.map { CommandReport(deferredBy: .freeze, reason: $0.text) } ?? .refused(because: refusal)
            self.acts[act.effect] = RunningAction(
                act: act,
                ticket: ticket,
                report: report,
                happens: false,
                isRefused: true
            )
            self.queue.add(.ends(act.effect), at: self.now)
            return
        }
        self.trace(.sent(act.step, act.target, act.summary))
        self.note(.act, step: act.step, target: act.target, act.line)
        var performance = self.clusterState.send(act)
        if performance.report.standardOutput.isEmpty, case .exited = performance.report.ending,
            let text = self.scriptedOutput(of: { $0.state(ofRunning: act.step) })
                ?? act.setting.file.map({ _ in FileOperation.changedText })
        {
            performance.report.standardOutput = text
            performance.assumedFields.subtract(["stdout", "body", "json", "outputs"])
        }
        if act.makesSecret, act.hiddenOutputs.allSatisfy(\.isSecret) {
            // No decision depends on the value of a secret.
            performance.assumedFields.subtract(["stdout", "body", "json", "outputs"])
        }
        if self.scenario.assumesSuccess, !performance.assumedFields.isDisjoint(with: ["stdout", "body"]) {
            performance.report.opaqueSource = OpaqueSource(resultOf: act.step, on: act.target)
        }
        if !performance.assumedFields.isEmpty, !act.step.isUndo,
            !act.step.isCleanup(inPlanWithCleanup: self.clusterState.hasCleanup)
        {
            self.assumedFields[act.step.stepName, default: []].formUnion(performance.assumedFields)
        }
        var inProgress = RunningAction(
            act: act,
            ticket: ticket,
            report: performance.report,
            happens: performance.happens
        )
        var length = performance.length ?? act.timeout
        if length >= act.timeout, performance.length.map({ $0 > act.timeout }) ?? true {
            length = act.timeout
            inProgress.report = CommandReport(.timedOut)
            inProgress.happens = false
        }
        self.acts[act.effect] = inProgress
        self.queue.add(.ends(act.effect), at: self.now + length)
    }

    mutating func end(_ effect: EffectID) {
        guard let inProgress = self.acts.removeValue(forKey: effect) else {
            return
        }
        if inProgress.happens {
            self.clusterState.complete(inProgress.act)
            self.assumeRepair(by: inProgress.act)
        }
        var report = inProgress.report
        if let target = inProgress.act.target, inProgress.act.effectClass.isMutating, !report.wasNeverSent,
            self.clusterState.isCut(target)
        {
            report = CommandReport(.inDoubt(reason: "the connection to \(target) broke"))
        }
        self.release(inProgress.ticket, wasSent: !report.wasNeverSent)
        self.handle(.ended(effect, report, at: self.now))
    }

    private mutating func stop(_ effect: EffectID) {
        // A refused action is about to end by itself, and must not count as sent.
        guard var inProgress = self.acts[effect], !inProgress.isRefused else {
            return
        }
        inProgress.report = CommandReport(.stopped)
        inProgress.happens = false
        self.acts[effect] = inProgress
        let moment = self.now + min(self.generator.length(in: self.scenario.durations.command), PlanPreview.stopping)
        self.queue.add(.ends(effect), at: moment)
    }

    // MARK: Approvers

    private mutating func open(_ gate: Gate) {
        self.gates[gate.step] = gate
        self.onGate?(gate, self)
        self.adviseOnPeople(at: gate)
        let deadline = gate.deadline.elapsed(since: self.now)
        self.note(.gate, step: gate.step, "waiting for \(gate.awaited) (timeout \(deadline)): \(gate.message)")
        for person in self.scenario.people.map({ $0.answering(at: gate.step.stepName) })
        where person.answer != .never && person.mayAnswer(gate) && self.generator.happens(person.chance) {
            let moment = self.now + self.generator.length(in: person.after)
            self.queue.add(.votes(gate.step, person), at: moment)
        }
    }

    /// Lets a person who grants approvals continue a run whose guard has lapsed.
    ///
    /// No one says that a node is back.
    private mutating func answer(_ pause: PauseReport) {
        self.note(.gate, "paused: \(pause.text)")
        guard pause.pauses.allSatisfy({ $0.cause == .changed }),
            let person = self.scenario.people.first(where: { $0.answer != .never && $0.answer != .deny })
        else {
            return
        }
        self.note(.gate, "\(person.name), who approves in this scenario, continues the run anyway")
        self.queue.add(.checked(.continued(Continuation(.resume, by: person.name), at: self.now)), at: self.now)
    }

    mutating func vote(at step: StepKey, _ person: Scenario.Person) {
        // A late approver finds the gate closed and does not vote.
        guard let gate = self.gates[step] else {
            return
        }
        let vote = Vote(
            person: person.name,
            roles: person.roles,
            decision: self.decision(of: person, at: gate),
            digest: gate.digest,
            comment: "",
            inputs: self.inputs(of: person, at: gate)
        )
        self.handle(.voted(step, vote, at: self.now))
    }

    private mutating func decision(of person: Scenario.Person, at gate: Gate) -> Vote.Decision {
        switch gate.kind {
        case .approval: return person.answer == .deny ? .denied : .granted
        case .manualStep: return person.answer == .deny ? .cannotDo : .done
        case .failure:
            let earlier = self.answerCounts[person.name, default: 0]
            self.answerCounts[person.name] = earlier + 1
            switch person.ifAsked[min(earlier, person.ifAsked.count - 1)] {
            case .retry: return .retry
            case .skip: return .skip
            case .abort: return .abort
            }
        }
    }

    private mutating func notify(_ notice: Notice) {
        let channels = notice.channels.joined(separator: ", ")
        self.trace(.notified(notice.channels, notice.severity, notice.message))
        let (head, abridged) = ("\(notice.severity.rawValue) to \(channels): ", self.narration.abridged(notice.message))
        self.note(.notice, step: notice.step, head + notice.message, shown: head + abridged)
        self.queue.add(
            .notified(notice),
            at: self.now + min(self.generator.length(in: self.scenario.durations.notice), Notice.maxDeliveryTime)
        )
    }

    // MARK: Notes

    private mutating func record(_ note: RunNote) {
        switch note {
        case .entered(let key, let verb, let label): self.enter(key, verb, label)
        case .left(let key, let outcome, let reason): self.leave(key, outcome, reason)
        case .targetEnded(let key, let target, let outcome, let reason):
            let why = reason.map { ": \($0)" } ?? ""
            let (text, isDetail) = (outcome.rawValue + why, outcome == .succeeded || outcome == .skipped)
            self.note(.act, step: key, target: target, text, shown: text, isDetail: isDetail)
            if let reason, ![.succeeded, .skipped, .cancelled].contains(outcome) {
                self.narration.show(reason, of: target)
            }
        case .retrying(let key, let target, let attempt, let moment, let reason):
            let wait = moment.elapsed(since: self.now).rounded
            self.note(.note, step: key, target: target, "attempt \(attempt) in \(wait) (last attempt: \(reason))")
        case .waiting(let key, _, let reason) where self.verbs[key]?.verb == "wait":
            self.note(.note, step: key, "waiting: \(reason)")
        case .waiting(let key, let target, let reason) where self.machine?.awaitedNodes.isEmpty == false:
            self.note(.note, step: key, target: target, "waiting: \(reason)")
        case .paused(let report) where report.occasion == .began: self.answer(report)
        case .waiting: break
        case .warning(_, let text): self.note(.note, "warning: \(text)", isDetail: false)
        case .slow(_, let text, let severity): self.note(.note, "\(severity.rawValue): \(text)", isDetail: false)
        case .halted(let key, let reason):
            let rest = self.unseen(reason)
            self.note(.note, step: key, "stopping early: \(reason)", shown: "stopping early\(rest)")
        case .cleanupStopped(let key, let reason, _):
            let rest = self.unseen(reason)
            self.note(.note, step: key, "escalating: \(reason)", shown: "escalating\(rest)")
        case .chose(let key, let branch):
            self.choice = (key, branch)
            self.narration.choose(branch, at: key)
        case .voteCounted(let key, let vote, _, _) where !vote.decision.isAboutApproval:
            self.note(.gate, step: key, vote.decision.text(by: vote.person.text) + vote.inputsText)
        case .voteCounted(let key, let vote, let have, let needed):
            self.note(.gate, step: key, "\(vote.person) approves\(vote.inputsText) (\(have) of \(needed))")
        case .inDoubt(let key, let target, let reason):
            self.note(.note, step: key, target: target, "in doubt: \(reason)")
        case .stopping(let reason):
            self.narration.show(reason)
            self.note(.note, "stopping: \(reason)", shown: "stopping: \(reason)")
        case .ignored(let ignored): self.record(ignored)
        case .summary(let summary):
            for line in summary.isRemarkable ? summary.lines : [] {
                self.note(.note, line, isDetail: false)
            }
        case .tookDown, .returned, .paused, .unpaused, .reused: break
        }
    }

    private mutating func record(_ ignored: Ignored) {
        switch ignored {
        case .vote(let key, let person, let refusal):
            self.note(.gate, step: key, "\(person)'s vote does not count: \(refusal.rawValue)")
        case .alreadyEnded, .notWaitedFor, .settlement, .earlyClock: break
        }
    }

    private mutating func unseen(_ reason: String) -> String {
        self.narration.unseen(reason).map { ": \($0)" } ?? ""
    }

    private mutating func enter(_ key: StepKey, _ verb: String, _ label: StepLabel?) {
        for heading in label.map({ self.narration.enter($0) }) ?? [] {
            self.note(.step, heading)
        }
        self.path.append(key)
        self.assumptionLog.recordEntry(to: key)
        self.reportAssumedOutputs(readBy: key)
        self.trace(.entered(key))
        self.verbs[key] = (verb, self.now)
        let title = label?.state.title
        switch verb {
        // These verbs produce their own timeline lines.
        case "choose", "if", "ensure", "notify", "finish", "set": break
        case "run" where title == nil, "file" where title == nil: break
        case "wait" where title == nil: self.note(.step, step: key, "waits")
        case "probe" where title == nil: self.note(.step, step: key, "probes")
        case "pause" where title == nil: self.note(.step, step: key, "pauses")
        // The title is the name at the start of the line.
        default: self.note(.step, step: key, title ?? verb, shown: title.map { _ in "" })
        }
    }

    private mutating func leave(_ key: StepKey, _ outcome: Outcome, _ reason: String?) {
        self.adviseOnMissingKey(behind: reason ?? "")
        if self.hasActed, [.failed, .timedOut, .refused].contains(outcome) {
            self.assumptionLog.recordFailure()
        }
        let entered = self.verbs.removeValue(forKey: key)
        let chosen = self.choice.take().flatMap { $0.step == key ? $0.because : nil }
        self.trace(.left(key, outcome, chosen: chosen, isAnswered: self.isHandlingVote))
        if outcome == .skipped, let last = self.timeline.last, last.step == key, last.kind == .step {
            self.timeline.removeLast()
        }
        guard let result = self.narration.leave(key, outcome, reason: reason) else {
            return
        }
        let why = reason.map { ": \($0)" } ?? ""
        switch (result.kind, entered?.verb) {
        case (.succeeded, "wait"):
            let length = self.now.elapsed(since: entered?.since ?? self.now).rounded
            self.note(.step, step: key, "condition met after \(length)")
        case (.succeeded, "approve"): self.note(.gate, step: key, reason ?? "granted")
        case _ where result.values != nil:
            let word = result.kind == .succeeded ? "yes" : result.word
            self.note(.step, step: key, word + why, shown: word)
            self.timeline[self.timeline.count - 1].values = result.values
        case (.succeeded, "ensure"): self.note(.step, step: key, "yes")
        case (.succeeded, _), (.finished, _): break
        case (.decided, _): self.note(.step, step: key, result.word + why)
        case (.skipped, _), (.failed, _):
            self.note(.step, step: key, result.word + why, shown: result.word + (result.reason.map { ": \($0)" } ?? ""))
        }
    }
}

extension Action {
    fileprivate var line: String {
        self.attempt == 1 ? self.summary : "\(self.summary) (attempt \(self.attempt))"
    }
}

extension Scenario.Person {
    fileprivate func answering(at gate: StepName) -> Self {
        var person = self
        person.answer = self.atGates.first { $0.step.value == gate.text }?.answer ?? self.answer
        return person
    }

    func mayAnswer(_ gate: Gate) -> Bool {
        gate.from.isEmpty
            || gate.from.contains { approver in
                switch approver {
                case .role(let role): self.roles.contains(role)
                case .person(let name): self.name == name
                }
            }
    }
}
