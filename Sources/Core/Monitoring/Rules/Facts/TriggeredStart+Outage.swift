// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProblemTracking
import RunPlan
import RunVocabulary
import WatchSettings

/// The outage that a start would repair, and what approvers have been asked about it.
extension TriggeredStart {
    /// The nodes that its trigger is for, or passes to its runbook.
    var namedNodes: [NodeName] {
        if let node = self.cause.firing?.node { return [node] }
        return self.cause.given.values.map { NodeName($0.text) }.filter { self.inventory[$0] != nil }.sorted()
    }

    /// The start of the latest failure among the nodes that it would repair, or `nil` if it is for no outage.
    var outageStart: Instant? {
        guard self.cause.origin == .repair, self.runbook.changesAnything else {
            return nil
        }
        var (nodes, withRepair) = (self.namedNodes, [NodeName]())
        if let firing = self.cause.firing {
            // A symptom can show a crash before the monitors of health do.
            let readsRepair = firing.trigger.reads(symptom: Symptom.repair)
            withRepair = readsRepair ? self.runbook.nodesInTrouble(for: firing) : []
            if nodes.isEmpty, readsRepair || !firing.trigger.readsSymptoms {
                nodes = Array(self.runbook.scope.subtracting(self.runbook.excused))
            }
        }
        return nodes.filter { self.nodes[$0].needsRepair || withRepair.contains($0) }
            .compactMap { self.nodes[$0].stored.failingSince ?? self.cause.firing?.since }.max()
    }

    /// The end of a sentence that tells an operator how to repair the outage, or nothing if there is none.
    var manualRepair: String {
        self.outageStart == nil ? "" : ". To repair it now: \(self.command)"
    }

    /// Returns the ended runs for its subject that began at or after a time.
    private func attempts(since moment: Instant) -> [KnownRun] {
        self.runs.indices.filter {
            moment <= self.runs[$0].began && self.runs[$0].ended != nil && self.runs[$0].runbook == self.runbook.name
                && self.cause.concerns(self.runs[$0])
        }.map { self.runs[$0] }
    }

    /// The triggered run for this outage that an approver has denied.
    var denialOfOutage: RunID? {
        guard self.runs.indices.contains(where: { self.runs[$0].remarks.isDenied }), let start = self.outageStart else {
            return nil
        }
        return self.attempts(since: start).last { $0.person == nil && $0.remarks.isDenied && !$0.hasActed }?.run
    }

    /// Whether an approver has denied a run of its runbook for another node's present failure.
    func isRepairDenied(of node: NodeName) -> Bool {
        let start = self.nodes[node].failureStart(at: self.now)
        return self.runs.contains {
            $0.remarks.isDenied && $0.runbook == self.runbook.name && start <= $0.began
                && $0.parameters.values.contains { $0.text == node.text }
        }
    }

    // MARK: Questions

    /// The questions about starts of its runbook that have no answer yet.
    var openQuestions: [OpenQuestion] {
        let asked = self.runs.indices.filter {
            self.runs[$0].isAsked && self.runs[$0].ended == nil && self.runs[$0].runbook == self.runbook.name
        }
        return asked.compactMap { self.runs[$0].question }
            + self.coming.filter { $0.runbook == self.runbook.name }.compactMap(\.question)
    }

    /// Whether its runbook has asked about a limit; a previous daemon's question may be such a one.
    var hasOpenLimitQuestion: Bool {
        self.openQuestions.contains(where: \.isForLimit)
            || self.runs.contains { $0.isAsked && $0.isResumed && $0.ended == nil && $0.runbook == self.runbook.name }
    }

    /// Whether a limit on repetition asks an approver instead of waiting.
    var mayAskBeyondLimit: Bool {
        guard !self.settings.entryApprovers.isEmpty, self.runbook.plan.autonomy != .observe,
            let start = self.outageStart, !self.hasOpenLimitQuestion
        else {
            return false
        }
        let hasFailed = self.attempts(since: start).contains {
            $0.outcome != .succeeded && $0.outcome != .notNeeded && !$0.isReplaced
        }
        guard !hasFailed else {
            return false
        }
        // Each start of a process in a crash loop withdraws the question, so the loop's page stands for later ones.
        let loopStart = Instant(milliseconds: self.now.milliseconds - self.settings.flapWindow.count)
        return !self.namedNodes.contains { self.nodes[$0].isLooping(self.settings, at: self.now) }
            || !self.attempts(since: loopStart).contains { $0.question != nil && !$0.hasActed }
    }

    // MARK: Several failures

    /// The nodes of its peer group that have failed, and the group's size, in the cluster with the largest share.
    ///
    /// Nodes that are out on purpose are in neither number. The repair of a hung node also counts those that have begun to hang.
    var unexplainedFailures: (failed: [NodeName], size: Int) {
        let out = self.nodes.all(.held).union(self.nodes.all(.leftDown)).filter {
            self.nodes[$0].isOutOnPurpose(at: self.now)
        }
        let group = (ServiceRepair(self)?.group ?? self.runbook.company(given: self.cause.given)).subtracting(out)
        let (hung, named) = (self.nodes.all(.hung), self.namedNodes)
        let readsHangs = self.cause.firing?.trigger.condition.text.contains("hung") == true
        let countsHangs = named.isEmpty ? readsHangs : named.contains(where: hung.contains)
        let parts =
            self.inventory.members == nil
            ? [Array(group)] : Array(Dictionary(grouping: group) { self.inventory[$0]?.cluster }.values)
        let counts = parts.map { part in
            (
                failed: part.filter {
                    self.nodes.state(of: $0) == .down || countsHangs && self.nodes[$0].health.isStalled
                },
                size: part.count
            )
        }
        return counts.filter { $0.failed.count > 1 }.max {
            ($0.failed.count * $1.size, $0.failed.count) < ($1.failed.count * $0.size, $1.failed.count)
        } ?? ([], group.count)
    }

    /// Whether an approver has allowed this repair together with that of another node, and had no less to consider.
    var isCovered: Bool {
        guard
            let last = self.runs.indices.last(where: {
                self.runs[$0].question?.covered.isEmpty == false && self.runs[$0].runbook == self.runbook.name
                    && self.runs[$0].question?.isApproved == true
            }), case let run = self.runs[last], let question = run.question, !run.isAsked,
            [nil, .succeeded, .notNeeded].contains(run.outcome), [nil, question.objection].contains(self.objection),
            case let nodes = self.namedNodes, !nodes.isEmpty
        else {
            return false
        }
        return nodes.allSatisfy {
            question.covered.contains($0) && self.nodes[$0].failureStart(at: self.now) <= run.began
        }
            && self.attempts(since: run.began).isEmpty
    }
}
