// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunPlan
package import RunVocabulary

/// The names under which people see one visit of a step.
package struct StepLabel: Hashable, Sendable {
    /// One round of a loop.
    package struct Iteration: Hashable, Sendable {
        /// The name of its element, or `nil` if that has none or a dry run does not know it.
        package let element: String?
        let number: Int
        package let total: Int

        /// As in `zk2 (2 of 3)`.
        var text: String {
            "\(self.element ?? "item") (\(self.number) of \(self.total))"
        }
    }

    package let key: StepKey
    /// The iterations around it, outermost first.
    package let iterations: [Iteration]
    private let planned: PlannedStep
    private let pinned: SharedBinding

    init(_ planned: PlannedStep, key: StepKey, in context: RunContext) {
        self.init(planned, key: key, iterations: context.iterations(around: key), in: context.pinned)
    }

    init(_ planned: PlannedStep, key: StepKey, iterations: [Iteration], in pinned: SharedBinding) {
        (self.planned, self.key, self.iterations, self.pinned) = (planned, key, iterations, pinned)
    }

    /// The step's place in the plan.
    package var id: StateID {
        self.planned.id
    }

    /// The ``iterations`` as one text, or `nil` outside loops.
    package var iteration: String? {
        self.iterations.text
    }

    package var state: PlanState {
        self.planned.state
    }

    /// The step's title, which for an undo or a cleanup defaults to that of its step.
    package var title: String? {
        let (plan, region) = (self.pinned.binding.plan, self.planned.id.region)
        guard plan[region].role == .undo || plan[region].role == .cleanup else {
            return self.state.shownTitle
        }
        let owner = plan.owner(of: region)
        return (self.state.title ?? owner?.title).map { "\(plan[region].role == .undo ? "Undo" : "Cleanup"): \($0)" }
    }

    package var binding: RunBinding {
        self.pinned.binding
    }

    /// The kind of list that the step is in.
    package var role: RegionRole {
        self.pinned.binding.plan[self.planned.id.region].role
    }

    /// The step that it reverses, if it is an undo or a cleanup.
    package var owner: PlanState? {
        [.undo, .cleanup].contains(self.role) ? self.pinned.binding.plan.owner(of: self.planned.id.region) : nil
    }

    /// The title, or else other words for the step.
    package var words: String {
        self.title ?? self.owner.map { "\(self.role == .undo ? "Undo" : "Cleanup"): \($0.words)" } ?? self.state.words
    }

    /// The ``words`` with the iteration, for operators.
    package var caption: String {
        self.words + (self.iteration.map { " · \($0)" } ?? "")
    }

    /// The title or else the id, with the iteration, for authors, whose tests and properties name steps by id.
    package var name: String {
        guard let iteration = self.iteration else {
            return self.title ?? self.key.text
        }
        let path = StepKey(self.key.parts.filter { $0.turn == nil }).text
        return "\(self.title ?? path) · \(iteration)"
    }

    /// Whether the outcome is a timeout that the step expects, and so is not a failure.
    package func isExpectedTimeout(_ outcome: Outcome) -> Bool {
        self.state.isExpectedTimeout(outcome)
    }

    /// A warning for each need of its run's gates that too few approvers can meet.
    package var approverWarnings: [String] {
        (self.pinned.binding.approverShortages ?? []).map {
            "warning: a step \($0.text); that step is refused if the run reaches it"
        }
    }

    /// The step's key and expressions, one on each line.
    package var source: String {
        (["step: \(self.key)"] + self.state.expressionLines).joined(separator: "\n")
    }

    /// Returns the ``source``, with a further line for the values that have decided its condition.
    package func source(with values: String?) -> String {
        self.source + (values.map { "\nvalues: \($0)" } ?? "")
    }
}

extension [StepLabel.Iteration] {
    fileprivate var text: String? {
        self.isEmpty ? nil : self.map(\.text).joined(separator: ", ")
    }
}

extension Plan {
    /// Returns the step whose undo or cleanup a region is.
    package func owner(of region: RegionID) -> PlanState? {
        self.regions.lazy.flatMap(\.states).first { $0.undo == region || $0.cleanup == region }
    }
}

extension StepKey {
    /// Whether this is a visit of the same step as `other`, or a step inside such a visit.
    package func isWithin(anyVisitOf other: StepKey) -> Bool {
        self.isWithin(other.firstVisit)
    }
}

extension RunBinding {
    /// Names steps for people, given their places in a retry.
    package func names(ofPlaces places: [String]) -> [String] {
        let context = RunContext(binding: self)
        return places.map { context.leftoverName(of: StepKey($0)) }
    }
}

extension RunMachine {
    /// Names a step for people, given its key or its place in a retry.
    package func name(ofPlace place: String) -> String {
        self.knowledge.leftoverName(of: StepKey(place))
    }
}

extension PlanState {
    /// The title, or for a condition with neither title nor id its expression.
    package var shownTitle: String? {
        if self.title == nil, let title = self.step.entryGateTitle {
            return title
        }
        guard self.title == nil, self.origin == .unnamed, let check = self.check else {
            return self.title
        }
        let text = check.condition.quotation ?? "the condition in line \(self.place.line)"
        return "\(check.form == .ensure ? "Ensure" : "If") \(text)"
    }

    /// The title, or else the id, or else a description of the verb; never a generated key.
    package var displayName: String {
        self.shownTitle ?? (self.origin == nil ? self.step.text : self.action.caption)
    }

    /// The ``displayName``, with an id as separate words.
    package var words: String {
        self.shownTitle
            ?? (self.origin == nil ? self.step.text.spaced : self.action.programCaption ?? self.action.caption)
    }

    /// The ``displayName`` inside a sentence.
    package var mention: String {
        self.shownTitle != nil || self.origin == nil
            ? "'\(self.displayName)'" : "'\(self.displayName)' (line \(self.place.line))"
    }

    /// The verb and the condition of an `if` or an `ensure`.
    package var check: (form: ChooseAction.Form, condition: Expression)? {
        guard case .choose(let action) = self.action, let form = action.form, let branch = action.branches.first else {
            return nil
        }
        return (form, branch.when)
    }

    /// Its conditions and lists with their keys, as in `until: result.serving`.
    package var expressionLines: [String] {
        self.expressionLines(withBranches: true)
    }

    /// Returns ``expressionLines``, with or without the branches of a `choose`.
    package func expressionLines(withBranches: Bool) -> [String] {
        var entries: [(key: String, expression: Expression?)] = [("when", self.when)]
        switch self.action {
        case .choose(let action) where withBranches || action.form != nil:
            entries += action.branches.map { (action.form?.rawValue ?? "branch", $0.when) }
        case .wait(let action): entries.append(("until", action.until))
        case .forEach(let loop): entries.append(("in", loop.elements))
        default: break
        }
        entries += [("require", self.require), ("expect", self.action.acting?.verify?.expect)]
        return entries.compactMap { key, expression in
            expression.map { "\(key): \($0.text.split(whereSeparator: \.isWhitespace).joined(separator: " "))" }
        }
    }
}

extension PlanAction {
    /// A command's program and subcommand, as in `Run webctl drain`; its other arguments may be credentials.
    fileprivate var programCaption: String? {
        guard case .run(let action) = self, action.file == nil else {
            return nil
        }
        var words = action.scriptFile.map { [$0.path] + $0.arguments.map(\.text) } ?? []
        if case .command(let templates) = action.command {
            words = templates.map(\.text)
        }
        guard let program = words.first?.split(separator: "/").last,
            program.allSatisfy({ $0.isLetter || $0.isNumber || "._-".contains($0) })
        else {
            return nil
        }
        let subcommand = words.dropFirst().prefix(1).filter { word in
            word.first?.isLowercase == true && word.allSatisfy { $0.isLowercase || $0 == "-" }
        }
        return (["Run", String(program)] + subcommand).joined(separator: " ")
    }

    /// The name of a step that has neither a title nor an id.
    fileprivate var caption: String {
        switch self {
        case .run(let action):
            if case .service(let name, let verb) = action.command {
                "\(verb.rawValue.capitalizingFirstLetter) \(name == Service.ownName ? "the service" : name)"
            } else {
                action.file == nil ? "Run a command" : "Change a file"
            }
        case .request: "Send a request"
        case .approve: "Ask for approval"
        case .confirm: "Manual step"
        case .forEach(let loop): "For each \(loop.name)"
        case .parallel: "In parallel"
        case .call(let call): "Call \(call.runbook)"
        case .set: "Set variables"
        case .probe, .wait, .notify, .choose, .pause, .finish: self.verb.capitalizingFirstLetter
        }
    }
}

extension RunContext {
    /// Records the name of an iteration that begins.
    mutating func name(iteration index: Int, of loop: StepKey, among elements: [CELValue]) {
        if !self.isTerse {
            self.iterationNames["\(loop)[\(index)]"] = StepLabel.Iteration(
                element: elements[index].uncertainty != nil && self.isUndecided(elements[index])
                    ? nil : elements[index].ownName,
                number: index + 1,
                total: elements.count
            )
        }
    }

    /// Names the iterations around a step, outermost first, or returns `nil` outside loops.
    func iteration(of key: StepKey) -> String? {
        self.iterations(around: key).text
    }

    fileprivate func iterations(around key: StepKey) -> [StepLabel.Iteration] {
        guard !self.iterationNames.isEmpty else {
            return []
        }
        let parts = key.parts
        // The key of an undo or a cleanup is that of its step after a prefix.
        let start = parts.prefix { $0.text == "undo" || $0.text == "cleanup" }.count
        return parts.indices.filter { parts[$0].turn != nil }.compactMap { end in
            (0...start).lazy.compactMap { self.iterationNames[StepKey(parts[$0...end]).text] }.first
        }
    }

    /// Names a step in a reason, as in `'Drain the server' for web2 (2 of 3)`.
    func name(of key: StepKey) -> String {
        guard !self.isTerse else {
            return "'\(key)'"
        }
        return "'\(self.words(for: key))'" + (self.iteration(of: key).map { " for \($0)" } ?? "")
    }

    /// Returns a step's title or other words for it.
    func words(for key: StepKey) -> String {
        let (name, path) = (key.stepName, "/" + key.path)
        let steps = self.plan.allStepPaths.filter { path.hasSuffix("/" + $0.path) }
        return steps.max { $0.path.count < $1.path.count }.map { self.plan[$0.id].words }
            ?? self.title(of: key) ?? name.text.spaced
    }

    /// Replaces each quoted place in a retry's text with the step's words, unless `command` has the same text.
    func namingSteps(in text: String, besides command: String = "") -> String {
        let paths = Set(self.plan.allStepPaths.map(\.path))
        var parts = text.split(separator: "'", omittingEmptySubsequences: false).map(String.init)
        for index in parts.indices.dropFirst().dropLast() {
            let place = parts[index]
            guard !place.hasPrefix("/"), paths.contains(place.stepPath), !command.contains("'\(place)'") else {
                continue
            }
            let elements = StepKey(place).parts.compactMap(\.turn).filter {
                !parts[index + 1].hasPrefix(" on \($0)") && !parts[index - 1].hasSuffix(" on \($0) (step ")
            }
            parts[index] = self.words(for: StepKey(place.stepPath))
            parts[index + 1] = (elements.isEmpty ? "" : " for \(elements.joined(separator: ", "))") + parts[index + 1]
        }
        return parts.joined(separator: "'")
    }

    /// Returns a step's title, unless a called runbook has a different step of the same name.
    func title(of key: StepKey) -> String? {
        let name = key.stepName
        let regions = self.plan.regions.lazy.filter { $0.role != .undo && $0.role != .cleanup }
        let titles = Set(regions.flatMap(\.states).filter { $0.step == name }.map(\.title))
        return titles.count == 1 ? titles.first ?? nil : nil
    }

    /// Returns the reason of a loop whose iteration has failed at a step.
    func reason(ofIteration index: Int, of loop: StepKey, failedAt key: StepKey, because reason: String) -> String {
        guard let iteration = self.iterationNames["\(loop)[\(index)]"]?.text else {
            return "\(key): \(reason)"
        }
        return "\(iteration), step '\(self.words(for: key))': \(reason.withoutTarget(of: iteration))"
    }
}

extension String {
    /// Returns a command's reason without the target at its start, if an iteration's name already has that target.
    func withoutTarget(of iteration: String) -> String {
        let target = "\(iteration.prefix { $0 != " " }): "
        return self.hasPrefix(target) ? String(self.dropFirst(target.count)) : self
    }
}
