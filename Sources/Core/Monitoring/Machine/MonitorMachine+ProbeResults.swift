// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary
import WatchSettings

// Turns the results of probes into health, symptoms and problems.
extension MonitorMachine {
    mutating func healthChecked(_ reports: [ProbeReport], by monitor: String) {
        var hasSettledNodes = false
        for report in reports {
            if self.takeSymptoms(report, by: monitor) {
                continue
            }
            // Ignore a node that was removed in the meantime.
            guard let node = report.target, let place = self.schedule.answered(node, by: monitor) else {
                continue
            }
            self.rounds.answered(place, at: self.now)
            let monitors = self.book.monitors(of: node)
            // Ignore a result from a monitor that a configuration change has removed.
            guard
                monitors.isEmpty
                    ? report.facts[Symptom.marker] == nil : monitors.contains(where: { $0.name == monitor })
            else {
                continue
            }
            let facts = self.book.take(report.facts, about: node, by: monitor, at: self.now)
            let isServing = report.facts["serving"] == .bool(true)
            let hasExited = !isServing && self.showsExit(report.facts, of: node)
            let (health, change) = self.health.see(node, report.facts, by: monitor, among: monitors)
            if !isServing {
                self.services.seeFailure(of: node, isUp: health ?? .up == .up, hasExited: hasExited, at: self.now)
            } else if !self.services.isEmpty, health == .up {
                self.services.seeUp(node, at: self.now)
            }
            if let change {
                self.hasChanged(change, of: node, facts)
            }
            // The first result after a restart is no change if the node is up.
            if !self.isPassive,
                change != nil || hasExited || health == .up && self.problems.keys[.node]?.isEmpty == false
            {
                self.observeNode(node, facts)
            } else if !self.isPassive, health == .unknown {
                self.refreshUnreachable(node, facts)
            }
            if !self.held.isEmpty, self.held.see(node, self.health, at: self.now) {
                hasSettledNodes = true
                self.problems.wake(at: self.now + ProblemMachine.checkPause)
            }
            var seen = NodeObservation(node: node, facts: facts, health: health?.fact)
            if self.flaps.flapping.contains(node), let text = self.flaps.text(node, self.settings) {
                seen = NodeObservation(node: node, facts: ["problem": .string(text)], health: nil)
            }
            let isHeld = self.held.excuse(of: node) != nil
            for index in self.runbooks.indices {
                self.runbooks[index].observe(seen, isHeld: isHeld, at: self.now)
            }
        }
        if hasSettledNodes {
            self.excuseHeldNodes()
        }
        self.observeConnectivity()
        for index in self.runbooks.indices where self.runbooks[index].isBehind {
            self.runbooks[index].clockReached(at: self.now)
        }
        self.reviewTriggerProblems()
    }

    /// Whether a node that was serving now refuses connections, and no hold or window explains that.
    private func showsExit(_ facts: [String: Fact], of node: NodeName) -> Bool {
        facts["serving"] == .bool(false) && facts["answered"] == .bool(false) && self.health.wasLastSeenUp(node)
            && self.held.excuse(of: node) == nil && self.maintenance.holdOfAllRunbooks(at: self.now) == nil
    }

    /// Passes a report to the triggers if its monitor reports symptoms, and returns whether it does.
    private mutating func takeSymptoms(_ report: ProbeReport, by monitor: String) -> Bool {
        guard let node = report.target, let symptoms = self.book.symptoms(in: report.facts, about: node, by: monitor)
        else {
            return false
        }
        _ = self.schedule.answered(node, by: monitor)
        if let finding = symptoms[Symptom.factName(Symptom.finding)] {
            self.services.findings[node] = if case .string(let text) = finding, !text.isEmpty { text } else { nil }
        }
        if !self.isPassive {
            self.observeSymptoms(in: report.facts, of: node)
        }
        for index in self.runbooks.indices {
            self.runbooks[index].observe(symptoms: symptoms, of: node)
        }
        return true
    }

    private mutating func hasChanged(_ change: HealthModel.Health, of node: NodeName, _ facts: [String: Fact]) {
        // The restarts during maintenance are not flapping.
        let flaps = self.held.excuse(of: node) == nil && self.flaps.changed(node, at: self.now, self.settings)
        guard !self.isPassive else {
            return
        }
        self.effects.append(.note(.health(node, change, problem: HealthModel.reason(in: facts))))
        if flaps, let text = self.flaps.text(node, self.settings) {
            self.effects.append(.note(.flapping(node, text)))
            self.observeFlapping(node, text)
        }
    }

    /// Returns whether the guard rails have their inputs, and requests the missing ones at once.
    ///
    /// They are missing right after startup.
    mutating func ensureGuardRailInputs() -> Bool {
        guard self.hasProbedAllNodes else {
            self.schedule.expedite(self.health)
            return false
        }
        return self.settings.load == nil || self.load != nil || self.began + self.settings.staleAfter <= self.now
    }
}
