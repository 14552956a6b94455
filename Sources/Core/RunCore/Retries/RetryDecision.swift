// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// A retry's decision about one change on one target.
enum RetryDecision {
    /// The result of the check that an earlier decision about the same change has requested.
    enum Evidence {
        case verified
        case notVerified(Action, reason: String)
        case observed([ProbeReport])

        /// Whether a node accepts connections; one that only fails its health check may still be running.
        fileprivate func isRunning(_ node: NodeName?) -> Bool? {
            guard case .observed(let reports) = self, node != nil,
                case .bool(let answered)? = reports.first(where: { $0.target == node })?.facts["answered"]
            else {
                return nil
            }
            return answered
        }
    }

    case send
    /// Treat it as done, with this command's output.
    case skip(EarlierWork.Command)
    /// Run the step's `verify`, repeatedly if the command may still be taking effect, and decide again.
    case verify(isRepeated: Bool)
    /// Probe these nodes, and decide again.
    case observe([NodeName])
    case wait
    case refuse(String)
}

/// A change that a retry has reached.
struct ReachedChange {
    let act: Action
    let step: StepMachine
    let command: EarlierWork.Command
    /// The same change, rendered with the earlier run's readings, or `nil` if they do not determine it.
    let withEarlierReadings: Action?
    let evidence: RetryDecision.Evidence?

    fileprivate var subject: String {
        self.command.lane.text
    }

    fileprivate var text: String {
        "\(self.subject): \(self.act.brief)"
    }

    /// Its line in a preview.
    fileprivate var line: String {
        "\(self.subject): \(self.act.listed)"
    }

    /// Returns a reason whose values may differ between nodes; those of an irreversible command are each shown.
    fileprivate func reason(_ cause: String, showing values: String?) -> RetryReason {
        let text = cause + (values.map { ": \($0)" } ?? "")
        return RetryReason(
            text,
            cause: "\(self.command.place.stepPath): \(self.act.effectClass.endangersData ? text : cause)"
        )
    }

    func question(_ reasons: [RetryReason], isRepeat: Bool, offersSkip: Bool) -> RetryQuestion {
        RetryQuestion(
            subject: self.subject,
            step: self.step.key,
            work: self.text,
            reasons: reasons,
            prompt: "send \(self.act.description(at: self.command.place))\(isRepeat ? " again" : "")?",
            offersSkip: offersSkip,
            isRepeat: isRepeat,
            command: self.act.description(at: "")
        )
    }
}

extension RunContext {
    mutating func decide(about change: ReachedChange) -> RetryDecision {
        if let refusal = self.progress?.questions.refusal {
            return .refuse(refusal)
        }
        guard let index = self.progress?.index(of: change.command.lane), let earlier = self.progress?.commands[index],
            earlier.state.isCompleted
        else {
            return self.decide(aboutOpen: change)
        }
        // The retry's own stop has reversed the earlier start.
        let isReversed = change.act.effectClass == .starts && self.work?.value.hasTakenDown(earlier.target) == true
        guard !isReversed, self.progress?.questions.answer(about: change.subject) != .proceed else {
            return self.send(change)
        }
        return self.decide(about: change, completedAs: earlier, at: index)
    }

    // MARK: Completed changes

    private mutating func decide(
        about change: ReachedChange,
        completedAs earlier: EarlierWork.Command,
        at index: Int
    ) -> RetryDecision {
        let hasVerify = change.step.planned.acting?.verify != nil
        let isChecked =
            earlier.state == .mustHold || (earlier.state == .unverified || earlier.drained != nil) && hasVerify
        let isObservable = hasVerify || earlier.stopsNode == true
        var finding: String?
        switch change.evidence {
        case nil where !isChecked || self.isForecast, .verified: break
        case nil where !isObservable: finding = "the step has no 'verify'"
        case nil where hasVerify: return .verify(isRepeated: earlier.state == .unverified)
        case nil: return .observe([earlier.target].compactMap { $0 })
        case .notVerified(_, let reason): finding = reason
        case .observed where change.evidence?.isRunning(earlier.target) == true:
            self.work?.value.seenRunning.insert(earlier.target)
            finding = "the node answers its health check"
        case .observed:
            finding = change.evidence?.isRunning(earlier.target) == nil ? "the node's state is unknown" : nil
        }

        var reasons = finding.map { [change.reason("its effect is not observed now", showing: $0)] } ?? []
        reasons += self.progress?.doubts(about: index) ?? []
        let isUndecided = self.isForecast && change.act.hasPlaceholder
        let isDifferent = earlier.digest != change.command.digest && !isUndecided
        if isDifferent {
            self.work?.value.progress?.replaced.insert(index)
            reasons.append(change.reason("it was a different command", showing: earlier.difference(to: change.command)))
        }
        if !reasons.isEmpty {
            var question = change.question(reasons, isRepeat: true, offersSkip: finding == nil)
            question.lead = "run \(earlier.run) sent it, but "
            question.needsOwnAnswer = isDifferent || change.act.effectClass.endangersData
            switch self.answer(to: question) {
            case .proceed: return self.send(change)
            case .pending: return .wait
            case .refused(let reason): return .refuse(reason)
            case .skip: break
            }
        }
        let check =
            earlier.state == .mustHold
            ? "it must still be in effect\(isObservable ? "" : ", and without a 'verify' the run asks")"
            : isChecked ? "its 'verify' must pass now" : isUndecided ? "it must be the same command" : nil
        self.predict(
            check == nil ? .skipped : .checked,
            change.line + (check.map { " (\($0))" } ?? ""),
            quoting: change.act.brief + (check ?? ""),
            at: change.step.key
        )
        let time = self.work?.value.time ?? 0
        let stop: RetryProgress.Stop.Kind? = earlier.state != .mustHold ? .ended : hasVerify ? nil : .observed
        self.work?.value.progress?.skip(index, stop: stop, at: time)
        return .skip(earlier)
    }

    // MARK: Changes that failed, were reversed or are new

    private mutating func decide(aboutOpen change: ReachedChange) -> RetryDecision {
        let index = self.progress?.index(of: change.command.lane)
        let twin = index == nil ? self.progress?.twin(of: change.command) : nil
        let reasons = self.reasonsToAsk(before: change, twin: twin)
        guard !reasons.isEmpty else {
            return self.send(change)
        }
        switch self.answer(to: change.question(reasons, isRepeat: false, offersSkip: !change.command.isStop)) {
        case .pending: return .wait
        case .refused(let reason): return .refuse(reason)
        case .proceed: return self.send(change)
        case .skip:
            if let index, let time = self.work?.value.time {
                self.work?.value.progress?.skip(index, stop: nil, at: time)
            }
            return .skip(twin?.digest == change.command.digest ? twin ?? change.command : change.command)
        }
    }

    private func reasonsToAsk(before change: ReachedChange, twin: EarlierWork.Command?) -> [RetryReason] {
        guard let progress = self.progress else {
            return []
        }
        let (lane, effect) = (change.command.lane, change.act.effectClass)
        let doubts =
            progress.index(of: lane).map { progress.commands[$0].doubts }
            ?? [progress.difference(leadingTo: lane)].compactMap { $0 }
        var reasons = doubts.map { RetryReason($0) }
        if let twin {
            let which = twin.digest == change.command.digest ? "the same command" : twin.summary.abridged
            reasons.append(
                change.reason(
                    "the step may have been renamed",
                    showing: "run \(twin.run) sent \(which) as \(twin.lane.text)"
                )
            )
        }
        if change.withEarlierReadings?.digest != change.command.digest {
            let values = change.withEarlierReadings.map {
                String.difference(from: $0.comparedDetails, to: change.act.comparedDetails)
            }
            reasons.append(
                change.reason("it uses a reading that the earlier changes may have altered", showing: values)
            )
        }
        if effect == .wipes || effect.endangersData && change.step.planned.state.undo == nil,
            let skipped = progress.skippedWork(before: lane)
        {
            reasons.append(
                RetryReason("'\(lane.place)' is irreversible, and relies on '\(skipped.place)' of run \(skipped.run)")
            )
        }
        return reasons
    }

    // MARK: Sending

    /// Sends a change, provided that it overwrites no later run unasked, and that the stops around it hold.
    private mutating func send(_ change: ReachedChange) -> RetryDecision {
        if let decision = self.checkLaterRuns(before: change) ?? self.checkStops(around: change) {
            return decision
        }
        if self.isForecast {
            let earlier = self.progress?.index(of: change.command.lane).flatMap { self.progress?.commands[$0] }
            let subjects = [change.subject] + change.command.place.enclosingPlaces
            let isChangedSince =
                self.progress?.trace.laterRuns?.targets.contains(where: change.targets.contains) == true
            let wasAsked =
                (isChangedSince || subjects.contains { self.progress?.questions.answer(about: $0) != nil })
                && self.progress?.forecast?.hasQuestion == true
            let again =
                earlier.map { earlier in
                    let isSame =
                        earlier.digest == change.command.digest || earlier.details == nil || change.act.hasPlaceholder
                    return " (again" + (earlier.state.reasonToRepeat.map { ", because \($0)" } ?? "")
                        + (isSame ? ")" : "; \(earlier.difference(to: change.command)))")
                } ?? ""
            self.predict(
                wasAsked ? .sentIfAgreed : .sent,
                change.line + again,
                quoting: change.act.brief,
                at: change.step.key
            )
        }
        let time = self.work?.value.time ?? 0
        self.work?.value.progress?.send(change.command, at: time)
        return .send
    }

    /// Returns `nil` if every stop that the retry has passed without sending it holds.
    private mutating func checkStops(around change: ReachedChange) -> RetryDecision? {
        guard let progress = self.progress, !change.command.isStop, change.act.effectClass != .starts else {
            return nil
        }
        let stops = progress.stops(around: change.command).map {
            (kind: $0.kind, stop: progress.commands[$0.index])
        }
        .filter { !change.command.ends(stop: $0.stop) }
        let nodes = Set(stops.filter { $0.stop.stopsNode == true }.compactMap(\.stop.target))
        if change.evidence == nil, !nodes.isEmpty, !self.isForecast {
            return .observe(nodes.sorted())
        }
        for (kind, stop) in stops {
            let isRunning = stop.stopsNode == true ? change.evidence?.isRunning(stop.target) : nil
            guard isRunning != false, kind == .ended || !self.isForecast else {
                continue
            }
            let state = isRunning == true || kind == .ended ? "is no longer in effect" : "is not observed to hold"
            let reason = "it belongs inside the stop \(stop.lane.text), which \(state)"
            let wasInside = progress.index(of: change.command.lane) != nil
            if kind == .ended || isRunning == true && wasInside {
                let step = StepKey(stop.place.enclosingPlaces.first(where: progress.finished.contains) ?? stop.place)
                let remedy = "retry with \(kind == .leftOut ? "--start-over" : "--from \(step.stepName)")"
                self.predict(
                    .refused,
                    "\(change.text) (\(reason); \(remedy))",
                    quoting: change.act.brief,
                    at: change.step.key
                )
                return .refuse(self.refuseRetry("\(change.subject) was not sent, because \(reason); \(remedy)"))
            }
            let question = RetryQuestion(
                subject: reason,
                step: change.step.key,
                work: change.text,
                reasons: [RetryReason(reason)],
                prompt: "send \(change.act.description(at: change.command.place))?",
                offersSkip: false,
                command: change.act.description(at: "")
            )
            switch self.answer(to: question) {
            case .pending: return .wait
            case .refused(let reason): return .refuse(reason)
            case .proceed, .skip: continue
            }
        }
        return nil
    }
}

extension RetryProgress {
    /// Returns the completed command that a step which an edit has added may repeat under another name.
    fileprivate func twin(of command: EarlierWork.Command) -> EarlierWork.Command? {
        guard self.trace.addedSteps.contains(command.place.stepPath) else {
            return nil
        }
        let candidates = self.commands.indices.filter {
            self.commands[$0].target == command.target && self.commands[$0].state.isCompleted
        }
        let same = candidates.first {
            self.commands[$0].digest == command.digest
                && (self.passed[$0] == nil || self.replaced.contains($0) || self.isRemoved($0))
        }
        return (same ?? candidates.first(where: self.isRemoved)).map { self.commands[$0] }
    }

    /// Returns the difference from the earlier run that has led the retry to a lane, if any.
    func difference(leadingTo lane: WorkLog.Lane) -> String? {
        self.unexpected.filter { lane.place.isWithin($0.key.place) && $0.key.target ?? lane.target == lane.target }
            .values.min()
    }
}

extension EarlierWork.Command.State {
    fileprivate var reasonToRepeat: String? {
        switch self {
        case .failed: "it did not succeed"
        case .undone: "it was undone"
        case .cleanedUp: "it was cleaned up"
        case .repeated, .done, .unverified, .mustHold: nil
        }
    }
}
