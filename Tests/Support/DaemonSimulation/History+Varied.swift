// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import RunVocabulary

/// Adds long outages, crash loops, generated triggers, alerts about nodes, schedules, waiting runs, renames and
/// takeovers.
extension History {
    mutating func planVariety() {
        for _ in 0..<(2 + self.number(below: 4)) {
            let (start, node) = (self.span(upTo: .minutes(12)), self.pick(Site.nodes))
            switch self.number(below: 10) {
            case 0...3:
                let failure = self.pick([Truth.Failure.broken, .looping, .unreachable])
                self.schedule(.fail(node, failure, for: .minutes(10) + self.span(upTo: .minutes(10))), after: start)
            case 4:
                self.schedule(.operate(.deploy), after: start)
                self.schedule(.fail(node, .crashed, for: .minutes(20)), after: start + .minutes(2))
            case 5:
                // The node recovers under the silence of its hold, with an alert that is still waiting.
                let node = Site.webServers.contains(node) ? node : Site.webServers[0]
                self.schedule(.operate(.silence(runbook: "revive", for: .minutes(3))), after: start)
                self.schedule(.fail(node, .broken, for: .minutes(3)), after: start)
                self.schedule(.operate(.hold(node, for: .minutes(7))), after: start + .minutes(2))
            case 6:
                self.schedule(.operate(.hold(Site.renamed.old, for: .minutes(8))), after: start)
                self.schedule(.rename, after: start + .minutes(1))
                self.schedule(.fail(Site.renamed.old, .crashed, for: .minutes(9)), after: start + .minutes(2))
            case 7: self.schedule(.rename, after: start)
            default:
                for round in 0..<5 {
                    self.schedule(.crash(for: .seconds(3)), after: start + Milliseconds.minutes(4) * round)
                }
            }
        }
    }

    mutating func configureVariety() {
        self.plans.removeAll { $0.runbook == "restart" }
        let repairs = [self.pick(self.site.generatedRepairs), self.pick(self.site.revive)]
        for plan in repairs + (self.truth.isCalm ? [] : self.site.jobs) where self.chance(65) {
            self.plans.append(plan)
        }
    }

    /// Returns the present name of a node.
    func name(of node: NodeName) -> NodeName {
        self.inventory[node] == nil ? Site.renamed.new : node
    }

    mutating func rename() {
        self.inventory = self.site.variedInventory(isRenamed: self.inventory[Site.renamed.new] == nil)
        let name = self.name(of: Site.renamed.old)
        self.note("\(Site.renamed.old) is now named \(name)")
        if self.fault != .forgetsHoldsAtRename {
            self.holds.adopt(self.inventory)
        }
        self.tell(.holdsChanged(self.holds.holds(at: self.now), at: self.now))
        self.reconfigure()
    }

    /// Lets the sender of alerts notice some outages of web servers.
    mutating func alertOfOutage(of node: NodeName) {
        if self.world == .varied, Site.webServers.contains(node), node != Site.renamed.old, self.chance(60) {
            self.alertedNodes[node] = self.now
            self.schedule(.send(queue: node.text, since: self.now), after: .seconds(40))
        }
    }

    /// Whether our own silence keeps the sender from sending anything about a node.
    func isSilenced(_ subject: String) -> Bool {
        self.holds.holds(at: self.now).contains { $0.isActive(at: self.now) && $0.nodes.contains(NodeName(subject)) }
    }
}
