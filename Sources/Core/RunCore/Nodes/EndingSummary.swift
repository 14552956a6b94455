// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
package import RunVocabulary

/// The result of a run on each node, and the things that it leaves behind, for the terminal, the console and messages.
package struct EndingSummary: Hashable, Sendable {
    /// The cases are in the order in which they are shown.
    package enum Status: String, Hashable, Sendable, CaseIterable {
        case halfDone = "left half done"
        case notUndone = "done and not undone"
        case failed = "failed"
        case tolerated = "failed and tolerated"
        case handled = "changed by on_failure"
        case undone = "undone"
        case done = "done"
        case notTried = "not tried"

        /// Whether the node keeps changes that the run meant to finish or to undo.
        package var isPartial: Bool { self == .halfDone || self == .notUndone }
    }

    package struct Result: Hashable, Sendable {
        /// `nil` for a step that is about no node.
        package let node: NodeName?
        package let status: Status
        /// The steps that explain the status.
        var detail = ""

        fileprivate var name: String {
            self.node?.text ?? (self.status == .undone ? "its local changes" : "the run")
        }
    }

    package var results: [Result]
    package var leftovers: Leftovers
    /// The nodes that a run means to leave stopped, after its success or its declared rollback.
    package var retired: [NodeName] = []
    /// Whether declared rollbacks cover all changes, so that no work is left to continue from.
    package var isRolledBack = false
    /// Whether it has made changes, local ones included, and has undone them all.
    package var isFullyUndone = false

    /// Whether it says more than that nodes are done.
    package var isRemarkable: Bool {
        !self.leftovers.isEmpty || self.results.contains { $0.status != .done }
    }

    /// A clause such as `a failure on web2 was tolerated`, or `nil` if none was.
    package var toleratedFailure: String? {
        let tolerated = self.results.filter { $0.status == .tolerated }
        let nodes = tolerated.compactMap(\.node)
        return tolerated.isEmpty ? nil : "a failure \(nodes.isEmpty ? "" : "on \(nodes.abbreviatedList) ")was tolerated"
    }

    /// One line for each status, such as `undone: web1, web2`.
    package var nodeLines: [String] {
        Status.allCases.compactMap { status in
            let groups = Dictionary(grouping: self.results.filter { $0.status == status }, by: \.detail)
            let texts = groups.map { detail, results in
                Leftovers.limited(results.map(\.name)).joined(separator: ", ") + (detail.isEmpty ? "" : " (\(detail))")
            }
            return texts.isEmpty
                ? nil : "\(status.rawValue): \(Leftovers.limited(texts.sorted()).joined(separator: "; "))"
        }
    }

    package var lines: [String] {
        self.nodeLines + self.leftovers.lines.map { "left behind: \($0)" }
    }

    /// The same as sentences, without the last full stop and without naming a node's steps twice.
    package var text: String {
        // The run's reason or its first error already names a single failure.
        guard self.results.map(\.status) != [.failed] || !self.leftovers.isEmpty else {
            return ""
        }
        let explained = Set(self.results.filter { $0.status.isPartial && !$0.detail.isEmpty }.map(\.node))
        let left = self.leftovers.lines(withoutStepsOn: explained).joined(separator: "; ")
        return (self.nodeLines + (self.leftovers.isEmpty ? [] : ["left behind: \(left)"]))
            .map(\.capitalizingFirstLetter).joined(separator: ". ")
    }
}

extension RunContext {
    /// Returns the summary for the run's own effects; without ``Obligations`` they have no results.
    func reportedSummary(after outcome: RunOutcome) -> EndingSummary {
        guard self.obligations != nil else {
            return EndingSummary(results: [], leftovers: self.leftovers(after: outcome))
        }
        var summary = self.summary(after: outcome)
        if !outcome.isEarly {
            summary.leftovers.stopped.removeAll { $0.isCertain && self.binding.isStandby($0.node) }
        }
        return summary
    }

    func summary(after outcome: RunOutcome) -> EndingSummary {
        var (log, work, leftovers) = (self.changes, self.ledger.work, self.leftovers(after: outcome))
        if outcome.isEarly {
            log.endEarly(runbookAt: "", declaring: self.plan.assumptions?.rollback)
        }
        let isCovered = log.isRolledBack
        let isRolledBack =
            outcome.isEarly && !log.rolledBack.isEmpty
            && work.flatMap(\.work.entries).allSatisfy { !$0.mayBeInEffect || isCovered($0.key) }
        let retired = leftovers.stopped.filter { stop in
            // A rollback that has not started a node that the run stopped is incomplete, whatever it declares.
            let isRestored = isCovered(stop.step) && (stop.step.isFailureHandling || self.binding.isStandby(stop.node))
            return (!outcome.isEarly || isRestored) && self.isIntended(stop)
        }
        if !log.rolledBack.isEmpty {
            leftovers.stopped.removeAll { outcome.isEarly && retired.contains($0) }
            for index in work.indices where !leftovers.stopped.contains(where: { $0.node == work[index].node }) {
                work[index].work.rollBack(isCovered)
            }
        }
        let out = Set<NodeName?>(leftovers.stopped.map(\.node) + leftovers.drained.map(\.node) + leftovers.down)
        var results = work.compactMap { node, work in
            outcome.isEarly
                ? self.result(ofEarlyEndOn: node, work, isOut: out.contains(node))
                : self.result(ofSuccessOn: node, work)
        }
        if outcome.isEarly {
            let planned = Set(self.plannedLists().flatMap { self.nodes(selectedBy: $0.text) })
            let unreached = planned.subtracting(results.compactMap(\.node))
            results += unreached.map { EndingSummary.Result(node: $0, status: .notTried) }
        }
        let isOnlyLocalRollback = isRolledBack && !results.contains { $0.node != nil && $0.status == .undone }
        let isFullyUndone =
            leftovers.isEmpty && Set(results.map(\.status)).subtracting([.failed, .notTried]) == [.undone]
        // The outcome and its reason already describe local work, and finished elements that are no nodes.
        results.removeAll { result in
            guard let node = result.node else { return result.status != .tolerated && !isOnlyLocalRollback }
            return result.status == .done && self.inventory[node] == nil
        }
        return EndingSummary(
            results: results.sorted { $0.name < $1.name },
            leftovers: leftovers,
            retired: retired.map(\.node),
            isRolledBack: isRolledBack,
            isFullyUndone: isFullyUndone && outcome == .failed
        )
    }

    /// Whether a stop's runbook declares that it may last, or no step can have been meant to end it.
    private func isIntended(_ stop: Absence) -> Bool {
        let canStart = self.plan.states.contains { [.starts, .restarts].contains($0.state.action.acting?.effect) }
        return stop.isCertain
            && (stop.mayLast || !canStart && self.ledger[workOn: stop.node].entries.last?.key == stop.step)
    }

    private func result(ofSuccessOn node: NodeName?, _ changes: NodeRecord.Work) -> EndingSummary.Result? {
        let status: EndingSummary.Status
        if !changes.failures.isEmpty {
            status = .tolerated
        } else if changes.entries.contains(where: { $0.state == .undone }) {
            return self.result(ofEarlyEndOn: node, changes, isOut: node.map { self.ledger[$0].isHeld } ?? false)
        } else if !changes.untried.isEmpty {
            status = changes.entries.isEmpty ? .notTried : .halfDone
        } else if !changes.entries.isEmpty {
            status = .done
        } else {
            return nil
        }
        let untried = status == .notTried ? [] : changes.untried
        let undone = changes.entries.filter { $0.state == .undone }.map(\.key)
        let detail = self.detail(["failed at": changes.failures, "undid": undone, "did not finish": untried])
        return EndingSummary.Result(node: node, status: status, detail: detail)
    }

    private func result(ofEarlyEndOn node: NodeName?, _ changes: NodeRecord.Work, isOut: Bool) -> EndingSummary.Result?
    {
        let log = self.changes
        let hasUndo = changes.entries.contains { $0.state == .undone }
        let left = changes.entries.filter { $0.mayBeInEffect && !(hasUndo && $0.kind == .transient) }
        let isCutShort = log.isCutShort.contains { list, isCut in isCut && left.contains { $0.key.isIn(list) } }
        let status: EndingSummary.Status
        if isOut || !changes.stale.isEmpty {
            status = .halfDone
        } else if !changes.onFailureChanges.isEmpty {
            status = .handled
        } else if !left.isEmpty {
            let isWhole = !hasUndo && !isCutShort && changes.failures.isEmpty && changes.untried.isEmpty
            status = !isWhole ? .halfDone : log.hasRolledBack ? .notUndone : .done
        } else if hasUndo {
            status = .undone
        } else if !changes.failures.isEmpty {
            guard node == nil || !changes.entries.isEmpty || !changes.failures.allSatisfy(self.isCheck) else {
                let detail = self.detail(["stopped at": changes.failures])
                return EndingSummary.Result(node: node, status: .notTried, detail: detail)
            }
            status = .failed
        } else if !changes.untried.isEmpty {
            status = .notTried
        } else {
            // Only precautions were taken and cleaned up, and the work that they prepared may not have followed.
            let isUnused = log.isCutShort.contains { list, isCut in
                isCut && changes.entries.contains { $0.key.list == list }
            }
            return changes.entries.isEmpty ? nil : EndingSummary.Result(node: node, status: isUnused ? .undone : .done)
        }
        let shown = status.isPartial ? left : []
        let detail = self.detail([
            "changed by": shown.filter { $0.state == .done }.map(\.key),
            "may be changed by": shown.filter { $0.state != .done }.map(\.key), "failed at": changes.failures,
            "undid": status == .halfDone ? changes.entries.filter { $0.state == .undone }.map(\.key) : [],
        ])
        return EndingSummary.Result(node: node, status: status, detail: detail)
    }

    /// Returns the lists of nodes that the steps of the main list change as a whole.
    func plannedLists(skipping isSkipped: (PlanState) -> Bool = { _ in false }) -> [Expression] {
        self.plan[Plan.main].states.filter { self.plan.changesSomething(in: $0) && !isSkipped($0) }.compactMap {
            state in
            switch state.action {
            case .run(let action) where state.drains == nil && state.returns == nil: action.targets?.nodes
            case .forEach(let loop): loop.elements
            default: nil
            }
        }
    }

    private func detail(_ lists: KeyValuePairs<String, [StepKey]>) -> String {
        lists.filter { !$0.value.isEmpty }.map { "\($0.key) \(self.titles(of: $0.value))" }.joined(separator: "; ")
    }

    /// Adds the tolerated failures to the first line of a successful run's reason.
    mutating func reportToleratedFailures() {
        guard let remark = self.reportedSummary(after: .succeeded).toleratedFailure else {
            return
        }
        let end = self.reason.firstIndex(where: \.isNewline) ?? self.reason.endIndex
        self.reason.insert(contentsOf: self.reason.isEmpty ? remark : " (\(remark))", at: end)
    }

    mutating func noteSummary(after outcome: RunOutcome) {
        let summary = self.reportedSummary(after: outcome)
        if !summary.results.isEmpty || !summary.leftovers.isEmpty {
            self.note(.summary(summary))
        }
    }
}

extension RunMachine {
    /// The summary of a run that has ended.
    package var summary: EndingSummary? {
        self.outcome.map { self.knowledge.summary(after: $0) }
    }
}
