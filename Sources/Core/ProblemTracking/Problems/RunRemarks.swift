// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
package import RunCore
package import RunPlan
package import RunVocabulary

/// The parts of a run that decide whether its end leaves work for an operator, gathered from its effects.
package struct RunRemarks: Hashable, Sendable {
    /// Whether the run has sent a command or request that changes something.
    package var hasActed = false
    /// Whether a rule has refused its start or a command, or it was abandoned, and it has ended early without sending any change.
    package var wasBlocked = false
    /// Whether it has ended without a change, because its approval does not cover the nodes that it would now affect.
    package var needsNewApproval = false
    /// The text of a warning or critical notice after which the run did no more work.
    package var lastPage: String?
    /// The reason that a step in `finally` failed.
    package var stoppedCleanup: String?
    /// The reason that the engine could not drive the run to its end.
    package var interruption: String?
    /// The nodes that the run has left stopped, and the steps that it has not reversed.
    package var leftBehind: String?
    /// The run that this one retries.
    private(set) var retried: RunID?
    /// The title of its runbook.
    private(set) var title: String?
    /// The requester, the parameters and the overrides, for the messages that report its result.
    package private(set) var request: String?
    /// Whether it has asked a person.
    package var hasAsked = false
    /// Whether the operator who started it was following it when it ended.
    package var wasSeen = false
    /// Whether it is one command from `selfheal exec`, which has no later steps to leave undone.
    package var isAdHoc = false
    /// Whether a `notify` step has sent a warning or a critical notice.
    private var hasPaged = false
    /// Whether an engine has ended it, because today's rules cannot continue it.
    private var wasAbandoned = false
    /// Whether only the cleanup remains.
    private var isFinishing = false
    /// Whether its `finish` has the outcome `succeeded`.
    private(set) var isSucceeding = false
    /// Whether its latest question is for a role or a person that its earlier ones were not for.
    package private(set) var asksOthers = false
    /// The approvers of each of its questions.
    private var approvers: [StepKey: [Approver]] = [:]
    /// Whether one of its questions has closed.
    package private(set) var hasClosedGate = false
    /// Whether a `notify` step has delivered a notice since the last step that did any work.
    package private(set) var hasNotified = false
    /// The denial of its latest question, with the approver.
    private(set) var denial: String?
    /// The latest approval of a request whose runbook is not critical, and whether its time has run out.
    private var routineApproval: StepKey?
    private var hasApprovalExpired = false
    /// Whether its `finish` has a severity of its own.
    private(set) var hasDeclaredSeverity = false
    /// The channels of its latest approval, and the people who have granted that.
    package private(set) var approvalChannels: [String] = []
    package private(set) var grantedBy: [PersonName] = []
    /// The channels of its questions and of its `notify` steps.
    package private(set) var toldChannels: Set<String> = []
    /// The nodes that it has out of service.
    private(set) var nodesOut: Set<NodeName> = []
    /// The targets of its changes.
    private(set) var changedNodes: Set<NodeName> = []
    /// The nodes that it has sent a command to start or restart.
    private(set) var restartedNodes: Set<NodeName> = []
    /// The nodes that it has sent a command to return from a drain.
    private(set) var undrained: Set<NodeName> = []
    /// The targets on which a command has failed.
    private var failedTargets: Set<NodeName> = []
    /// The targets on which an undo has failed; `nil` stands for a local command or a request.
    private(set) var failedUndos: Set<NodeName?> = []
    /// Whether a command or a wait has failed since its first change.
    private var hasFailed = false
    /// The changes without a result, and whether all others were refused or could not be sent.
    private var openChanges: Set<EffectID> = []
    private var wereAllUnsent: Bool?
    /// Whether it has sent an undo.
    private var hasUndone = false
    /// Whether it has failed and undone every change; its report says so before its summary does.
    private(set) var isFullyUndone = false
    /// The reason of its ending, with the first error.
    private(set) var reason: String?
    private var errors = RunErrors()
    /// The result on each node.
    private(set) var summary: EndingSummary?

    private static let textLimit = 2_000

    package init() {}

    package init(of binding: RunBinding) {
        (self.retried, self.title) = (binding.retry?.run, binding.plan.title)
        self.request = RequestSummary(of: binding).briefForResult
    }

    /// Gathers the remarks of a stored run.
    package init(of journal: RunJournal) {
        self.init(of: journal.binding)
        var wasRefused = false
        for entry in journal.entries {
            switch entry.event {
            case .refused: wasRefused = journal.binding.refusalToStart == nil
            case .ended(_, let report, _): wasRefused = wasRefused || report.isRefusedByGuardRail
            case .abandoned: wasRefused = true
            default: break
            }
            self.add(entry.event, causing: entry.effects)
        }
        self.wasBlocked = wasRefused && journal.state.outcome?.isEarly == true && journal.changes.isEmpty
    }

    private var statuses: Set<EndingSummary.Status> { Set(self.summary?.results.map(\.status) ?? []) }

    package var hasLeftDrain: Bool { self.summary?.leftovers.drained.isEmpty == false }

    /// The nodes on which it has failed, without those whose work was only cut short.
    var failedNodes: [NodeName] {
        (self.summary?.results ?? []).filter {
            $0.status == .failed || $0.status == .halfDone && $0.node.map(self.failedTargets.contains) == true
        }.compactMap(\.node)
    }

    package mutating func add(_ event: RunEvent, causing effects: [RunEffect] = []) {
        if case .notified(let notice, let deliveries, _) = event, !notice.isApprovalRequest {
            self.hasNotified = deliveries.contains { $0.failure == nil && $0.warning == nil }
        }
        if case .abandoned = event {
            self.wasAbandoned = true
        }
        if case .ended(let effect, let report, _) = event, self.openChanges.remove(effect) != nil {
            self.wereAllUnsent = self.wereAllUnsent != false && report.wasNeverSent
        }
        for effect in effects {
            self.add(effect)
        }
    }

    package mutating func add(_ effect: RunEffect) {
        if case .notify(let notice) = effect, !notice.reportsEnding {
            self.toldChannels.formUnion(notice.channels)
        }
        switch effect {
        case .act(let action):
            self.hasActed = self.hasActed || action.effectClass.isMutating
            self.openChanges.formUnion(action.effectClass.isMutating ? [action.effect] : [])
            self.hasUndone = self.hasUndone || action.step.isUndo
            self.undrained.formUnion(action.traffic.returned)
            if action.effectClass.isMutating, let target = action.target {
                self.changedNodes.insert(target)
                self.restartedNodes.formUnion([.starts, .restarts].contains(action.effectClass) ? [target] : [])
            }
        case .notify(let notice) where notice.severity != .info:
            (self.lastPage, self.isFullyUndone) = (notice.message, notice.isFullyUndone)
            self.hasPaged = self.hasPaged || !notice.reportsEnding
        case .openGate(let gate):
            self.toldChannels.formUnion(gate.channels)
            (self.hasAsked, self.denial, self.hasApprovalExpired) = (true, nil, false)
            self.approvalChannels = gate.kind == .approval ? gate.channels : self.approvalChannels
            let earlier = self.approvers.filter { $0.key != gate.step }.values.joined()
            self.asksOthers = !earlier.isEmpty && !gate.from.allSatisfy(earlier.contains)
            self.approvers = self.approvers.filter { $0.value != gate.from }.merging([gate.step: gate.from]) { $1 }
        case .closeGate: self.hasClosedGate = true
        case .finish(let outcome, let reason):
            let text = String(reason.prefix(Self.textLimit))
            self.reason = text.isEmpty ? nil : self.isFailure(outcome) ? self.addingErrors(to: text) : text
        case .note(let note): self.add(note)
        case .notify, .observe, .probe, .inquire, .stop: break
        }
    }

    private mutating func add(_ note: RunNote) {
        let isExpected = self.errors.isExpectedTimeout(note)
        self.errors.add(note, afterChange: self.hasActed)
        self.followApproval(note)
        switch note {
        case .summary(let summary):
            self.leftBehind = summary.leftovers.isEmpty ? self.leftBehind : summary.leftovers.text
            (self.summary, self.isFullyUndone) = (summary, summary.isFullyUndone)
        case .cleanupStopped(_, let reason, _):
            (self.stoppedCleanup, self.hasNotified, self.isSucceeding) = (reason, true, false)
        case .entered(let step, "finish", let label):
            self.isFinishing = self.isFinishing || step.list.isEmpty
            if step.list.isEmpty, case .finish(let outcome, _)? = label?.state.action {
                self.isSucceeding = outcome == .succeeded
                self.hasDeclaredSeverity = label?.state.severity != nil
            }
        case .entered(_, let verb, _):
            self.hasNotified = false
            if !self.isFinishing, verb != "notify", !PlanAction.evaluatingVerbs.contains(verb) {
                self.lastPage = nil
            }
        case .left(_, .refused, let reason?) where reason.hasPrefix(Gate.denialLead):
            self.denial = String(reason.prefix(Self.textLimit))
        case .paused(let report) where report.pauses.contains(where: \.needsNewApproval): self.needsNewApproval = true
        case .tookDown(let node, _): self.nodesOut.insert(node)
        case .returned(let node): self.nodesOut.remove(node)
        case .left(_, .timedOut, _) where !isExpected: (self.hasNotified, self.hasFailed) = (false, self.hasActed)
        case .targetEnded(let step, let target, let outcome, _) where [.failed, .timedOut, .inDoubt].contains(outcome):
            self.failedUndos.formUnion(step.isUndo ? [target] : [])
            self.failedTargets.formUnion([target].compactMap { $0 })
            self.hasFailed = self.hasActed
        default: break
        }
    }

    private mutating func followApproval(_ note: RunNote) {
        switch note {
        case .entered(let step, "approve", let label?):
            self.routineApproval = label.binding.isRequest && label.binding.plan.severity != .critical ? step : nil
            self.grantedBy = []
        case .voteCounted(_, let vote, _, _) where vote.decision == .granted && !self.grantedBy.contains(vote.person):
            self.grantedBy.append(vote.person)
        case .left(let step, let outcome, _) where step == self.routineApproval && self.hasAsked:
            self.hasApprovalExpired = outcome == .refused || outcome == .timedOut
        case .entered(_, _, let label?):
            // The author wants an operator to know.
            if case .finish(let outcome, _) = label.state.action,
                outcome == .escalated || label.state.severity == .critical
            {
                self.hasApprovalExpired = false
            }
        default: break
        }
    }

    /// Whether it is a request that was not approved in time, and has neither changed anything nor paged by a step.
    package var isExpired: Bool {
        self.hasApprovalExpired && self.denial == nil && !self.hasActed && !self.hasPaged && self.stoppedCleanup == nil
    }

    /// Returns the severity of the run's failure, which a job may lower unless it leaves a node out of service.
    package func severityOfFailure(of binding: RunBinding) -> Severity {
        guard binding.isJob == true, self.nodesOut.isEmpty, !self.hasLeftDrain else {
            return .critical
        }
        return binding.plan.severity == .info ? .info : binding.plan.failsAsWarning == true ? .warning : .critical
    }

    /// Adds the errors to the text about a failure, unless the text has them.
    func addingErrors(to text: String) -> String {
        self.errors.text(missingFrom: text).map { Briefing(text, error: $0).text } ?? text
    }

    /// Returns ``lastPage`` as one line, with the errors of a failure and without the state of the nodes at that time.
    func lastWords(after outcome: RunOutcome) -> String? {
        guard var words = self.lastPage else {
            return nil
        }
        if let results = self.summary?.text, !results.isEmpty {
            words = words.replacing(" \(results).", with: "")
        }
        return (self.isFailure(outcome) ? self.addingErrors(to: words) : words).replacing("\n", with: " ")
    }

    /// Describes its ending as history, which stays true however long it is stored.
    func history(after outcome: RunOutcome) -> String {
        let results = self.summary?.history
        let failure = outcome.isEarly ? self.reason : nil
        guard let words = self.stoppedCleanup.map({ failure ?? $0 }) ?? self.lastWords(after: outcome) else {
            let ending = ["The run ended as \(outcome.rawValue)", self.reason].compactMap { $0 }
            return Briefing(ending.joined(separator: ": "), action: results).line
        }
        return [Self.quoting(words), Briefing(results).line].filter { !$0.isEmpty }.joined(separator: " ")
    }

    static func quoting(_ words: String) -> String {
        "When it ended, the run reported: \"\(Briefing(words).line)\""
    }

    /// Whether an approver has said no to a run in which nothing had failed.
    package var isDenied: Bool {
        self.denial != nil && !self.hasFailed && self.stoppedCleanup == nil
    }

    /// Whether it has ended early without harm: by a denial, an expiry, a completed rollback on request, or an upgrade.
    package func isDismissed(_ outcome: RunOutcome?) -> Bool {
        guard !self.isExpired, !self.wasAbandoned || self.stoppedCleanup != nil else {
            return outcome?.isEarly == true
        }
        guard self.leftBehind == nil, self.stoppedCleanup == nil, !self.statuses.contains(where: \.isPartial) else {
            // A retry inherits the leftovers of the earlier run, whose problem stays open.
            return self.isDenied && !self.hasActed
        }
        guard outcome == .cancelled, !self.isDenied else {
            return outcome?.isEarly == true && self.isDenied
        }
        return self.isRolledBack
    }

    package func isFailure(_ outcome: RunOutcome?) -> Bool {
        (outcome == .failed || outcome == .escalated) && !self.isDismissed(outcome)
    }

    /// Returns the parts that describe its ending, for the messages that are sent at that time.
    func briefing(_ situation: String, of run: RunID, _ outcome: RunOutcome) -> Briefing {
        let canContinue = outcome.isEarly && self.leftBehind != nil
        return Briefing(
            error: [situation, self.reason].compactMap { $0 }.joined(separator: ": "),
            action: self.summary?.text ?? self.leftBehind.map { "Left behind: \($0)" },
            command: canContinue
                ? "To continue: selfheal retry \(run)" : self.isFailure(outcome) ? run.showCommand : nil
        )
    }

    /// Returns the work that only an operator can confirm, such as pointing clients at a new primary.
    ///
    /// A run that pages without having changed anything only reports its trigger.
    func task(after outcome: RunOutcome) -> String? {
        self.stoppedCleanup ?? (outcome == .succeeded && self.hasActed ? self.lastPage : nil)
    }

    /// Whether the run did its job and asked for nothing.
    func isUnremarkable(_ outcome: RunOutcome) -> Bool {
        (outcome == .succeeded || outcome == .notNeeded) && self.lastPage == nil && self.stoppedCleanup == nil
    }

    /// Whether one of its changes may have been sent, and not all were refused or deferred.
    package var hasSentChange: Bool {
        self.hasActed && !(self.wereAllUnsent == true && self.openChanges.isEmpty)
    }

    /// Like ``hasSentChange``, without the changes that have no result yet and may prove to be unsent.
    package var hasEndedChange: Bool { self.wereAllUnsent == false }

    /// Whether it has undone all of its changes.
    var isRolledBack: Bool {
        self.leftBehind == nil && self.stoppedCleanup == nil && (self.hasUndone || self.statuses.contains(.undone))
            && self.statuses.isDisjoint(with: [.done, .halfDone, .notUndone])
    }

    /// Whether its starter has seen the result, and it has left no change that concerns anyone else.
    package var concernsOnlyItsStarter: Bool {
        self.wasSeen
            && (!self.hasSentChange || self.isFullyUndone
                || self.isAdHoc && self.leftBehind == nil && !self.statuses.contains(where: \.isPartial))
            && self.stoppedCleanup == nil
    }

    /// Whether the pages of a manual run must stay open after its end.
    package func needsOperator(_ outcome: RunOutcome) -> Bool {
        guard !self.isDismissed(outcome) else {
            return false
        }
        guard outcome != .cancelled else {
            return self.hasSentChange || self.stoppedCleanup != nil
        }
        return !self.isUnremarkable(outcome) && !(outcome.isEarly && self.concernsOnlyItsStarter && !self.hasPaged)
    }
}

extension Notice {
    /// Whether it is the report of the whole run to the channels of `report_to`.
    package var reportsEnding: Bool { self.step?.text == "report_to" }
}
