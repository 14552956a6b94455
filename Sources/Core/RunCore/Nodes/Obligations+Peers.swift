// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// Selects the nodes that a change waits for, and those that it probes again.
extension Obligations {
    /// The number of earlier nodes that one change probes again, besides the previous batch and the voters.
    private static let recheckLimit = 100

    /// Returns those of some nodes whose absence adds to the capacity that a change costs.
    func peers(of change: Change, among nodes: [NodeRecord], in ledger: NodeLedger) -> [NodeRecord] {
        func isOut(_ node: NodeRecord) -> Bool {
            node.health == .down || node.health == .unknown && (node.isMissing || node.isHeld)
        }
        // A node that the run has already taken out costs no more capacity, and its repair must not wait for the others.
        let subjects = self.subjects(of: change, in: ledger).filter { !isOut($0) || $0.state == .untouched }
        let atRisk = (change.removed.isEmpty ? subjects : ledger.machines(of: subjects.map(\.name))).filter {
            !isOut($0)
        }
        return nodes.filter(self.peerTest(for: change, atRisk: atRisk, in: ledger))
    }

    /// Returns the nodes that were seen back or may be, and that a change probes again.
    ///
    /// These are the previous batch, the voters, and those of the others that have not been probed for a monitor's interval.
    func recheck(before change: Change, in ledger: NodeLedger, at now: Instant) -> [NodeName] {
        let atRisk = ledger.machines(of: self.subjects(of: change, in: ledger).map(\.name))
        let isPeer = self.peerTest(for: change, atRisk: atRisk, in: ledger)
        let peers = ledger.watched.filter {
            ($0.state == .back || $0.state == .excused && $0.before == .unknown || !$0.possibleReversal.isEmpty)
                && isPeer($0)
        }
        guard let latest = peers.lazy.map(\.takedown.round).max() else {
            return []
        }
        var names: [NodeName] = []
        var stale: [(round: Int, name: NodeName)] = []
        for node in peers {
            if node.isVoter || node.firstRound >= latest {
                names.append(node.name)
            } else if let interval = node.interval, now >= node.checkedAt + interval {
                stale.append((node.checkedRound, node.name))
            }
        }
        return names + stale.sorted(by: <).prefix(Self.recheckLimit).map(\.name)
    }

    private func subjects(of change: Change, in ledger: NodeLedger) -> [NodeRecord] {
        (change.removed.isEmpty ? change.concerned.sorted() : change.removed).map { ledger[$0] }.filter(\.isWatched)
    }

    /// Returns whether a node, or the neighbour that was taken down with it, has the role of one that the change puts at risk.
    private func peerTest(for change: Change, atRisk: [NodeRecord], in ledger: NodeLedger) -> (NodeRecord) -> Bool {
        let subjects = Set(self.subjects(of: change, in: ledger).map(\.name))
        let roles = Set(atRisk.filter { subjects.contains($0.name) }.flatMap(\.roles))
        let (isTakedown, isFullStop) = (!change.removed.isEmpty, subjects.isSubset(of: self.fullStop))
        return { [fullStop = self.fullStop] node in
            guard !subjects.contains(node.name),
                isTakedown || node.takedown.node == nil || node.takedown.step.isInIteration(before: change.lane.step)
                    || change.suspectedEffect != nil && node.takedown.isSuspected
            else {
                return false
            }
            // The members of a full stop may serve only together, so the author's check sets their pace.
            guard !(isFullStop && node.hasPassedCheck && fullStop.contains(node.name)) else {
                return false
            }
            // A retry does not know which neighbour that was.
            let causes = node.takedown.node.map { [$0] } ?? node.machine
            return atRisk.contains { $0.name != node.name && !$0.roles.isDisjoint(with: node.roles) }
                || causes.contains { !subjects.contains($0) && !ledger[$0].roles.isDisjoint(with: roles) }
        }
    }
}
