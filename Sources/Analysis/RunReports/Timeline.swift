// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunActions
package import RunCore
import RunPlan
package import RunVocabulary

/// Formats the events of a run as one line each, for live progress and for `show`.
///
/// It receives a run's events and effects in order, and keeps only the history that later lines need: when a step was
/// entered, the name of each command, and the probe results.
package struct Timeline: Sendable {
    package enum Weight: String, Sendable {
        /// A step starts or ends, an approval is requested, or the run ends.
        case main
        /// An event within a step.
        case detail
        /// An event that needs the operator's attention.
        case alarm
    }

    /// The commands whose last lines of output are shown after their result.
    package enum ShownOutput: Sendable {
        case none
        /// Commands that were started before the run was resumed, whose output is not streamed.
        case resumed
        case all
    }

    package struct Line: Sendable {
        package var at: Instant
        package var weight: Weight
        package var text: String
        /// The key, the expressions and the values of the step that the line introduces, which are shown on request.
        package var source: String?
        /// The text for a web page, if that differs: a page has buttons for commands, and its own place for output.
        package var pageText: String?

        package init(at: Instant, weight: Weight, text: String, source: String? = nil) {
            self.source = source
            self.at = at
            self.weight = weight
            self.text = text
        }

        /// Returns the line with another text on a web page, or by default without one.
        fileprivate func onPages(_ text: String = "") -> Line {
            var line = self
            line.pageText = text
            return line
        }
    }

    /// The number of characters of a command or a reason that fit on a line after its prefix.
    private let room: Int

    private let run: RunID
    private var toleratedFailure: String?
    private var isRolledBack = false
    /// Whether the run has undone its changes, and left nothing behind.
    private var isUndone = false
    package var shownOutput = ShownOutput.none
    /// Whether a question lists all that its approval covers, or only says where to find that.
    package var showsScope = true

    /// Creates a timeline for a terminal with `width` columns.
    package init(of run: RunID, width: Int = 120) {
        self.room = max(60, width - 40)
        self.run = run
    }

    /// The number of lines shown for each stream.
    ///
    /// `outputWidth` limits the length of each line.
    private static let outputLines = 5
    private static let outputWidth = 200

    private var entered: [StepKey: Instant] = [:]
    package var narration = Narration()
    private var acts: [EffectID: Action] = [:]
    private var begun: [EffectID: Instant] = [:]
    private var inquired: Set<EffectID> = []
    /// Whether the run that it retries has changed something.
    private var hasReusedWork = false
    private var skipped = SkippedSteps()
    /// The first line of a step that may turn out to be skipped.
    private var conditionalStart: Line?
    /// The `call` steps in progress.
    private var calls: Set<StepKey> = []
    /// The changes that may have been sent.
    private var changes: Set<EffectID> = []
    /// The reports of the probe that ended the step, if any.
    private var seen: [ProbeReport] = []

    /// Whether the decisions of the run are unknown from an earlier entry on.
    private var hasGap = false

    package mutating func lines(for entry: JournalEntry) -> [Line] {
        let at = entry.event.moment
        var lines = self.lines(for: entry.event)
        if let gap = entry.gap {
            self.hasGap = true
            let text = "the rest is shown from the run's records, because its steps and reasons cannot be reconstructed"
            lines += [Line(at: at, weight: .alarm, text: text), Line(at: at, weight: .detail, text: gap)]
        }
        if self.hasGap {
            lines = self.recordLines(for: entry.event) + lines
        }
        return lines + entry.effects.flatMap { self.lines(for: $0, at: at) }
    }

    /// Shows the parts of a record that the decisions of its run would otherwise show.
    private func recordLines(for event: RunEvent) -> [Line] {
        let at = event.moment
        switch event {
        case .began(let effect, _):
            guard let step = self.acts[effect]?.step else { return [] }
            return [Line(at: at, weight: .main, text: "\(TimelineMark.started) \(step)")]
        case .observed(_, let reports, _), .probed(_, let reports, _):
            return ProbeFindings(reports).lines.map { Line(at: at, weight: .detail, text: "probed \($0)") }
        case .voted(let step, let vote, _):
            let comment = vote.comment.isEmpty ? "" : " (\(vote.comment))"
            let text = "vote of \(vote.person) at \(step): \(vote.decision.rawValue)\(vote.inputsText)\(comment)"
            return [Line(at: at, weight: .main, text: text)]
        case .pauseRequested(let pause, _): return [Line(at: at, weight: .alarm, text: "pause: \(pause.text)")]
        default: return []
        }
    }

    package mutating func lines(for event: RunEvent) -> [Line] {
        let at = event.moment
        self.seen = if case .probed(_, let reports, _) = event { reports } else { [] }
        switch event {
        case .started: return [Line(at: at, weight: .main, text: "the run starts")]
        case .refused(let reason, _): return [Line(at: at, weight: .alarm, text: "the run is refused: \(reason)")]
        case .resumed: return [Line(at: at, weight: .alarm, text: "the run is resumed")]
        case .began(let effect, _):
            self.begun[effect] = at
            return [Line(at: at, weight: .detail, text: "\(self.name(of: effect)): sending")]
        case .ended(let effect, let report, _):
            self.changes.subtract(report.isDeferred || report.isRefusedByGuardRail ? [effect] : [])
            // A command that was not sent has no duration, and its reason is long enough already.
            let wasSent = if case .notSent = report.ending { false } else { true }
            let took = self.begun[effect].flatMap { wasSent ? " after \(at.elapsed(since: $0).rounded)" : nil } ?? ""
            let ending = self.acts[effect]?.text(of: report) ?? report.ending.text
            let line = Line(at: at, weight: .detail, text: "\(self.name(of: effect)): \(ending)\(took)")
            return [line] + (self.showsOutput(of: effect) ? self.output(of: report, effect, at: at) : [])
        case .cancelRequested(let person, let because, _):
            let why = because.isEmpty ? "" : ": \(because)"
            return [Line(at: at, weight: .alarm, text: "cancelled by \(person)\(why)")]
        case .settled(let step, let settlement, _):
            let what = settlement.happened ? "happened" : "did not happen"
            let text = "settled by \(settlement.by): '\(self.name(of: step))' \(what) (\(settlement.because))"
            return [Line(at: at, weight: .main, text: text)]
        case .forecasted(_, let text, _, _):
            return text.split(separator: "\n").map { Line(at: at, weight: .main, text: String($0)) }
        case .triggerCleared(let what, _):
            return [Line(at: at, weight: .main, text: "trigger resolved; the run continues: \(what)")]
        case .notified(let notice, let deliveries, _):
            return deliveries.map { delivery in
                let text =
                    delivery.failure.map { "delivery failed: \($0)" } ?? delivery.warning ?? delivery.omission
                    ?? "delivered"
                let weight: Weight = delivery.problem == nil ? .detail : .alarm
                let what = notice.isApprovalRequest ? " (approval request)" : ""
                return Line(at: at, weight: weight, text: "\(delivery.channel): \(text)\(what)")
            }
        case .voted(let step, let vote, _):
            return vote.voided.map {
                Line(
                    at: at,
                    weight: .alarm,
                    text: "the approval of \($0) at '\(self.name(of: step))' is void: they are no longer an approver"
                )
            }
        case .undoRequested(let person, let because, _):
            let why = because.isEmpty ? "" : ": \(because)"
            return [Line(at: at, weight: .alarm, text: "cancelled with an undo by \(person)\(why)")]
        case .continued(let continuation, _): return [Line(at: at, weight: .main, text: continuation.text)]
        case .observed, .probed, .clockReached, .pauseRequested, .abandoned: return []
        }
    }

    package mutating func lines(for effect: RunEffect, at: Instant) -> [Line] {
        var lines = self.unfoldedLines(for: effect, at: at)
        let start = self.conditionalStart.take()
        if case .note(.entered(let step, "call", _)) = effect {
            self.calls.insert(step)
        }
        let call: StepKey? = if case .note(.left(let step, _, _)) = effect { self.calls.remove(step) } else { nil }
        if case .note(.left(let step, .skipped, _)) = effect, lines.count == 1 {
            self.skipped.add(lines[0], of: step, isCalled: self.calls.contains(where: step.isPart))
            return []
        }
        // The next effect of a step with a `when` follows at once, unless the step only lets time pass.
        if case .note(.entered(_, let verb, let label?)) = effect, label.state.when != nil, verb != "pause",
            !Self.isInstantaneous(verb)
        {
            self.conditionalStart = lines.popLast()
        }
        return self.skipped.folded(
            into: [start].compactMap { $0 } + lines,
            endingCall: self.calls.contains { call?.isPart(of: $0) == true } ? nil : call
        )
    }

    private mutating func unfoldedLines(for effect: RunEffect, at: Instant) -> [Line] {
        switch effect {
        case .act(let act), .inquire(let act):
            self.acts[act.effect] = act
            self.changes.formUnion(act.effectClass.isMutating ? [act.effect] : [])
            guard case .inquire = effect else {
                return []
            }
            self.inquired.insert(act.effect)
            return [Line(at: at, weight: .detail, text: "\(self.name(of: act.effect)): checking its result")]
        case .stop(let effect): return [Line(at: at, weight: .detail, text: "\(self.name(of: effect)): stopping")]
        case .openGate(let gate) where gate.kind != .approval:
            let head =
                "\(self.name(of: gate.step).beforeClause) waiting for \(gate.awaited) (timeout \(gate.deadline.elapsed(since: at).rounded))"
            return [Line(at: at, weight: .main, text: head)]
                + gate.message.split(separator: "\n").map { Line(at: at, weight: .main, text: "  \($0)") }
                + gate.commands(in: self.run).map { Line(at: at, weight: .detail, text: $0).onPages() }
        case .openGate(let gate):
            let who = gate.from.map(\.text).joined(separator: ", ")
            let left = gate.deadline.elapsed(since: at)
            let how = "To approve: selfheal approve \(gate.approveArguments(in: self.run))"
            let head =
                "\(self.name(of: gate.step).beforeClause) waiting for \(gate.needed.counted("approval")) from \(who) (timeout "
                + "\(left.rounded))"
            let message = self.showsScope ? gate.message : gate.question
            let scope = message == gate.message ? [] : ["For all that it covers: selfheal show \(self.run)"]
            let texts = [head] + message.maskingCredentials.split(separator: "\n").map { "  \($0)" }
            return texts.map { Line(at: at, weight: .main, text: $0) }
                + (scope + [how]).map { Line(at: at, weight: .main, text: $0).onPages() }
        case .notify(let notice):
            let channels = notice.channels.joined(separator: ", ")
            let message = self.narration.abridged(notice.message)
            return [Line(at: at, weight: .main, text: "notifying \(channels): \(message)")]
        case .finish(let outcome, let reason):
            var why = self.unseen(reason)
            if let remark = self.toleratedFailure, why.firstRange(of: remark) == nil {
                why = ", but \(remark)\(why)"
            }
            return [
                Line(
                    at: at,
                    weight: outcome == .succeeded && self.toleratedFailure == nil ? .main : .alarm,
                    text: "the run ends as \(outcome.rawValue)\(why)"
                )
            ]
                + (outcome.isEarly && (self.hasReusedWork || !self.changes.isEmpty)
                    ? [Line(at: at, weight: .main, text: self.retryAdvice).onPages()] : [])
        case .note(let note): return self.lines(for: note, at: at)
        case .observe, .probe, .closeGate: return []
        }
    }

    private var retryAdvice: String {
        self.isRolledBack
            ? "to try again: selfheal retry \(self.run) --start-over"
            : "\(self.isUndone ? "to try again" : "to continue"): selfheal retry \(self.run)"
    }

    private mutating func lines(for note: RunNote, at: Instant) -> [Line] {
        switch note {
        case .entered(let step, let verb, let label):
            let warnings: [String] = self.entered.isEmpty ? label?.approverWarnings ?? [] : []
            self.entered[step] = at
            let headings = label.map { self.narration.enter($0) } ?? []
            var lines = warnings.map { Line(at: at, weight: .alarm, text: $0) }
            lines += headings.map { Line(at: at, weight: .main, text: $0) }
            // These steps are instantaneous, so one line at their end is enough.
            guard !Self.isInstantaneous(verb) else {
                return lines
            }
            let text = "\(TimelineMark.started) \(self.name(of: step))\(label?.verbRemark ?? "")"
            return lines + [Line(at: at, weight: .main, text: text, source: label?.source)]
        case .left(let step, let outcome, let reason):
            let isProbe = self.narration.label(of: step)?.state.action.verb == "probe"
            let findings = isProbe && outcome != .skipped ? ProbeFindings(self.seen).lines : []
            let result = self.narration.leave(step, outcome, reason: reason)
            return findings.map { Line(at: at, weight: .detail, text: $0) }
                + (result.map { [self.line(for: step, $0, at: at)] } ?? [])
        case .targetEnded(_, _, .succeeded, nil): return []
        case .targetEnded(let step, let target, let outcome, let reason):
            // This is the only line with the reason of a failure, so it must not count as a detail.
            let isFailure = ![.succeeded, .skipped, .cancelled].contains(outcome)
            var why = reason.map { ": \($0)" } ?? ""
            if let reason, isFailure {
                why = outcome == .inDoubt ? self.unseen(reason) : why
                self.narration.show(reason, of: target)
            }
            let text = "\(self.name(of: step, on: target)): \(outcome.rawValue)\(why)"
            return [Line(at: at, weight: isFailure ? .alarm : .detail, text: text)]
        case .retrying(let step, let target, let attempt, let moment, let reason):
            let (name, wait) = (self.name(of: step, on: target), moment.elapsed(since: at).rounded)
            return [Line(at: at, weight: .detail, text: "\(name): attempt \(attempt) in \(wait): \(reason)")]
        case .waiting(let step, _, let reason):
            let verb = self.isPlain(step) ? "is waiting" : "waiting"
            return [Line(at: at, weight: .detail, text: "\(self.subject(step)) \(verb): \(reason)")]
        case .warning(_, let text), .slow(_, let text, _):
            return [Line(at: at, weight: .alarm, text: "warning: \(text)")]
        case .halted(let step, let reason):
            let why = self.unseen(reason)
            return [Line(at: at, weight: .alarm, text: "\(self.subject(step)) stops early\(why)")]
        case .cleanupStopped(_, let reason, _):
            let why = self.unseen(reason)
            return [Line(at: at, weight: .alarm, text: "escalating\(why)")]
        case .chose(let step, let branch):
            self.narration.choose(branch, at: step)
            return []
        case .tookDown, .returned, .unpaused: return []
        case .summary(let summary):
            (self.toleratedFailure, self.isRolledBack) = (summary.toleratedFailure, summary.isRolledBack)
            let statuses = Set(summary.results.map(\.status)).subtracting([.failed, .notTried])
            self.isUndone = summary.leftovers.isEmpty && statuses == [.undone]
            return summary.lines.map { Line(at: at, weight: summary.isRemarkable ? .alarm : .detail, text: $0) }
        case .paused(let report):
            let head = report.occasion == .began ? "paused" : "still paused"
            let text = "\(head): \(report.text)."
            return [Line(at: at, weight: .alarm, text: "\(text) \(report.remedy(for: self.run))").onPages(text)]
        case .reused(let block, nil, let reason) where block.turn != nil:
            // The reason names the iteration.
            self.hasReusedWork = true
            return [
                Line(at: at, weight: .detail, text: "skipped: \(reason)")
            ]
        case .reused(let step, let target, let reason):
            self.hasReusedWork = true
            return [
                Line(at: at, weight: .detail, text: "\(self.name(of: step, on: target)): skipped: \(reason)")
            ]
        case .voteCounted(let step, let vote, _, _) where !vote.decision.isAboutApproval:
            // The step's result follows at once, and names the answer.
            return vote.inputs.isEmpty
                ? [] : [Line(at: at, weight: .detail, text: "\(self.subject(step)) is done\(vote.inputsText)")]
        case .voteCounted(let step, let vote, let have, let needed):
            let comment = vote.comment.isEmpty ? "" : " (\(vote.comment))"
            let text =
                "approved by \(vote.person)\(vote.inputsText): \(self.name(of: step)), \(have) of \(needed)\(comment)"
            return [Line(at: at, weight: .main, text: text)]
        case .inDoubt(let step, let target, let reason):
            self.narration.show(reason, of: target)
            return [Line(at: at, weight: .alarm, text: "? \(self.name(of: step, on: target)) is in doubt: \(reason)")]
        case .stopping(let reason):
            self.narration.show(reason)
            return [Line(at: at, weight: .alarm, text: "stopping: \(reason)")]
        case .ignored(let ignored): return [Line(at: at, weight: .detail, text: ignored.text)]
        }
    }

    private func line(for step: StepKey, _ result: Narration.Result, at: Instant) -> Line {
        let label = self.narration.label(of: step)
        let (name, verb) = (self.name(of: step), label?.state.action.verb ?? "")
        let why =
            result.reason.map { ": \($0.shortened(to: result.kind == .failed ? .max : max(160, self.room)))" } ?? ""
        let span = self.entered[step].map { at.elapsed(since: $0) } ?? .zero
        let outcome = "\(self.subject(step)) \(result.word)\(span == .zero ? "" : " in \(span.rounded)")\(why)"
        let text =
            switch result.kind {
            case .succeeded where Self.isInstantaneous(verb):
                "\(TimelineMark.succeeded) \(name)\(label?.verbRemark ?? "")\(why)"
            case .succeeded: "\(TimelineMark.succeeded) \(outcome)"
            case .skipped: "– \(outcome)"
            case .failed: "\(TimelineMark.failed) \(outcome)"
            case .decided where verb == "choose": "\(TimelineMark.decided) \(name)\(why)"
            case .decided:
                "\(TimelineMark.decided) \(name.beforeClause) \(result.word)\(result.reason.map { " – \($0)" } ?? "")"
            case .finished: "■ \(name): \(result.word)"
            }
        // No earlier line has introduced these steps.
        let source = Self.isInstantaneous(verb) || result.kind == .skipped ? label?.source(with: result.values) : nil
        return Line(at: at, weight: result.kind == .failed ? .alarm : .main, text: text, source: source)
    }

    private static func isInstantaneous(_ verb: String) -> Bool {
        verb == "finish" || PlanAction.evaluatingVerbs.contains(verb)
    }

    /// Returns the part of a reason that no earlier line has, after a colon.
    package mutating func unseen(_ reason: String) -> String {
        reason.isEmpty ? "" : self.narration.unseen(reason).map { ": \($0)" } ?? ""
    }

    private func name(of step: StepKey, on target: NodeName? = nil) -> String {
        let iteration = self.narration.label(of: step)?.iteration
        let place = target.flatMap { iteration?.hasPrefix("\($0) (") == true ? nil : " on \($0)" }
        return self.narration.caption(of: step) + (place ?? "")
    }

    /// Whether the step's name is one word.
    private func isPlain(_ step: StepKey) -> Bool {
        self.name(of: step) == step.text
    }

    /// The step's name before a verb; a title is a sentence of its own, so it ends with a colon.
    private func subject(_ step: StepKey) -> String {
        self.isPlain(step) ? step.text : self.name(of: step).beforeClause
    }

    private func showsOutput(of effect: EffectID) -> Bool {
        guard self.shownOutput == .resumed else {
            return self.shownOutput == .all
        }
        if case .request? = self.acts[effect]?.command {
            return false
        }
        return self.inquired.contains(effect)
    }

    /// Returns the last lines of a command's output, after the command that prints all of it if there is more.
    private func output(of report: CommandReport, _ effect: EffectID, at: Instant) -> [Line] {
        guard let act = self.acts[effect] else {
            return []
        }
        let streams = [report.standardOutput, report.standardError].map { act.shown($0).split(separator: "\n") }
        let shown = streams.flatMap { $0.suffix(Self.outputLines) }
        let left = streams.joined().count - shown.count
        let omission =
            report.isOutputCut
            ? "the output was cut"
            : left > 0
                ? "\(left.counted("earlier line")) omitted"
                : shown.contains { $0.count > Self.outputWidth } ? "long lines are shortened" : nil
        let remark = omission.map { ["… \($0); see 'selfheal show \(self.run) --step \(act.step.path)'"] } ?? []
        return (remark + shown.map { $0.count > Self.outputWidth ? $0.prefix(Self.outputWidth - 1) + "…" : String($0) })
            .map {
                Line(at: at, weight: .detail, text: "\(TimelineMark.output) \($0)").onPages()
            }
    }

    /// Whether a line of a command's output is for people.
    package func shows(_ line: Substring, of effect: EffectID) -> Bool {
        self.acts[effect]?.setting.file == nil || !line.namesSavedCopy
    }

    /// Returns the host that a command targets, if any.
    package func target(of effect: EffectID) -> NodeName? {
        self.acts[effect]?.target
    }

    private func name(of effect: EffectID) -> String {
        guard let act = self.acts[effect] else {
            return effect.text
        }
        let attempt = act.attempt > 1 ? ", attempt \(act.attempt)" : ""
        return "\(act.quotedSummary.shortened(to: self.room)) on \(act.target?.text ?? "this machine")\(attempt)"
    }
}

extension Timeline.Line {
    /// Formats the line as `T+1m30s  text`, with the time since the start of the run.
    package func text(since start: Instant) -> String {
        let span = self.at.elapsed(since: start)
        return self.text(labelled: "T+\(span == .zero ? "0s" : span.rounded)", width: 11)
    }

    /// The line, followed by one detail for each line of its source.
    package var withSource: [Timeline.Line] {
        [self] + (self.source ?? "").split(separator: "\n").map { Self(at: self.at, weight: .detail, text: String($0)) }
    }

    /// The line formatted as `2026-11-21 03:42:10 UTC  text`.
    package var textWithTimestamp: String {
        self.text(labelled: CalendarText.utc(self.at), width: 25)
    }

    private func text(labelled label: String, width: Int) -> String {
        let padding = String(repeating: " ", count: max(1, width - label.count))
        let indent = if case .detail = self.weight { "    " } else { "" }
        return label + padding + indent + self.text
    }
}

extension Action {
    /// Describes how the action ended.
    ///
    /// A request ends with an HTTP status instead of an exit status.
    package func text(of report: CommandReport) -> String {
        guard case .exited(let status) = report.ending else {
            return report.ending.text
        }
        guard case .request = self.command else {
            let isDone = self.isDone(with: status)
            return isDone ? status == 0 ? "done" : "done (exit status \(status))" : "exit status \(status)"
        }
        return status == 0 ? "no response" : "HTTP status \(status)"
    }
}

extension CommandReport.Ending {
    package var text: String {
        switch self {
        case .exited(status: 0): "done"
        case .exited(let status): "exit status \(status)"
        case .signalled(let name): "ended by signal \(name)"
        case .timedOut: "timed out and was stopped"
        case .stopped: "stopped"
        case .notSent(let reason): "not sent: \(reason)"
        case .inDoubt(let reason, _): "in doubt: \(reason)"
        }
    }
}

extension Ignored {
    package var text: String {
        switch self {
        case .alreadyEnded: "ignored: the run has ended"
        case .notWaitedFor(let what): "ignored: \(what)"
        case .vote(_, let person, let refusal): "the vote of \(person) does not count: \(refusal.rawValue)"
        case .settlement(_, let reason): "ignored: \(reason)"
        case .earlyClock: "ignored: a timer fired early"
        }
    }
}

extension String {
    /// The name with a colon, unless it is a question.
    package var beforeClause: String {
        self.hasSuffix("?") ? self : "\(self):"
    }
}

extension StepLabel {
    /// The verb in parentheses, if the step's name may not say what it does.
    fileprivate var verbRemark: String {
        self.title == nil && self.state.origin == nil ? " (\(self.state.action.verb))" : ""
    }
}
