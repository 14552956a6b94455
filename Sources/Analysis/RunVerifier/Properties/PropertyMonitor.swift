// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import RunbookCompiler

/// The history of a path that the properties need.
struct PropertyMonitor: Hashable, Sendable {
    private struct Doubt: Hashable, Sendable {
        var step: StepName
        var summary: String
        var target: NodeName?
        /// The script of a script command.
        ///
        /// All scripts have the same summary, so they are compared by text and variables.
        var script: Action.Command?
        var scriptArguments: [String]
        /// Its enclosing steps that appear in a mutual exclusion property, because the command may still be running.
        var together: [StepName]

        init(_ act: Action, _ rules: PropertyRules) {
            (self.step, self.summary, self.target) = (rules.places.step(act.step), act.summary, act.target)
            self.together = rules.places.steps(act.step).filter(rules.isNamedTogether)
            self.script = if case .script = act.command { act.command } else { nil }
            self.scriptArguments = act.setting.scriptFile?.arguments ?? []
        }

        func isAbout(_ act: Action, _ rules: PropertyRules) -> Bool {
            if let script = self.script,
                script != act.command || self.scriptArguments != act.setting.scriptFile?.arguments ?? [],
                rules.places.step(act.step) != self.step
            {
                return false
            }
            return act.summary == self.summary && act.target == self.target
        }
    }

    private struct Success: Hashable, Sendable {
        var step: StepName
        var iteration: String
    }

    /// The steps that have succeeded, as bits assigned by ``PropertyRules``.
    private var succeeded: UInt64 = 0
    /// The successes that count only within the current iteration of a loop.
    private var successes: [Success] = []
    private var channels: UInt64 = 0
    private var periods = PeriodRules.State()
    private var reporting = ReportingRule()
    private var approval = ApprovalRule()
    private var isCancelled = false
    /// The commands in doubt whose targets have not been probed since.
    private var doubts: [Doubt] = []
    /// The steps that left a doubt and whose remedy has not run yet.
    private var remediesDue: [StepName] = []
    /// The running steps that appear in a mutual exclusion property, once for each action.
    private var inProgress: [StepName] = []

    /// Adds the history to a fingerprint, without the parts that no remaining property check needs.
    func mix(into fingerprint: inout StateFingerprint, _ live: PlanRelevance.Live, _ rules: PropertyRules) {
        fingerprint.mix(self.succeeded & rules.bitsThatMatter(live))
        fingerprint.mix(self.channels)
        for index in self.periods where live.canAct {
            fingerprint.mix(UInt64(index))
        }
        let isGranted = !self.approval.grants.isEmpty && (rules.judgesStarts || rules.canEndangerData(live))
        let flags: UInt64 = (self.reporting.isNotified ? 1 : 0) | (isGranted ? 2 : 0) | (self.isCancelled ? 4 : 0)
        fingerprint.mix(flags | (isGranted && self.approval.isRefused ? 8 : 0))
        for grant in self.approval.grants where isGranted && !grant.isEmpty {
            fingerprint.mix(grant)
        }
        for success in self.successes {
            fingerprint.mix(success.step.text)
            fingerprint.mix(success.iteration)
        }
        guard live.canAct else {
            return
        }
        for doubt in self.doubts where rules.canRepeat(doubt.step, live) || !doubt.together.isEmpty {
            fingerprint.mix(doubt.step.text)
            fingerprint.mix(doubt.summary)
            fingerprint.mix(doubt.target?.text ?? "")
            if case .script(_, let variables)? = doubt.script {
                for value in variables.map(\.value) + doubt.scriptArguments {
                    fingerprint.mix(value)
                }
            }
        }
        for step in self.remediesDue + self.inProgress {
            fingerprint.mix(step.text)
        }
    }

    // MARK: Events

    mutating func take(_ event: RunEvent, _ rules: PropertyRules) {
        switch event {
        case .cancelRequested: self.isCancelled = true
        case .probed(_, let reports, _), .observed(_, let reports, _):
            // After probing the target, the run no longer acts blindly.
            self.doubts.removeAll { doubt in
                reports.contains { $0.target == doubt.target && $0.facts.count > 1 }
            }
        case .settled(let key, let settlement, _):
            self.doubts.removeAll { $0.step == rules.places.step(key) && $0.target == settlement.target }
        case .started, .refused, .resumed, .began, .ended, .voted, .notified, .clockReached, .undoRequested,
            .pauseRequested, .continued, .triggerCleared, .forecasted, .abandoned:
            break
        }
    }

    /// Withdraws an action that was decided but never sent, because the run dropped it or the engine crashed.
    mutating func withdraw(_ act: Action, _ rules: PropertyRules) {
        guard !self.inProgress.isEmpty else {
            return
        }
        for step in rules.places.steps(act.step) {
            if let index = self.inProgress.firstIndex(of: step) {
                self.inProgress.remove(at: index)
            }
        }
    }

    /// Records the end of a command.
    ///
    /// If the run no longer waits for it, an operator has already resolved it, so it creates no new doubt.
    mutating func end(_ act: Action, _ report: CommandReport, isWaitedFor: Bool, _ rules: PropertyRules) {
        self.withdraw(act, rules)
        guard case .inDoubt = report.ending, act.effectClass.isMutating else {
            // The restarted engine has queried the target, whose receipt gives the outcome.
            self.doubts.removeAll { $0.isAbout(act, rules) }
            return
        }
        guard isWaitedFor else {
            return
        }
        if act.repeating != .safe {
            self.doubts.append(Doubt(act, rules))
        }
        for property in rules.plan.properties {
            if case .afterInDoubt(let step, _) = property, rules.places.steps(act.step).contains(step),
                !self.remediesDue.contains(step)
            {
                self.remediesDue.append(step)
            }
        }
    }

    mutating func notify(_ notice: Notice, _ rules: PropertyRules) {
        self.notify(channels: notice.channels, rules)
    }

    private mutating func notify(channels: [String], _ rules: PropertyRules) {
        for channel in channels {
            self.reporting.notify()
            self.channels |= rules.bit(ofChannel: channel) ?? 0
        }
    }

    mutating func take(_ note: RunNote, _ rules: PropertyRules) -> [Finding] {
        switch note {
        case .entered(let key, _, _):
            if self.reporting.isNotified, let role = rules.role(of: rules.places.step(key)), !rules.places.isFinal(key)
            {
                self.reporting.enter(role.work)
            }
            return self.judge(key, maySkip: false, rules)
        case .left(let key, let outcome, _):
            let findings = outcome == .skipped ? [] : self.judge(key, maySkip: true, rules)
            self.leave(key, outcome, rules)
            return findings
        case .cleanupStopped(_, _, let channels):
            self.notify(channels: channels, rules)
            return []
        case .targetEnded, .retrying, .waiting, .warning, .halted, .chose, .voteCounted, .inDoubt, .stopping, .ignored,
            .slow, .tookDown, .returned, .summary, .paused, .unpaused, .reused:
            return []
        }
    }

    /// Checks the ordering properties of a step without an action.
    private func judge(_ key: StepKey, maySkip: Bool, _ rules: PropertyRules) -> [Finding] {
        guard !rules.orders.isEmpty, !key.isUndo else {
            return []
        }
        let step = rules.places.step(key)
        return rules.orders.filter { $0.then == step && $0.maySkip == maySkip }.compactMap { order in
            guard !self.hasSucceeded(order.first, before: step, at: key, rules) else {
                return nil
            }
            return Finding(property: order.property, text: "'\(order.first)' had not succeeded")
        }
    }

    private func hasSucceeded(_ first: StepName, before then: StepName, at key: StepKey, _ rules: PropertyRules) -> Bool
    {
        guard let order = rules.loops.first(where: { $0.first == first && $0.then == then }) else {
            return self.succeeded & (rules.bit(of: first) ?? 0) != 0
        }
        return self.successes.contains(Success(step: first, iteration: key.iteration(of: order.loop)))
    }

    mutating func discardIterations(thatAreOverIn machine: RunMachine) {
        if !self.successes.isEmpty {
            let steps = machine.runningSteps
            self.successes.removeAll { success in !steps.contains { $0.isIn(success.iteration) } }
        }
    }

    private mutating func leave(_ key: StepKey, _ outcome: Outcome, _ rules: PropertyRules) {
        let step = rules.places.step(key)
        self.approval.leave(loop: key.text, in: key.iterationList)
        guard !key.isUndo, let role = rules.role(of: step) else {
            return
        }
        if self.reporting.isNotified, !rules.places.isFinal(key) {
            self.reporting.leave(role.work, as: outcome)
        }
        if role.isGate {
            self.approval.closeGate(as: outcome, in: key.iterationList)
        }
        // A lost notification counts as sent, because no runbook can do more.
        guard outcome == .succeeded || outcome == .failed && role.isNotice else {
            return
        }
        self.succeeded |= role.bit
        rules.periods.succeed(step, in: &self.periods)
        for order in rules.loops where order.first == step {
            self.successes.append(Success(step: order.first, iteration: key.iteration(of: order.loop)))
        }
        self.remediesDue.removeAll(where: role.remedied.contains)
    }

    // MARK: Property checks

    /// Checks all invariants that must hold when an action is decided, using the run's own knowledge.
    mutating func decide(_ act: Action, _ machine: RunMachine, _ guesses: Guesses, _ rules: PropertyRules) -> [Finding]
    {
        var findings: [Finding] = []
        let steps = rules.places.steps(act.step)
        for never in rules.nevers where steps.contains(never.step) && !never.isAboutTruth {
            switch machine.evidence(for: never.condition, guesses: guesses) {
            case .holds: break
            case .fails:
                findings.append(Finding(property: never.property, text: "the run knew that the condition was false"))
            case .unknown(let reason):
                findings.append(
                    Finding(property: never.property, text: "the condition was unknown to the run: \(reason)")
                )
            }
        }
        for (index, property) in rules.plan.properties.enumerated() {
            switch property {
            case .before(let first, let then) where steps.contains(then):
                if !self.hasSucceeded(first, before: then, at: act.step, rules) {
                    findings.append(Finding(property: .own(index), text: "'\(first)' had not succeeded"))
                }
            case .afterInDoubt(let step, let remedy) where self.remediesDue.contains(step):
                if !steps.contains(remedy) {
                    let text = "'\(step)' was in doubt, and '\(remedy)' had not succeeded since"
                    findings.append(Finding(property: .own(index), text: text))
                }
            case .neverTogether(let pair):
                let mine = pair.filter { steps.contains($0) }
                let others = pair.filter { step in
                    self.inProgress.contains(step) || self.doubts.contains { $0.together.contains(step) }
                }
                let isClash =
                    pair.first == pair.last
                    ? !mine.isEmpty && !others.isEmpty : mine.contains { own in others.contains { $0 != own } }
                if isClash, let other = others.first {
                    let how = self.inProgress.contains(other) ? "in progress" : "in doubt, and possibly still running"
                    findings.append(Finding(property: .own(index), text: "'\(other)' was \(how)"))
                }
            case .neverStep, .neverInTruth, .before, .atMost, .everyPathNotifies, .everyPathEndsWithin,
                .everyPathPasses, .afterInDoubt, .possible, .exclusive, .everyChange:
                break
            }
        }
        if act.effectClass.isMutating {
            findings += rules.periods.change(by: steps, in: &self.periods)
        }
        findings += self.approvalFindings(act, rules)
        if self.doubts.contains(where: { $0.isAbout(act, rules) }) {
            let text = "an earlier '\(act.summary)' was in doubt, and its result had not been checked"
            findings.append(Finding(property: .nothingIsRepeatedBlindly, text: text))
        }
        findings += rules.quorumFindings(act, machine)
        self.inProgress.append(contentsOf: steps.filter { rules.isNamedTogether($0) })
        return findings
    }

    /// Whether an approver has granted a gate, and none has refused one since.
    var isApproved: Bool { !self.approval.grants.isEmpty && !self.approval.isRefused }

    private func approvalFindings(_ act: Action, _ rules: PropertyRules) -> [Finding] {
        let owner = rules.places.owner(ofCleanup: act.step)
        let (key, isReversal) = (owner ?? act.step, owner != nil || act.step.isUndo)
        guard let violation = self.approval.violation(by: act.effectClass, at: key.withoutUndo, isReversal: isReversal),
            rules.unapproved.isDisjoint(with: rules.places.steps(key))
        else {
            return []
        }
        let command = "'\(act.summary)' (\(act.effectClass.rawValue))"
        let text =
            switch violation {
            case .neverGranted: "no approver had approved anything before \(command)"
            case .grantedForAnotherIteration: "no approver had approved this iteration before \(command)"
            case .lastRequestRefused: "the last approval request before \(command) was not granted"
            }
        return [Finding(property: .dataLossIsApproved, text: text)]
    }

    func finish(_ outcome: RunOutcome, _ rules: PropertyRules) -> [Finding] {
        var findings: [Finding] = []
        for (index, property) in rules.plan.properties.enumerated() {
            switch property {
            case .everyPathNotifies(let channel, let unless) where outcome != unless && !self.isCancelled:
                if self.channels & (rules.bit(ofChannel: channel) ?? 0) == 0 {
                    let text = "the run ended as \(outcome.rawValue) without notifying '\(channel)'"
                    findings.append(Finding(property: .own(index), text: text))
                }
            case .everyPathPasses(let step, let unless) where outcome != unless && !self.isCancelled:
                if self.succeeded & (rules.bit(of: step) ?? 0) == 0 {
                    let text = "the run ended as \(outcome.rawValue), and '\(step)' had not succeeded"
                    findings.append(Finding(property: .own(index), text: text))
                }
            case .neverStep, .neverInTruth, .before, .atMost, .everyPathNotifies, .everyPathEndsWithin,
                .everyPathPasses, .afterInDoubt, .possible, .neverTogether, .exclusive, .everyChange:
                break
            }
        }
        if self.reporting.isViolated(byEnding: outcome), !self.isCancelled {
            let text = "the run ended as \(outcome.rawValue) without a notification"
            findings.append(Finding(property: .operatorIsNotified, text: text))
        }
        return findings
    }
}

extension PropertyRules {
    func isNamedTogether(_ step: StepName) -> Bool {
        self.plan.properties.contains { if case .neverTogether(let pair) = $0 { pair.contains(step) } else { false } }
    }

    /// Checks that the run's knowledge allows it to take this voter down.
    fileprivate func quorumFindings(_ act: Action, _ machine: RunMachine) -> [Finding] {
        let inventory = machine.binding.inventory
        guard let target = act.target, let node = inventory[target],
            [.stops, .restarts, .wipes].contains(act.effectOnNode(in: inventory))
        else {
            return []
        }
        return inventory.quorums(of: node).flatMap {
            self.quorumFindings(act, on: target, among: inventory.voters(of: $0), machine)
        }
    }

    private func quorumFindings(
        _ act: Action,
        on target: NodeName,
        among voters: [Node],
        _ machine: RunMachine
    )
        -> [Finding]
    {
        let known = voters.map { voter in machine.freshFacts(of: voter.name)?["serving"] }
        let serving = zip(voters, known).filter { $0.1 == .bool(true) }.map(\.0.name)
        let unknown = zip(voters, known).filter { $0.1 == nil }.map(\.0.name)
        let needed = Inventory.quorum(voters: voters.count)
        let left = serving.count { $0 != target }
        guard serving.count + unknown.count >= needed, left < needed else {
            return []
        }
        let seen =
            unknown.isEmpty
            ? "\(serving.count) were serving"
            : "the state of \(unknown.map(\.text).joined(separator: ", ")) was unknown"
        let text =
            "\(act.summary) on \(target) leaves \(left) voters known to be serving, but the quorum is "
            + "\(needed) (\(seen))\(unknown.isEmpty ? "" : "; check the other voters with 'require'")"
        return [Finding(property: .quorumIsNotBrokenByUs, text: text)]
    }
}
