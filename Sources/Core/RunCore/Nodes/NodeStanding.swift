// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// A list of nodes that a run's reports and its retry need.
enum NodeStanding {
    /// The run's ending waits for these.
    case awaited
    /// A retry must see these serve before it takes down their peers.
    case missing
    /// These must serve again once a stop or a drain is reversed.
    case postponed
    case unverified
    case downBeforehand
    /// These were seen to have stopped serving, and the run does not hold them.
    case down
    /// These were serving at every probe, of which one followed the run's last command for them.
    case keptServing

    func includes(_ node: NodeRecord, in binding: RunBinding) -> Bool {
        switch self {
        case .awaited, .missing: node.isMissing && node.state != .unreversed
        case .postponed: (node.state == .postponed || node.state == .unreversed) && node.before == .serving
        case .unverified:
            (node.state == .unverifiable || node.state == .excused && node.before != .down) && !node.hasPassedCheck
        case .downBeforehand: node.state == .excused && node.before == .down
        case .down: node.hasStoppedServing && !node.isHeld && !binding.isStandby(node.name)
        case .keptServing:
            node.state != .untouched && node.hasAlwaysServed && node.health == .serving
                && node.checkedRound >= node.firstRound && node.takedown.node != nil
        }
    }
}

extension NodeRecord {
    fileprivate var hasStoppedServing: Bool {
        self.before == .serving && self.health != .serving && self.checkedRound >= self.firstRound
            && self.state != .untouched && self.state != .unverifiable
    }
}

extension RunContext {
    /// Returns the nodes of a list, sorted by name; a run without obligations has none.
    func nodes(that standing: NodeStanding) -> [NodeName] {
        self.obligations?.value.nodes(that: standing, self) ?? []
    }

    /// The roles in which the run has left no node in service.
    var emptiedRoles: [String] {
        guard self.obligations != nil else {
            return []
        }
        // A node without a monitor is out of service if the run has stopped its own service.
        let unseen = self.ledger.stops.filter { stop in
            guard stop.isInForce, let service = stop.service, let node = self.inventory[stop.node] else {
                return false
            }
            return node.allMonitors.isEmpty && self.inventory.ownServices(of: node).contains(service)
        }
        let names =
            (self.ledger.drains + unseen).map(\.node) + self.ledger.watched.filter(\.hasStoppedServing).map(\.name)
        let out = Set(names.filter { !self.binding.isStandby($0) })
        var emptied = Set(
            out.compactMap { self.inventory[$0] }.flatMap { node in node.roles.map { [node.cluster, $0] } }
        )
        for node in emptied.isEmpty ? [] : self.inventory.nodes
        where !out.contains(node.name) && self.ledger[node.name].before != .down {
            emptied.subtract(node.roles.map { [node.cluster, $0] })
        }
        return Set(emptied.compactMap { $0[1] }).sorted()
    }
}
