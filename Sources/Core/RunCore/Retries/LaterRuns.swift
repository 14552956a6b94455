// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
package import RunPlan
package import RunVocabulary

/// The changes of a run that may have followed the one that is retried.
package struct OtherRun: Sendable {
    fileprivate let run: RunID
    fileprivate let runbook: String
    fileprivate let home: String?
    fileprivate let request: RequestSummary
    fileprivate let hasSucceeded: Bool
    fileprivate let locks: Set<String>
    /// Whether it is one command from `exec`, or the daemon has started it.
    fileprivate let isUpkeep: Bool
    /// The time at which it last sent a change to each node; `nil` stands for local commands and requests.
    fileprivate var changes: [NodeName?: Instant]

    package init(_ journal: RunJournal) {
        let binding = journal.binding
        (self.run, self.runbook, self.home) = (binding.run, binding.plan.runbook, binding.inventory.home)
        (self.request, self.hasSucceeded) = (RequestSummary(of: binding), journal.state.outcome == .succeeded)
        self.locks = Set(binding.plan.locks.map(\.name))
        self.isUpkeep = binding.plan.runbook == Plan.adHocRunbook || binding.requestedBy == RunBinding.daemonName
        self.changes = Dictionary(journal.changes.map { ($0.action.target, $0.ending?.at ?? $0.action.requestedAt) }) {
            max($0, $1)
        }
    }

    fileprivate func isLike(_ binding: RunBinding) -> Bool {
        self.runbook == binding.plan.runbook && self.home == binding.inventory.home
    }

    /// Whether a run may overwrite its work; the command that repairs a failure's cause is no reason to ask.
    fileprivate func competes(with binding: RunBinding) -> Bool {
        !self.isUpkeep || self.isLike(binding) || binding.plan.locks.contains { self.locks.contains($0.name) }
    }

    /// Whether it has done the work of a run, or has done that work with other values.
    fileprivate func supersedes(_ binding: RunBinding) -> Bool {
        self.isLike(binding) && (self.hasSucceeded || !self.request.values(unlike: RequestSummary(of: binding)).isEmpty)
    }

    fileprivate func text(beside retry: RunBinding) -> String {
        let own = RequestSummary(of: retry)
        let values = self.isLike(retry) ? [self.request.values(unlike: own), own.values(unlike: self.request)] : []
        let lists = values.map { $0.isEmpty ? "no such value" : $0.joined(separator: ", ") }
        let difference =
            values.isEmpty
            ? ""
            : values[0].isEmpty ? " with the same parameters" : " with \(lists[0]) (this retry has \(lists[1]))"
        let nodes = self.changes.keys.compactMap { $0 }.sorted()
        return "run \(self.run) of '\(self.runbook)', requested by \(self.request.name)\(difference), has "
            + "\(nodes.isEmpty ? "made changes" : "changed \(nodes.abbreviatedList)") since"
    }
}

/// The runs that have changed the nodes of a retry after the earlier run, which are one cause for a question.
package struct LaterRuns: Sendable {
    /// The most runs that a question names.
    private static let shownLimit = 3

    private(set) var record: EarlierWork.LaterRuns
    /// The time of the last change on each node.
    private var moments: [NodeName?: Instant] = [:]

    /// Selects the changes on `nodes`, which the retry may change; local commands and requests count within one runbook.
    package init(among others: [OtherRun], after plan: RetryPlan, for retry: RunBinding, nodes: Set<NodeName>) {
        let (reach, inherited) = (plan.reach(including: nodes), plan.unacceptedRuns)
        let begun = plan.nodesWithFinishedWork
        let later = others.compactMap { other -> OtherRun? in
            var other = other
            let relevant = other.competes(with: retry) ? reach : begun
            other.changes = other.changes.filter { [other] node, moment in
                relevant.contains(node) && (node != nil || other.isLike(retry))
                    && (moment > plan.startedAt || inherited.contains(other.run))
            }
            return other.changes.isEmpty ? nil : other
        }.sorted { ($0.changes.values.max() ?? plan.startedAt) > ($1.changes.values.max() ?? plan.startedAt) }
        // A frequent job must not hide a release.
        let (superseding, rest) = (later.filter { $0.supersedes(retry) }, later.filter { !$0.supersedes(retry) })
        let shown = (superseding + rest).prefix(Self.shownLimit).map { $0.text(beside: retry) }
        let more = later.count > shown.count ? ["so have \(later.count - shown.count) more runs"] : []
        self.record = EarlierWork.LaterRuns(text: (shown + more).joined(separator: "; "))
        for other in later {
            self.moments.merge(other.changes) { max($0, $1) }
        }
        self.record.runs = later.map(\.run)
        self.record.targets = Self.names(of: self.moments.keys)
        self.record.superseded = Self.names(of: superseding.flatMap(\.changes.keys))
    }

    /// Assumes that all nodes have changed, because the runs could not be compared.
    package init(unknownBecause reason: String, after plan: RetryPlan, nodes: Set<NodeName>) {
        let reach = plan.reach(including: nodes)
        self.moments = Dictionary(reach.map { ($0, Instant(milliseconds: .max)) }) { $1 }
        self.record = EarlierWork.LaterRuns(text: reason)
        self.record.targets = Self.names(of: reach)
    }

    /// Returns the cause for a question if a node has changed after a moment.
    package func change(of node: NodeName?, after moment: Instant) -> String? {
        self.moments[node].flatMap { $0 > moment ? self.record.text : nil }
    }

    private static func names(of nodes: some Sequence<NodeName?>) -> [String] {
        Set(nodes.map { $0?.text ?? "" }).sorted()
    }
}

extension RetryPlan {
    /// The later runs that this run, itself a retry, has not been allowed to overwrite; its own retry asks again.
    package var unacceptedRuns: [RunID] {
        self.log.unacceptedRuns
    }

    fileprivate var nodesWithFinishedWork: Set<NodeName?> {
        Set(self.commands.filter(\.state.isCompleted).flatMap { [$0.target] + ($0.drained ?? []).map(Optional.some) })
    }

    fileprivate func reach(including nodes: Set<NodeName>) -> Set<NodeName?> {
        let drained = self.commands.flatMap { $0.drained ?? [] }
        return Set(self.commands.map(\.target) + nodes.union(drained).map(Optional.some) + [nil])
    }
}

extension RetryProgress {
    /// Whether no answer has allowed the retry to change the nodes that may have changed since the earlier run.
    var hasUnacceptedWork: Bool {
        self.trace.laterRuns?.targets.contains(where: self.mustAsk(beforeChanging:)) == true
    }

    var unacceptedRuns: [RunID] {
        self.hasUnacceptedWork ? self.trace.laterRuns?.runs ?? [] : []
    }

    /// Whether a later run has changed a target, and no answer has allowed the retry to change it too.
    fileprivate func mustAsk(beforeChanging target: String) -> Bool {
        guard let later = self.trace.laterRuns, later.targets.contains(target) else {
            return false
        }
        let (reason, causes) = (RetryReason(later.text), self.questions.causes)
        let isSkipped = causes.isDismissed(reason, isRepeat: true) && !later.superseded.contains(target)
        return !isSkipped && !causes.isUpheld(reason) && !causes.isDismissed(reason, isRepeat: false)
    }

    /// Extends a question about a later run to the remaining work, which its answer covers too.
    func widen(_ question: inout RetryQuestion) {
        guard let later = self.trace.laterRuns, question.reasons.contains(where: { $0.text == later.text }) else {
            return
        }
        // Skipping would seem to leave the nodes alone, although the retry has yet to change them.
        let isUnfinished = later.superseded.contains { target in
            let own = self.commands.filter { $0.target?.text ?? "" == target }
            return own.isEmpty || own.contains { !$0.state.isCompleted }
        }
        question.offersSkip = question.offersSkip && !isUnfinished
        question.consequence =
            question.offersSkip && later.superseded.isEmpty
            ? ". Yes repeats the finished work on every such node, and skip leaves it. Both send the remaining work"
            : ". With yes, the retry sends its own commands to every such node, and may overwrite the later changes"
    }
}

extension RunContext {
    /// Asks before the first change of a node that a later run has changed, or returns `nil` if it may be sent.
    mutating func checkLaterRuns(before change: ReachedChange) -> RetryDecision? {
        guard let progress = self.progress, let later = progress.trace.laterRuns,
            change.targets.contains(where: progress.mustAsk(beforeChanging:))
        else {
            return nil
        }
        var question = change.question([RetryReason(later.text)], isRepeat: false, offersSkip: false)
        // The change may have a question of its own.
        question.subject += " after later runs"
        switch self.answer(to: question) {
        case .pending: return .wait
        case .refused(let reason): return .refuse(reason)
        case .proceed, .skip: return nil
        }
    }
}

extension ReachedChange {
    /// Its target and the nodes that it drains, as ``EarlierWork/LaterRuns`` names them.
    var targets: [String] {
        [self.command.target?.text ?? ""] + self.act.traffic.drained.map(\.text)
    }
}
