// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// Selects the nodes that a change waits for, those that are probed, and those that a report names.
extension Returns {
    /// The number of earlier nodes that one change probes again, besides the previous batch and the voters.
    private static let recheckLimit = 100

    /// The nodes that must serve now and have not been seen to, sorted by name.
    var missing: [WatchedNode] {
        self.open.sorted().compactMap { self.nodes[$0] }.filter { $0.isMissing && self.changing[$0.name] == nil }
    }

    /// Returns the missing nodes that a change must wait for.
    func missing(before change: Change, _ context: RunContext) -> [WatchedNode] {
        self.peers(of: change, among: self.missing, context)
    }

    /// Returns those of some nodes whose absence adds to the capacity that a change costs.
    func peers(of change: Change, among nodes: [WatchedNode], _ context: RunContext) -> [WatchedNode] {
        func isOut(_ node: WatchedNode) -> Bool {
            node.health == .down || node.health == .unknown && (node.isMissing || context.stopped.holds(node.name))
        }
        // A node that the run has already taken out costs no more capacity, and its repair must not wait for the others.
        let subjects = self.subjects(of: change).filter { !isOut($0) || $0.state == .untouched }
        let atRisk = (change.removed.isEmpty ? subjects : self.machines(of: subjects.map(\.name))).filter { !isOut($0) }
        return nodes.filter(self.peerTest(for: change, atRisk: atRisk))
    }

    /// Returns the nodes that were seen back or are undecided, and that a change probes again.
    ///
    /// These are the previous batch, the voters, and those of the others that have not been probed for a monitor's interval.
    func recheck(before change: Change, including undecided: Set<NodeName>, at now: Instant) -> [NodeName] {
        let isPeer = self.peerTest(for: change, atRisk: self.machines(of: self.subjects(of: change).map(\.name)))
        let peers = self.nodes.values.filter {
            ($0.state == .back || $0.state == .excused && $0.before == .unknown || undecided.contains($0.name))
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

    private func subjects(of change: Change) -> [WatchedNode] {
        (change.removed.isEmpty ? change.concerned.sorted() : change.removed).compactMap { self.nodes[$0] }
    }

    /// Returns whether a node, or the neighbour that was taken down with it, has the role of one that the change puts at risk.
    private func peerTest(for change: Change, atRisk: [WatchedNode]) -> (WatchedNode) -> Bool {
        let subjects = Set(self.subjects(of: change).map(\.name))
        let roles = Set(atRisk.filter { subjects.contains($0.name) }.flatMap(\.roles))
        let (isTakedown, isFullStop) = (!change.removed.isEmpty, subjects.isSubset(of: self.fullStop))
        return { node in
            guard !subjects.contains(node.name),
                isTakedown || node.takedown.node == nil || node.takedown.step.isInIteration(before: change.lane.step)
                    || change.suspectedEffect != nil && node.takedown.isSuspected
            else {
                return false
            }
            // The members of a full stop may serve only together, so the author's check sets their pace.
            guard !(isFullStop && node.hasPassedCheck && self.fullStop.contains(node.name)) else {
                return false
            }
            // A retry does not know which neighbour that was.
            let causes = node.takedown.node.map { [$0] } ?? node.machine
            return atRisk.contains { $0.name != node.name && !$0.roles.isDisjoint(with: node.roles) }
                || causes.contains { !subjects.contains($0) && self.nodes[$0]?.roles.isDisjoint(with: roles) == false }
        }
    }

    /// Returns the nodes that are probed beside the steps, so that an outage is seen and a hold ends as soon as it can.
    func polled(_ context: RunContext) -> [WatchedNode] {
        self.open.union(self.changing.keys).compactMap { self.nodes[$0] }.filter { node in
            if self.changing[node.name] != nil {
                return node.oldProcess.map { $0.isVisible && context.now < $0.settledAt } == true
            }
            return node.state == .awaited
                || node.state == .excused && context.now < node.deadline && !context.stopped[node.name].isEmpty
        }
    }

    func account(_ context: RunContext) -> NodeAccount {
        var account = NodeAccount()
        // A node without a monitor is out of service if the run has stopped its own service.
        let unseen = context.stopped.all.filter { stop in
            guard stop.isInForce, let service = stop.service, let node = context.inventory[stop.node] else {
                return false
            }
            return node.allMonitors.isEmpty && context.inventory.ownServices(of: node).contains(service)
        }
        var out = Set(context.stopped.drained.map(\.node) + unseen.map(\.node))
        for node in self.nodes.values.filter({ $0.state != .untouched }).sorted(by: { $0.name < $1.name }) {
            switch node.state {
            case .unchecked, .awaited, .overdue, .unconfirmed: account.missing.append(node.name)
            case .postponed, .unreversed: account.postponed += node.before == .serving ? [node.name] : []
            case .excused where node.before == .down: account.downBeforehand.append(node.name)
            case .excused, .unverifiable: account.unverified += node.hasPassedCheck ? [] : [node.name]
            case .untouched, .back: break
            }
            if node.hasAlwaysServed, node.health == .serving, node.checkedRound >= node.firstRound,
                node.takedown.node != nil
            {
                account.keptServing.append(node.name)
            }
            if node.before == .serving, node.health != .serving, node.checkedRound >= node.firstRound,
                node.state != .unverifiable
            {
                out.insert(node.name)
                account.down +=
                    context.stopped.holds(node.name) || context.binding.isStandby(node.name) ? [] : [node.name]
            }
        }
        account.awaited = account.missing
        account.emptiedRoles = self.roles(emptiedBy: out.filter { !context.binding.isStandby($0) }, context)
        return account
    }

    private func roles(emptiedBy out: Set<NodeName>, _ context: RunContext) -> [String] {
        var emptied = Set(
            out.compactMap { context.inventory[$0] }.flatMap { node in node.roles.map { [node.cluster, $0] } }
        )
        for node in emptied.isEmpty ? [] : context.inventory.nodes
        where !out.contains(node.name) && self.nodes[node.name]?.before != .down {
            emptied.subtract(node.roles.map { [node.cluster, $0] })
        }
        return Set(emptied.compactMap { $0[1] }).sorted()
    }
}
