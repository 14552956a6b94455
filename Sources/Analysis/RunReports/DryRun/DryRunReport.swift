// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunActions
package import RunCore
package import RunPlan
package import RunVocabulary

/// Collects what a dry run finds, and formats it as it arrives.
package struct DryRunReport: Sendable {
    /// One thing that the run would do, or that the dry run assumes.
    package struct Entry: Sendable {
        package enum Kind: String, Sendable {
            case command = "command"
            case probe = "probe"
            case wait = "wait"
            case pause = "pause"
            case check = "check"
            case approval = "approval"
            case manualStep = "manual_step"
            case notification = "notification"
            case note = "note"
        }

        package let kind: Kind
        package let step: StepKey?
        package let text: String
        /// The undecided conditions on which it depends, outermost first.
        package let conditions: [String]
        /// Whether it follows an assumption.
        package let isAssumed: Bool
        /// The text as a terminal shows it: indented, and below the conditions that begin with it.
        package let shown: String
        /// The text without its notes and details.
        var brief = ""
        package var action: Action?
        package var fate: Fate?
        /// Whether it writes a file that has that content already.
        var changesNothing = false
    }

    /// The treatment of a command.
    package enum Fate: Hashable, Sendable {
        /// It was not sent; `isChecked` is false if guard rails that need probes could not judge it.
        case assumed(isChecked: Bool)
        /// It only reads, and was sent.
        case executed
        case refused(String)
    }

    package enum Line: Sendable {
        /// A line about the job, for standard output.
        case job(String)
        /// An observation or a decision, for standard error.
        case progress(String)
    }

    package let binding: RunBinding
    private let room: Int
    private let showsExpressions: Bool
    package private(set) var entries: [Entry] = []
    package internal(set) var rows: [Row] = []
    private var lines: [Line] = []
    private(set) var narration: Narration
    private var shownConditions: [OpenCondition] = []
    /// The steps whose entry replaces the line about their result.
    private var described: Set<StepKey> = []
    /// The conditions that were evaluated on known values.
    private var decided: Set<StepKey> = []
    private var scripts: Set<String> = []
    private var seen: [ProbeReport] = []
    private(set) var hasAssumed = false
    private(set) var approvals: [String] = []
    /// The approvals that too few people can give.
    private(set) var shortages: [String] = []
    /// The first step that was seen to fail, with its reason.
    private(set) var firstFailure: String?
    /// The pauses on every path.
    private(set) var pauses = Milliseconds.zero
    private(set) var outcome: RunOutcome?
    /// The outcomes on the sides of undecided branches.
    private var otherOutcomes: [RunOutcome] = []
    package private(set) var ending: String?
    /// Whether `--run-reads` would have sent a further command.
    package var hasSkippedRead = false
    /// The names of the steps that it would have executed.
    private(set) var skippedReads: [String] = []
    private(set) var findings = DryRunFindings()
    /// The nodes on which a login was tried and failed.
    package var failedLogins: [NodeName] = []
    /// Whether lookups were left out, because they took too long.
    package var hasSkippedLookups = false
    /// Whether no host is contacted, so that every entry is assumed and no guard rail is checked.
    package var isOffline = false
    /// Whether it is about a run that has started.
    package internal(set) var isOfStartedRun = false
    /// Whether it has ended on purpose before the run's end.
    private(set) var isPartial = false

    /// Creates a report whose reasons are shortened for `width` columns.
    ///
    /// The `narration` has the steps that a run has entered before the report begins.
    package init(of binding: RunBinding, width: Int, showsExpressions: Bool, narration: Narration = Narration()) {
        self.narration = narration
        self.binding = binding
        self.room = max(160, width - 40)
        self.showsExpressions = showsExpressions
    }

    /// Returns the lines that were added since the last call.
    package mutating func takeLines() -> [Line] {
        defer { self.lines = [] }
        return self.lines
    }

    // MARK: Entries

    /// Adds an entry; its text ends with the notes in parentheses, and the details follow on their own lines.
    private mutating func add(
        _ kind: Entry.Kind,
        at step: StepKey?,
        under conditions: [OpenCondition],
        _ text: String,
        notes: [String] = [],
        details: [String] = []
    ) {
        let notes = notes + (self.hasAssumed && !self.isOffline ? ["assumed"] : [])
        let head = text + (notes.isEmpty ? "" : "  (\(notes.joined(separator: ", ")))")
        let whole = self.presentable(([head] + details).joined(separator: "\n").printableLines)
        let shared = zip(conditions, self.shownConditions).prefix { $0 == $1 }.count
        let headings = (shared..<conditions.count).map { Self.indented("\(conditions[$0].text.printable):", by: $0) }
        let lines = headings + [Self.indented(whole, by: conditions.count)]
        self.shownConditions = conditions
        self.lines += lines.map(Line.job)
        self.entries.append(
            Entry(
                kind: kind,
                step: step,
                text: whole,
                conditions: conditions.map(\.text),
                isAssumed: self.hasAssumed,
                shown: lines.joined(separator: "\n"),
                brief: self.presentable(text)
            )
        )
    }

    /// The real run will have another id.
    package func withoutRunID(_ text: String) -> String {
        self.isOfStartedRun ? text : text.replacing(self.binding.run.text, with: "${{ run.id }}")
    }

    /// Returns a text of the run as the report shows it.
    func presentable(_ text: String) -> String {
        self.withoutRunID(text).maskingCredentialsInCode
    }

    private static func indented(_ text: String, by depth: Int) -> String {
        let indent = String(repeating: "  ", count: depth)
        return indent + text.replacing("\n", with: "\n" + indent)
    }

    /// Names a step with the calls around it, and without generated keys.
    package func name(of key: StepKey) -> String {
        guard let label = self.narration.label(of: key) else {
            return key.text
        }
        if let owner = label.owner {
            return label.state.title ?? "\(label.role.rawValue) of \(owner.displayName)"
        }
        let outer = key.enclosing.compactMap { outer -> String? in
            let call = self.narration.label(of: outer)?.state
            let isEnding = call == nil && outer.turn == nil && ["finally", "on_failure"].contains(outer.stepName)
            return isEnding ? outer.stepName.text : call?.displayName
        }
        return (outer + [label.state.displayName]).joined(separator: " › ")
    }

    private func note(naming key: StepKey) -> String {
        let (name, state) = (self.name(of: key), self.narration.label(of: key)?.state)
        return state.flatMap {
            name == $0.displayName && name != $0.shownTitle && $0.origin != nil ? "line \($0.place.line)" : nil
        }
            ?? "step \(name)"
    }

    /// Names a step by its line if it has neither an id nor a title.
    private func distinctName(of key: StepKey) -> String {
        String(self.note(naming: key).trimmingPrefix("step "))
    }

    /// Replaces each script of several lines that has been shown before.
    private mutating func withoutRepeatedScripts(_ command: Action.Command) -> Action.Command {
        func shown(_ text: String) -> String {
            guard let summary = text.scriptSummary, !self.scripts.insert(text).inserted else {
                return text
            }
            return "<\(summary), as above>"
        }
        switch command {
        case .arguments(let words): return .arguments(words.map(shown))
        case .script(let text, let environment): return .script(text: shown(text), environment: environment)
        case .request: return command
        }
    }

    /// Adds a command or a request, with further lines such as the diff of a file.
    package mutating func add(_ act: Action, _ fate: Fate, under conditions: [OpenCondition], details: [String] = []) {
        self.addRow(of: act, fate, under: conditions, details: details)
        let parts =
            act.setting.file.map { [$0.line(with: act.setting)] }
            ?? [self.withoutRepeatedScripts(act.command).text] + act.setting.details
        let command = "on \(act.setting.toolSite.machine(for: act.target?.text)): \(parts.joined(separator: ", "))"
        var notes = [act.effectClass.rawValue] + act.traffic.phrases + [self.note(naming: act.step)]
        var (verb, details) = ("would run", details)
        switch fate {
        case .assumed(let isChecked): notes += isChecked || self.isOffline ? [] : ["guard rails not checked"]
        case .executed: verb = "ran"
        case .refused(let reason): (verb, details) = ("would refuse", ["  because \(reason)"])
        }
        self.add(.command, at: act.step, under: conditions, "\(verb) \(command)", notes: notes, details: details)
        self.entries[self.entries.count - 1].action = act
        self.entries[self.entries.count - 1].fate = fate
        if case .assumed = fate {
            self.hasAssumed = true
            self.described.insert(act.step)
        }
    }

    /// Records that the last command writes a file that has that content already.
    package mutating func noteNoChange() {
        self.entries[self.entries.count - 1].changesNothing = true
        self.rows[self.rows.count - 1].kind = .passed
    }

    /// Adds the failure of a read that was executed after a change.
    ///
    /// It is an objection unless an earlier change elsewhere `mayAffect` it.
    package mutating func add(failure: String, of act: Action, mayAffect: Bool) {
        let name = self.distinctName(of: act.step) + (act.target.map { " on \($0)" } ?? "")
        self.findings.add(mayAffect ? .mayChange : .falseGuard, at: name, failure.shortened(to: self.room))
        self.rows[self.rows.count - 1].kind = mayAffect ? .assumed : .failed
    }

    /// Records that a read has succeeded now, although an earlier change elsewhere may affect it.
    package mutating func add(passingForNow act: Action) {
        self.findings.add(.passesForNow, at: self.distinctName(of: act.step), "it succeeds now")
    }

    package mutating func add(_ notice: Notice, under conditions: [OpenCondition]) {
        if let step = notice.step, self.state(of: step)?.origin != .implied, self.state(of: step) != nil,
            !self.isInCall(step)
        {
            let text = "notifies \(notice.channels.joined(separator: ", "))"
            self.rows.append(Row(kind: .assumed, step: step, text: text, conditions: conditions))
        }
        let text = "would notify \(notice.channels.joined(separator: ", ")): \(notice.message)"
        self.add(.notification, at: notice.step, under: conditions, text)
        self.described.formUnion(notice.step.map { [$0] } ?? [])
    }

    /// Adds a question for people, which is assumed to be agreed to unless it follows a failure.
    package mutating func add(_ gate: Gate, under conditions: [OpenCondition]) {
        let inputs = gate.inputs.isEmpty ? "" : " with the default inputs"
        let text =
            switch gate.kind {
            case .approval: "would request \(gate.awaited), assuming that it is approved\(inputs)"
            case .manualStep: "would wait for \(gate.awaited), assuming that it is done\(inputs)"
            case .failure: "would wait for \(gate.awaited)"
            }
        var details = gate.message.split(separator: "\n").map { "  | \($0)" }
        if gate.kind == .approval, let shortage = self.binding.shortage(of: gate.needed, from: gate.from) {
            details.append("  warning: a real run cannot pass this step, which \(shortage.text)")
            self.shortages.append("\(self.name(of: gate.step)) \(shortage.text)")
        }
        self.addRow(of: gate, under: conditions)
        self.add(
            gate.kind == .approval ? .approval : .manualStep,
            at: gate.step,
            under: conditions,
            text,
            notes: [self.note(naming: gate.step)],
            details: details
        )
        if gate.kind == .approval {
            let need = "\(gate.needed) from \(gate.from.text)\(conditions.isEmpty ? "" : ", conditional")"
            self.approvals.append("\(self.name(of: gate.step)) (\(need))")
        }
        self.hasAssumed = self.hasAssumed || gate.kind != .failure
        self.described.insert(gate.step)
    }

    /// Adds an assumption, with the answer to its lookup if that was sent, or the present verdict on its guard.
    ///
    /// A guard `isAboutChanges` if it reads what the run would have changed by then.
    package mutating func add(
        _ assumption: Assumption,
        under conditions: [OpenCondition],
        answer: [ProbeReport]? = nil,
        verdict: String? = nil,
        isAboutChanges: Bool = false
    ) {
        self.addRow(of: assumption, under: conditions)
        let step = assumption.step
        let notes = [self.note(naming: step)]
        self.hasAssumed = true
        let found = answer.map { assumption.lookup?.verdict(on: $0).map { [$0] } ?? ProbeFindings($0).lines } ?? []
        func add(_ kind: Entry.Kind, _ text: String, present: String? = nil) {
            let details = (present.map { [$0] } ?? found).map { "  now: \($0.shortened(to: self.room))" }
            self.add(kind, at: step, under: conditions, text, notes: notes, details: details)
            if let now = present ?? found.first, now.hasPrefix("false: ") || now.hasPrefix("unknown: ") {
                // A step with a route for its timeout expects a false condition.
                let isExpected =
                    kind == .wait && self.state(of: step).map { $0.routes.timedOut != $0.routes.failed } == true
                let isGuard = present != nil && conditions.isEmpty && !isExpected
                let reason = String(now.drop { $0 != " " }.dropFirst()).replacing("\n", with: " ").shortened(
                    to: self.room
                )
                self.findings.add(
                    isGuard && !isAboutChanges ? .falseGuard : .falseResult,
                    at: self.distinctName(of: step),
                    reason,
                    isUnknown: now.hasPrefix("unknown: ")
                )
            }
        }
        switch assumption.kind {
        case .ending(.succeeded, _) where self.isInCall(step): break
        case .probe(let order): add(.probe, "would probe \(order.text(in: self.binding.inventory))")
        case .wait(let order, let until, let present):
            add(.wait, "would wait \(order.text(in: self.binding.inventory)), until \(until)", present: present)
        case .verification(let order): add(.probe, "would verify \(order.text(in: self.binding.inventory))")
        case .check(let condition):
            // The sides of a branch are shown anyway, so it needs a line only if it would fail now.
            if case .choose(let action)? = self.state(of: step)?.action, action.form != .ensure,
                verdict ?? "true" == "true"
            {
                return
            }
            // A `require` is checked for each target.
            if !self.described.contains(step) {
                add(.check, "would check: \(condition)", present: verdict)
            }
        case .pause(let length):
            add(.pause, "would pause for \(length?.description ?? "a time that is not known yet")")
            self.pauses = self.pauses + (conditions.isEmpty ? length ?? .zero : .zero)
        case .inputs(let names): add(.note, "would ask for the inputs \(names.joined(separator: ", "))")
        case .ending(let outcome, let reason):
            self.otherOutcomes += self.isInCall(step) || self.otherOutcomes.contains(outcome) ? [] : [outcome]
            let why = reason.isEmpty ? "" : ": \(reason.replacing("\n", with: " ").shortened(to: self.room))"
            add(.note, "\(self.isInCall(step) ? "the call " : "")would end here as \(outcome.rawValue)\(why)")
        case .repetition(let state): add(.note, "would go back to \(state.mention)")
        }
        self.described.insert(step)
    }

    /// Records that a step could not work now; with a `doubt`, it is a note and no objection.
    package mutating func add(
        obstacle: String,
        at step: StepKey,
        on place: String?,
        isConditional: Bool,
        doubt: String?
    ) {
        let isTolerated = self.state(of: step).map { $0.routes.failed == $0.routes.succeeded } == true
        let remark =
            (doubt.map { ", \($0)" } ?? "")
            + (isConditional ? " (the step may not be reached)" : isTolerated ? " (the run goes on)" : "")
        self.findings.add(
            remark.isEmpty ? .cannotStart : .needNotStart,
            at: self.distinctName(of: step),
            on: place.map { NodeName($0) },
            obstacle: obstacle.shortened(to: self.room) + remark
        )
    }

    /// Records the reason that the run would end before its first step.
    package mutating func add(obstacleToRun reason: String) {
        self.findings.add(.runCannotStart, at: "The run cannot start", reason)
    }

    /// Records commands that would be running at the same time.
    package mutating func add(overlapping acts: [Action]) {
        let steps = Set(Set(acts.map(\.step)).map { self.distinctName(of: $0) }).sorted().joined(separator: " and ")
        var seen: Set<NodeName> = []
        let hosts = acts.map { $0.target ?? NodeName("this machine") }.filter { seen.insert($0).inserted }
        self.findings.addOverlap(of: steps, on: hosts)
    }

    package mutating func add(skippedRead act: Action) {
        // The result of these programs says nothing about the hosts.
        if case .arguments(let words) = act.command, words == ["true"] || words == ["false"] {
            return
        }
        self.hasSkippedRead = true
        if case let name = self.distinctName(of: act.step), !self.skippedReads.contains(name) {
            self.skippedReads.append(name)
        }
    }

    package mutating func add(remark: String) {
        self.add(.note, at: nil, under: [], remark)
    }

    /// Records a probe that was sent; only one that runs a command is part of the job.
    package mutating func probed(_ order: ProbeRequest, _ reports: [ProbeReport], under conditions: [OpenCondition]) {
        self.seen = reports
        if case .ssh = order.question {
            self.add(.probe, at: nil, under: conditions, "probed \(order.text(in: self.binding.inventory))")
        }
    }

    // MARK: Progress

    /// Adds a note; the `conditions` are those of a step that ends with it.
    package mutating func add(_ note: RunNote, under conditions: [OpenCondition]) {
        switch note {
        case .entered(_, _, let label?):
            _ = self.narration.enter(label)
            if self.showsExpressions, !label.state.expressionLines.isEmpty {
                let source = label.source.replacing("\n", with: "\n    ")
                self.lines.append(.progress("▶ \(self.name(of: label.key))\n    \(source)".printableLines))
            }
        case .chose(let step, let branch):
            self.narration.choose(branch, at: step)
            self.decided.insert(step)
        case .left(let step, let outcome, let reason): self.leave(step, outcome, reason: reason, under: conditions)
        case .summary(let summary):
            // The sides of a branch are all shown, but only one of them happens.
            let isExact = self.entries.allSatisfy { $0.conditions.isEmpty && $0.action?.target?.isPlaceholder != true }
            for line in isExact ? summary.leftovers.lines : [] {
                self.add(remark: "would leave behind: \(line)")
            }
        default: break
        }
    }

    /// Shows what was observed or decided; success that is only assumed is never shown.
    private mutating func leave(_ step: StepKey, _ outcome: Outcome, reason: String?, under conditions: [OpenCondition])
    {
        let seen = exchange(&self.seen, with: [])
        guard let result = self.narration.leave(step, outcome, reason: reason),
            let state = self.narration.label(of: step)?.state
        else {
            return
        }
        let isOwn = self.showsExpressions || !self.isInCall(step)
        var findings: [String] = []
        let symbol: String
        switch (result.kind, state.action) {
        case (.failed, _): symbol = "✗"
        case (.skipped, _) where isOwn && self.binding.plan.holds(in: state) { $0.action.acting != nil }: symbol = "–"
        case (.decided, .wait): symbol = "◆"
        case (.decided, _) where isOwn && self.decided.contains(step): symbol = "◆"
        case (.succeeded, .choose) where isOwn && self.decided.contains(step): symbol = "✓"
        case (.succeeded, .probe) where isOwn && !self.described.contains(step),
            (.succeeded, .wait) where isOwn && !self.described.contains(step):
            (symbol, findings) = ("✓", ProbeFindings(seen).lines)
        case (.succeeded, .call) where isOwn && !self.described.contains { $0.isIn("\(step)/") }: symbol = "✓"
        default: return
        }
        let why =
            (result.reason ?? result.values).map { " – \($0.replacing("\n", with: " ").shortened(to: self.room))" }
            ?? ""
        let head =
            "\(symbol) \(self.name(of: step).beforeClause) \(result.word)\(why)\(self.hasAssumed ? "  (assumed)" : "")"
        if !self.isInCall(step) || result.kind == .failed && state.action.acting != nil {
            self.addRow(of: result, at: step, state, under: conditions)
        }
        self.lines.append(.progress(([head] + findings).joined(separator: "\n    ").printableLines))
    }

    private mutating func addRow(
        of result: Narration.Result,
        at step: StepKey,
        _ state: PlanState,
        under conditions: [OpenCondition]
    ) {
        if result.kind == .failed, state.routes.failed != state.routes.succeeded, self.firstFailure == nil {
            self.firstFailure = "'\(self.name(of: step))' \(result.word)\(result.reason.map { ": \($0)" } ?? "")"
        }
        // A loop or a call has its heading.
        guard state.action.regions.isEmpty || result.kind == .skipped else {
            return
        }
        let kind: PreviewKind = result.kind == .failed ? .failed : result.kind == .skipped ? .skipped : .passed
        // The steps that follow a `choose` show its result.
        guard result.kind != .decided || state.action.verb != "choose" else {
            return
        }
        let text = result.kind == .decided ? result.word : ""
        self.rows.append(
            Row(kind: kind, step: step, purpose: text.isEmpty ? .result : .answer, text: text, conditions: conditions)
        )
    }

    func isInCall(_ key: StepKey) -> Bool {
        key.enclosing.contains { self.narration.label(of: $0)?.state.action.verb == "call" }
    }

    /// Returns the state of a step that the run has entered.
    package func state(of key: StepKey) -> PlanState? {
        self.narration.label(of: key)?.state
    }

    func role(of key: StepKey) -> RegionRole? {
        self.narration.label(of: key)?.role
    }

    // MARK: Ending

    package mutating func finish(as outcome: RunOutcome, reason: String) {
        let notice = self.entries.last { $0.kind == .notification }?.text ?? ""
        let why = self.presentable(reason.printableLines)
        let isShown = why.isEmpty || notice.firstRange(of: why) != nil
        let others = self.otherOutcomes.filter { $0 != outcome }.map(\.rawValue).joined(separator: " or ")
        self.outcome = outcome
        if !outcome.isEarly, let objection = self.findings.objection {
            self.ending = "\(objection); no outcome is predicted"
            return
        }
        self.ending =
            "\(self.hasAssumed ? "if the assumptions hold, " : "")the run would end as \(outcome.rawValue)"
            + (others.isEmpty ? "" : " (or, as shown above, as \(others))") + (isShown ? "" : ": \(why)")
    }

    /// Ends the report of a part of a run.
    mutating func end(early ending: String) {
        (self.ending, self.isPartial) = (ending, true)
    }

    /// Ends a dry run that cannot continue.
    package mutating func stop(at step: StepKey?, because reason: String) {
        self.ending =
            "stopped\(step.map { " at '\(self.name(of: $0))'" } ?? ""): \(reason.maskingCredentials)".printableLines
    }
}
