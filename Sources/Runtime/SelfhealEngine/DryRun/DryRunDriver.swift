// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunActions
import RunCore
import RunPlan
import RunPorts
import RunReports
import RunVocabulary
import SecretMasking

/// Drives a run's machine without a journal: it sends probes until the first change, and assumes that the rest succeeds.
struct DryRunDriver {
    /// Far more than a run on a thousand nodes needs.
    private static let eventLimit = 200_000

    private var machine: RunMachine
    private var report: DryRunReport
    /// `nil` if no host is contacted.
    private let probes: (any ProbeRunner)?
    private let clock: any WallClock
    private let show: (DryRunReport.Line) -> Void
    /// The pauses and other delays that were not waited for.
    private var skipped = Milliseconds.zero
    private var changes = AssumedChanges()
    private var lastEntered: StepKey?
    /// The last step whose commands no other step's change precedes.
    private var lastUnaffected: StepKey?
    private var inspector: StepInspector
    /// The `set` steps that have run, by the key of the iteration, branch or call around them.
    private var sets: [[StepKey.Part]: [(values: [NamedExpression], conditions: [OpenCondition])]] = [:]
    /// The assumed commands whose end the machine has not handled yet, and whether one was added since the last end.
    private var running: (acts: [Action], hasGrown: Bool) = ([], false)

    var secrets = RunSecrets()
    var guardRails: DryRunGuardRails?
    /// The guard rails of the same run if a schedule started it, until they have stopped a command.
    var scheduleRails: DryRunGuardRails?
    /// The nodes that a scheduled run would leave out.
    private var stoppedTargets: [NodeName] = []
    var files: FilePreview?
    var reader: DryRunReader?
    var lookups: DryRunLookups?

    init(
        _ binding: RunBinding,
        report: DryRunReport,
        probes: (any ProbeRunner)?,
        clock: any WallClock,
        show: @escaping (DryRunReport.Line) -> Void
    ) {
        self.machine = RunMachine(dryRunOf: binding)
        self.inspector = StepInspector(binding)
        self.report = report
        self.probes = probes
        self.clock = clock
        self.show = show
        if probes == nil {
            self.report.isOffline = true
            self.machine.assumeChange()
        } else {
            self.machine.sendSteadyProbes()
        }
    }

    private var now: Instant {
        self.clock.now + self.skipped
    }

    mutating func run() async -> DryRunReport {
        if let refusal = self.guardRails?.refusalToStart {
            self.report.add(remark: "without --force, the run would be refused: \(refusal)")
        }
        if let rails = self.scheduleRails {
            let obstacle = rails.obstacleToSchedule
            self.report.add(
                remark:
                    "a scheduled start would now \(obstacle?.forecast ?? "meet no freeze, window, hold or approval")"
            )
            self.stoppedTargets = rails.stoppedTargets
            if !self.stoppedTargets.isEmpty {
                let nodes = self.stoppedTargets.abbreviatedList
                self.report.add(remark: "a scheduled run would leave out what was stopped on purpose: \(nodes)")
            }
            if obstacle?.isWait == true {
                self.report.add(
                    remark: "a time that is blocked for a minute is skipped, unless it has 'catch_up: once'"
                )
            }
            self.report.add(remark: "for the rules that read the monitors and other runs, see 'selfheal why'")
        }
        var inbox: ArraySlice<RunEvent> = [.started(at: self.now)]
        for _ in 0..<Self.eventLimit {
            guard self.report.ending == nil, let event = inbox.popFirst() ?? self.skipToNextTimer() else {
                return self.report
            }
            guard !Task.isCancelled else {
                self.report.stop(at: self.lastEntered, because: "its time was over, so the rest was not looked at")
                return self.report
            }
            if case .ended(let effect, _, _) = event {
                self.end(effect)
            }
            do {
                for effect in try self.machine.handleDryRun(event) where self.report.ending == nil {
                    inbox += await self.follow(effect)
                    self.report.takeLines().forEach(self.show)
                }
            } catch {
                self.report.stop(at: nil, because: error.message)
            }
        }
        self.report.stop(at: nil, because: "a dry run handles at most \(Self.eventLimit) events")
        return self.report
    }

    private mutating func skipToNextTimer() -> RunEvent? {
        guard let moment = self.machine.wakeAt else {
            return nil
        }
        self.skipped = self.skipped + max(moment.elapsed(since: self.now), .zero)
        self.guardRails?.assumeRecovery()
        self.scheduleRails?.assumeRecovery()
        return .clockReached(at: max(moment, self.now))
    }

    /// Returns the events that answer an effect.
    private mutating func follow(_ effect: DryRunEffect) async -> [RunEvent] {
        let inventory = self.machine.binding.inventory
        switch effect {
        case .assumption(let assumption):
            let conditions = self.machine.conditions(of: assumption.step, replacingOwn: assumption.conditions)
            await self.lookUp(assumption, under: conditions)
            self.guardRails?.assumeRecovery()
            self.scheduleRails?.assumeRecovery()
        case .effect(.probe(let request, let order)):
            let reports = self.secrets.mask(await self.probes?.probe(order, in: inventory) ?? [])
            self.report.probed(order, reports, under: self.conditions(of: self.lastEntered))
            return [.probed(request, reports: reports, at: self.now)]
        case .effect(.observe(let request, let nodes)) where self.machine.hasAssumedChange:
            return [.observed(request, reports: nodes.map(ProbeReport.undecided), at: self.now)]
        case .effect(.observe(let request, let nodes)):
            let reports = self.secrets.mask(await self.probes?.observe(nodes, in: inventory) ?? [])
            return [.observed(request, reports: reports, at: self.now)]
        case .effect(.act(let act)):
            let began = RunEvent.began(act.effect, at: self.now)
            return await self.result(of: act).map { [began, .ended(act.effect, $0, at: self.now)] } ?? []
        case .effect(.notify(let notice)):
            self.report.add(notice, under: self.conditions(of: notice.step))
            let deliveries = notice.channels.map { Delivery(channel: $0, failure: nil) }
            return [.notified(notice.id, deliveries: deliveries, at: self.now)]
        case .effect(.openGate(let gate)): return self.answers(to: gate)
        case .effect(.finish(let outcome, let reason)): self.report.finish(as: outcome, reason: reason)
        case .effect(.note(.inDoubt(let step, _, let reason))):
            self.report.stop(at: step, because: "its result is not known: \(reason)")
        case .effect(.note(let note)):
            if case .entered(let step, _, _) = note {
                self.lastEntered = step
            }
            if case .left(let step, .succeeded, _) = note, case .set(let values)? = self.report.state(of: step)?.action
            {
                let (list, conditions) = (Array(step.parts.dropLast()), self.conditions(of: step))
                self.sets[list, default: []].append((values, conditions))
            }
            let ended: StepKey? = if case .left(let step, _, _) = note { step } else { nil }
            self.report.add(note, under: self.conditions(of: ended))
        case .effect(.inquire), .effect(.stop), .effect(.closeGate): break
        }
        return []
    }

    private mutating func end(_ effect: EffectID) {
        if self.running.hasGrown, self.running.acts.count > 1 {
            self.report.add(overlapping: self.running.acts)
        }
        self.running.hasGrown = false
        if let index = self.running.acts.firstIndex(where: { $0.effect == effect }) {
            self.running.acts.remove(at: index)
        }
    }

    /// Adds an assumption to the report, with what is true now.
    private mutating func lookUp(_ assumption: Assumption, under conditions: [OpenCondition]) async {
        var (answer, verdict): ([ProbeReport]?, String?) = (nil, nil)
        let state = self.report.state(of: assumption.step)
        var isAboutChanges = false
        if let lookup = assumption.lookup {
            // The result of a wait or a command is that of a later time.
            answer = await self.lookups?.answer(
                to: lookup,
                at: assumption.step,
                isResult: state?.action.verb == "probe"
            )
        }
        if var lookup = assumption.guardLookup, let state {
            let parts = assumption.step.parts
            let sets = parts.indices.flatMap { self.sets[Array(parts[..<$0])] ?? [] }
            lookup.trace(state, through: sets.map { ($0.values, conditions.starts(with: $0.conditions)) })
            let sources = lookup.steps(readBy: state).compactMap { self.key(of: $0, seenFrom: assumption.step) }
            verdict = await self.lookups?.verdict(on: lookup, of: state, reading: sources)
            let probed = self.lookups?.targets(of: sources) ?? []
            isAboutChanges = self.changes.concern(lookup.nodes(readBy: state) + probed)
            // Any other guard that is unknown now is an objection already.
            if let verdict, isAboutChanges {
                let review = CheckReview(verdict: verdict, reports: self.lookups?.reports(of: sources) ?? [])
                self.add(review.missingField, at: assumption.step, on: nil, under: conditions)
            }
        }
        if let lookup = assumption.lookup, let answer {
            await self.review(lookup, answer, of: assumption, under: conditions)
        }
        if case .wait = assumption.kind, answer.flatMap({ assumption.lookup?.verdict(on: $0) }) != "true" {
            self.inspector.assumeUnknownChange(at: assumption.step)
        }
        self.report.hasSkippedLookups = self.lookups?.hasSkipped == true
        self.report.add(assumption, under: conditions, answer: answer, verdict: verdict, isAboutChanges: isAboutChanges)
    }

    /// Looks for mistakes in a probe whose answer the run's changes are meant to alter.
    private mutating func review(
        _ lookup: Lookup,
        _ answer: [ProbeReport],
        of assumption: Assumption,
        under conditions: [OpenCondition]
    ) async {
        let (order, step) = (lookup.order, assumption.step)
        var isBlocked = false
        for target in order.targets {
            let finding = await self.inspector.obstacle(toProbe: order, at: step, on: target, &self.lookups)
            self.add(finding, at: step, on: target.text, under: conditions)
            isBlocked = isBlocked || finding != nil
        }
        guard !isBlocked, let verdict = lookup.verdict(on: answer) else {
            return
        }
        let (review, place) = (CheckReview(verdict: verdict, reports: answer), order.targets.first?.text)
        self.add(review.missingField, at: step, on: place, under: conditions)
        let oddity = review.oddity(of: order, in: self.report.state(of: step), after: self.changes)
        if let oddity, await self.lookups?.areServing(order.targets) == true {
            self.add(oddity, at: step, on: place, under: conditions)
        }
    }

    private mutating func add(
        _ finding: StartConditions.Finding?,
        at step: StepKey,
        on place: String?,
        under conditions: [OpenCondition]
    ) {
        guard let finding else {
            return
        }
        let isConditional = !conditions.isEmpty && !finding.isLogin
        self.report.add(obstacle: finding.text, at: step, on: place, isConditional: isConditional, doubt: finding.doubt)
    }

    /// Returns the step of this name in the innermost list around the reader that has entered one.
    private func key(of name: String, seenFrom reader: StepKey) -> StepKey? {
        let keys = [StepKey(name)] + reader.enclosing.map { StepKey("\($0)/\(name)") }
        return keys.last { self.report.state(of: $0) != nil }
    }

    private func conditions(of step: StepKey?) -> [OpenCondition] {
        step.map { self.machine.conditions(of: $0) } ?? []
    }

    /// Returns the result with which the dry run goes on after a read on a host that it has not changed.
    ///
    /// A failure does not end it, so that it looks at the other hosts too.
    private mutating func judge(
        _ result: CommandReport,
        of act: Action,
        under conditions: [OpenCondition]
    ) -> CommandReport {
        self.report.add(act, .executed, under: conditions)
        let isUnrelated = self.changes.areUnrelated(to: act.step) && conditions.isEmpty
        let hasRoute = self.report.state(of: act.step).map { $0.routes.failed != .fail } ?? false
        guard let failure = result.failure(of: act) else {
            if !isUnrelated {
                self.report.add(passingForNow: act)
            }
            return isUnrelated ? result : self.machine.assumeSuccess(of: act)
        }
        guard !isUnrelated || !hasRoute else {
            return result
        }
        self.report.add(failure: failure, of: act, mayAffect: !isUnrelated)
        return self.machine.assumeSuccess(of: act)
    }

    /// Executes, refuses or assumes an action; `nil` if the dry run ends at it.
    private mutating func result(of act: Action) async -> CommandReport? {
        let conditions = self.conditions(of: act.step)
        if !self.machine.hasAssumedChange, let reader = self.reader, reader.canSend(act) {
            if let result = await reader.send(act, of: self.report.state(of: act.step)) {
                self.report.add(act, .executed, under: conditions)
                return result
            }
            self.report.add(skippedRead: act)
        } else if let reader = self.reader, reader.canSend(act), !self.changes.hasChanged(act.target) {
            if reader.commands != nil, let result = await reader.send(act, of: self.report.state(of: act.step)) {
                return self.judge(result, of: act, under: conditions)
            }
            self.report.add(skippedRead: act)
        }
        let verdict = await self.guardRails?.judge(act, isCertain: conditions.isEmpty) ?? .undetermined
        if act.target.map(self.stoppedTargets.contains) != true,
            case .refused = await self.scheduleRails?.judge(act, isCertain: conditions.isEmpty),
            let obstacle = self.scheduleRails.take()?.lastObstacle
        {
            self.report.add(
                remark:
                    "in a scheduled run, the command on \(act.target?.text ?? "this machine") would \(obstacle.forecast)"
            )
        }
        if case .asks(let forecast) = verdict {
            self.report.add(remark: "the command on \(act.target?.text ?? "this machine") would \(forecast)")
        }
        if case .refused(let reason) = verdict {
            self.report.add(act, .refused(reason), under: conditions)
            return CommandReport.refused(because: reason)
        }
        let isStale = self.changes.hasChanged(act.target)
        let mayChange = isStale || self.inspector.mayPrepare(fileOf: act)
        let forecast = act.hasPlaceholder ? nil : await self.files?.forecast(for: act, mayChange: mayChange)
        let place = act.target?.text ?? "this machine"
        var details = forecast?.lines ?? []
        if forecast != nil, isStale {
            details.append("this describes the file as it is now, without the earlier commands on \(place)")
        }
        if self.probes == nil, act.setting.file != nil, let content = act.setting.input?.value {
            details = content.split(separator: "\n", omittingEmptySubsequences: false).dropLast(
                content.hasSuffix("\n") ? 1 : 0
            ).map { "  | \($0)" }
        }
        if !self.machine.hasAssumedChange {
            self.lastUnaffected = act.step
        }
        let (state, followsChange) = (self.report.state(of: act.step), self.lastUnaffected != act.step)
        var obstacle = await self.inspector.obstacle(toStartOf: act, followsChange: followsChange, &self.lookups)
        let isChanged = forecast?.result.isChanged
        if obstacle == nil {
            // A read with a route for its failure asks a question.
            let isProbe = !act.effectClass.isMutating && state?.routes.failed != .fail
            obstacle = await self.inspector.obstacle(
                inFilesOf: act,
                isProbe: isProbe,
                isUnchanged: isChanged == false,
                &self.lookups
            )
        }
        if obstacle == nil || obstacle?.doubt != nil, forecast?.result != .fails,
            let finding = await self.inspector.obstacle(toWriteOf: act, isChanged: isChanged, &self.lookups),
            obstacle == nil || finding.doubt == nil
        {
            obstacle = finding
        }
        if obstacle == nil, isStale, !self.changes.startsOrStops, case .run(let run)? = state?.action,
            case .service(let name, .start) = run.command, let target = act.target,
            await self.lookups?.isRunning(name, on: target) == true
        {
            obstacle = .init(text: "'\(name)' is running already", doubt: "so a start loads none of the changes")
        }
        if let obstacle {
            details.append("  now: \(obstacle.text)")
            self.add(obstacle, at: act.step, on: place, under: conditions)
            if obstacle.isLogin, let target = act.target, !self.report.failedLogins.contains(target) {
                self.report.failedLogins.append(target)
            }
        }
        self.add(self.inspector.obstacle(toReceiptsOf: act), at: act.step, on: place, under: conditions)
        self.report.hasSkippedLookups = self.lookups?.hasSkipped == true
        self.report.add(act, .assumed(isChecked: verdict == .admitted), under: conditions, details: details)
        var output: String?
        switch isStale ? nil : forecast?.result {
        // The forecast does not compare the owner and the group.
        case .writes(false) where (act.setting.file?.owner ?? act.setting.file?.group) != nil: break
        case .writes(true): output = "changed=true\n"
        case .writes(false):
            output = "changed=false\n"
            self.report.noteNoChange()
        case .fails where conditions.isEmpty:
            self.report.stop(at: act.step, because: "it would fail on \(place)")
            return nil
        case .fails, .unknown, nil: break
        }
        self.inspector.assume(act)
        if act.effectClass.isMutating {
            self.machine.assumeChange()
            self.changes.add(act)
        }
        if let undo = state?.undo, obstacle?.isLogin != true {
            let finding = await self.inspector.obstacle(toUndo: undo, of: act, &self.lookups)
            self.add(finding, at: act.step, on: place, under: conditions)
        }
        self.running.acts.append(act)
        self.running.hasGrown = true
        return self.machine.assumeSuccess(of: act, printing: output)
    }

    /// Returns as many votes as the gate needs, from eligible people.
    private mutating func answers(to gate: Gate) -> [RunEvent] {
        self.report.add(gate, under: self.conditions(of: gate.step))
        guard gate.kind != .failure else {
            self.report.stop(at: gate.step, because: "an operator would choose \(gate.answerList)")
            return []
        }
        if gate.kind == .manualStep {
            self.changes.add(gate.step)
            self.inspector.assumeUnknownChange(at: gate.step)
            self.machine.assumeChange()
            self.guardRails?.assumeUnknownChange()
            self.scheduleRails?.assumeUnknownChange()
        }
        return gate.assumedVotes.map { .voted(gate.step, $0, at: self.now) }
    }
}
