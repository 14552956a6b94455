// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// Gives the records that no replay explains the decisions that they, the audit log and the run's row prove.
extension UnconvertedRun {
    func completing(_ agreed: RunJournal, fromRecordsBecause gap: String, _ steps: inout RecordedSteps) -> RunJournal {
        var entries = self.events.dropFirst(agreed.entries.count).map { JournalEntry($0) }
        entries[0].gap = gap
        self.addCommands(to: &entries, after: agreed, &steps)
        self.addQuestions(to: &entries, after: agreed, steps.directory)

        var (journal, absences) = (agreed, RecordedAbsences(of: self.binding, steps.directory))
        for entry in agreed.entries {
            absences.add(entry)
        }
        // A settlement may follow the end.
        let end = self.outcome == nil ? nil : entries.lastIndex { $0.event.moment <= self.updatedAt } ?? 0
        for (index, var entry) in entries.enumerated() {
            for node in Set(absences.add(entry)).sorted() where self.outcome?.isEarly != false {
                switch (absences.byNode[node]?.first, journal.state.heldNodes[node]) {
                case (let absence?, nil): entry.effects.append(.note(.tookDown(node, absence.step)))
                case (nil, .some): entry.effects.append(.note(.returned(node)))
                default: break
                }
            }
            if index == end, let outcome = self.outcome {
                entry.effects.append(.finish(outcome, reason: self.audit.reason ?? self.refusal ?? ""))
            }
            entries[index] = entry
            journal.append(entry)
        }
        entries[entries.count - 1].position = RunPosition(doubts: self.doubts(in: journal))
        journal = RunJournal(of: self.binding, entries: agreed.entries + entries)
        if let end, self.outcome?.isEarly == true {
            entries[end].work = steps.work(
                of: journal,
                absences,
                owing: OwedWork(by: journal, steps.directory).cleanups
            )
        }
        return RunJournal(of: self.binding, entries: agreed.entries + entries, bindingDigest: self.bindingDigest)
    }

    private var refusal: String? {
        self.events.lazy.compactMap { if case .refused(let reason, _) = $0 { reason } else { nil } }.first
    }

    /// Returns the changes whose last result is in doubt, and that no operator has settled.
    private func doubts(in journal: RunJournal) -> [RunMachine.Doubt] {
        guard self.outcome == nil || self.wait == .settle else {
            return []
        }
        let commands = journal.commands.filter(\.mayHaveRun)
        let doubts = commands.indices.compactMap { index -> RunMachine.Doubt? in
            guard let doubt = commands[index].doubt, let moment = commands[index].ending?.at else {
                return nil
            }
            let isRepeated = commands[(index + 1)...].contains {
                $0.action.step == doubt.step && $0.action.target == doubt.target
            }
            let isSettled = self.events.contains {
                guard case .settled(doubt.step, let settlement, let at) = $0 else { return false }
                return at >= moment && (settlement.target == nil || settlement.target == doubt.target)
            }
            return isRepeated || isSettled ? nil : doubt
        }
        guard doubts.isEmpty, self.wait == .settle, let last = commands.last?.action else {
            return doubts
        }
        // The row blocks the runbook until something is settled.
        return [
            RunMachine.Doubt(
                step: last.step,
                target: last.target,
                reason: "the run's records do not say which command is in doubt"
            )
        ]
    }

    // MARK: Commands

    /// Adds each command to the entry before its *began* record, which has caused it.
    private func addCommands(to entries: inout [JournalEntry], after agreed: RunJournal, _ steps: inout RecordedSteps) {
        var decided = Set(agreed.commands.filter { $0.began == nil }.map(\.action.effect))
        var begun = Dictionary(agreed.commands.filter { $0.began != nil }.map { ($0.action.effect, 1) }) { $0 + $1 }
        var cause = 0
        for index in entries.indices {
            guard case .began(let effect, let moment) = entries[index].event else {
                cause = index
                continue
            }
            let audited = self.audit.commands[effect]?.dropFirst(begun[effect, default: 0]).first
            begun[effect, default: 0] += 1
            if decided.remove(effect) == nil {
                entries[cause].effects.append(.act(self.action(effect, audited, at: moment, &steps)))
            }
        }
    }

    private func action(
        _ effect: EffectID,
        _ audited: AuditedCommand?,
        at moment: Instant,
        _ steps: inout RecordedSteps
    ) -> Action {
        let origin = steps.directory.origin(of: effect)
        let key = audited?.details["step"].map { StepKey($0) } ?? origin?.step
        guard let key, let (step, context) = steps.step(at: key, at: moment), let acting = step.planned.acting else {
            return self.unknownAction(effect, at: moment)
        }
        let (state, target) = (step.planned.state, audited?.details["target"].map { NodeName($0) } ?? origin?.target)
        let limit = state.maxOutput ?? CommandReport.outputLimit
        var rendered: Action?
        if case .action(let action) = TargetCommandMachine(target: target, outputLimit: limit).nextAction(step, context)
        {
            rendered = action
        }
        let isConfirmed = rendered.flatMap { audited?.matches($0) }
        var action: Action
        if isConfirmed == true, let rendered {
            action = rendered
        } else {
            let (command, summary) = self.command(of: state, on: target, audited)
            var setting = Action.Setting()
            if case .run(let run) = state.action {
                setting = Action.Setting(become: ActionRendering.become(run, on: target, context))
                    .withTools(of: state, on: target, context)
                if case .arguments = command {
                    setting.environment = audited?.variables("environment") ?? []
                }
                setting.directory = audited?.details["directory"]
                setting.input = audited?.details["input"].map { Action.Variable(name: "stdin", value: $0) }
                setting.file = Action.File(run.file, command)
            }
            action = Action(
                effect: effect,
                step: key,
                target: target,
                attempt: 1,
                command: command,
                summary: summary,
                effectClass: step.planned.effect(on: target, context) ?? acting.effect,
                repeating: acting.repeating,
                timeout: acting.timeout,
                setting: setting,
                outputLimit: limit,
                expected: acting.expected,
                requestedAt: moment
            )
            // If the nodes of `drains` are not known, it may have drained any of them, and has returned none.
            let all = state.drains == nil ? [] : self.binding.inventory.nodes.map(\.name)
            let known = isConfirmed == false ? nil : context.traffic(of: state, on: target)
            action.traffic = known ?? Action.Traffic(drained: all)
        }
        (action.effect, action.attempt) = (effect, origin?.attempt ?? 1)
        (action.hasVerify, action.affectsMachine) = (acting.verify != nil, state.action.affectsMachine)
        return action
    }

    /// Returns the command in the audit log, or else the runbook's text with its expressions.
    private func command(
        of state: PlanState,
        on target: NodeName?,
        _ audited: AuditedCommand?
    ) -> (Action.Command, String) {
        let text = audited?.details["command"]
        let words = text.map { (try? JSON(parsing: $0))?.arrayValue?.compactMap(\.stringValue) ?? [$0] }
        switch state.action {
        case .request(let request):
            let url = text.map { String($0.dropFirst(request.method.count + 1)) } ?? request.url.text
            let sent = Action.Request(
                method: request.method,
                url: url,
                headers: audited?.variables("headers") ?? [],
                body: audited?.details["input"].map { Action.Variable(name: "body", value: $0) },
                expected: request.expected
            )
            return (.request(sent), "\(request.method) \(url)")
        case .run(let run):
            switch run.command {
            case .command(let templates):
                let words = words ?? templates.map(\.text)
                return (.arguments(words), ActionRendering.summary(of: words))
            case .service(let name, let verb):
                let (inventory, node) = (self.binding.inventory, target.flatMap { self.binding.inventory[$0] })
                let configured = node.flatMap { inventory.command(of: name, verb, on: $0) }
                return (
                    .arguments(words ?? configured ?? []),
                    "\(verb.rawValue) \(inventory.title(ofService: name, on: node))"
                )
            case .script(let script, let templates):
                let written = templates.map { Action.Variable(name: $0.name, value: $0.value.text) }
                let command = Action.Command.script(
                    text: script,
                    environment: audited?.variables("environment") ?? written
                )
                return (command, Action.File(run.file, command)?.summary ?? "script")
            }
        default: preconditionFailure("only commands and requests have actions")
        }
    }

    /// Returns a command of which only the id is known, and which may have done whatever a step of the plan does.
    private func unknownAction(_ effect: EffectID, at moment: Instant) -> Action {
        let states = self.binding.plan.states.map(\.state)
        var action = Action(
            effect: effect,
            step: "unknown",
            target: "unknown-host",
            attempt: 1,
            command: .arguments([]),
            summary: "the command \(effect)",
            effectClass: states.contains { $0.action.effect?.takesDown == true } ? .stops : .changes,
            repeating: .never,
            timeout: .zero,
            requestedAt: moment
        )
        action.traffic.drained = states.contains { $0.drains != nil } ? self.binding.inventory.nodes.map(\.name) : []
        return action
    }

    // MARK: Questions

    /// Adds the questions of the audit log; only one that the run still waits at stays open.
    private func addQuestions(to entries: inout [JournalEntry], after agreed: RunJournal, _ directory: StepDirectory) {
        var known = Set(
            agreed.entries.flatMap(\.effects).compactMap {
                if case .openGate(let gate) = $0 { gate.digest } else { nil }
            }
        )
        var open = agreed.state.openGates.map(\.step)
        for question in self.audit.questions where known.insert(question.digest).inserted {
            let state = directory[question.step].map { self.binding.plan[$0.id] }
            guard let action = state?.action.gate,
                let index = entries.firstIndex(where: { $0.event.moment >= question.at })
            else {
                continue
            }
            let isApproval = state?.action.verb == "approve"
            let gate = Gate(
                kind: isApproval ? .approval : .manualStep,
                answers: isApproval ? [.granted, .denied] : [.done, .cannotDo],
                step: question.step,
                title: self.binding.plan.title,
                message: question.message,
                from: action.from,
                needed: action.needed,
                deadline: question.at + action.timeout,
                channels: action.channels,
                digest: question.digest,
                touches: []
            )
            entries[index].effects.append(.openGate(gate))
            open.append(gate.step)
        }
        for index in entries.indices {
            if case .voted(_, _, let moment) = entries[index].event, let reason = self.audit.ignoredVotes[moment] {
                entries[index].effects.append(.note(.ignored(.notWaitedFor(reason))))
            }
        }
        let closed = open.dropLast(self.outcome == nil && self.wait == .answer ? 1 : 0)
        entries[entries.count - 1].effects += closed.map { .closeGate($0) }
    }
}
