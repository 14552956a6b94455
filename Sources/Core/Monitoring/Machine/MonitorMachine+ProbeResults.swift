// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProblemTracking
import RunActions
import RunPlan
import RunVocabulary
import WatchSettings

/// Passes each probe result to its node's record, and from there to the problems and the triggers.
extension MonitorMachine {
    mutating func healthChecked(_ reports: [ProbeReport], by monitor: String) {
        let heldCount = self.nodes.all(.held).count
        for report in reports {
            guard let node = report.target else { continue }
            var symptomMonitor = self.book.symptomMonitor(monitor, of: node)
            let isRecorded =
                !self.schedule.isFollowUp(of: node, by: monitor)
                || self.accepts(followUp: report.facts, of: node, by: &symptomMonitor)
            // A node that was removed in the meantime has no place.
            let place = self.schedule.answered(node, by: monitor, isRecorded: isRecorded, at: self.now)
            guard isRecorded else { continue }
            if report.facts[ProbeFailureKind.factName] != nil, report.facts["serving"] == nil,
                ProbeFailureKind(in: report.facts) == .overloaded
            {
                if let place { self.rounds.answered(place, at: self.now) }
                self.observeOverload(ProbeFailure(report.facts))
            } else if let symptomMonitor {
                self.takeSymptoms(report.facts, of: node, by: symptomMonitor)
            } else if let place {
                self.rounds.answered(place, at: self.now)
                self.takeHealth(report.facts, of: node, by: monitor)
            }
        }
        if self.nodes.all(.held).count != heldCount {
            self.excuseHeldNodes()
        }
        self.observeConnectivity()
        self.reviewOverload()
        for index in self.runbooks.indices where self.runbooks[index].isBehind {
            self.runbooks[index].clockReached(at: self.now)
        }
        self.reviewTriggerProblems()
    }

    private mutating func takeHealth(_ result: [String: Fact], of node: NodeName, by monitor: String) {
        let monitors = self.book.monitors(of: node)
        // Ignore a result from a monitor that a configuration change has removed.
        guard monitors.isEmpty ? result[Symptom.marker] == nil : monitors.contains(where: { $0.name == monitor }) else {
            return
        }
        var facts = self.book.take(result, about: node, by: monitor, at: self.now)
        let transition = self.nodes.see(health: result, merged: facts, of: node, by: monitor, at: self.now)
        if self.reconnection.pending.contains(node) {
            self.reconnection.see(self.nodes[node].health, of: node, at: self.now)
        }
        if transition.isSignificant, !self.isPassive {
            self.follow(transition, of: node, facts)
        }
        if self.nodes.state(of: node) != .up {
            facts["hung"] = .bool(self.nodes.all(.hung).contains(node))
        }
        // Healing a flapping node is unsafe, because its facts would change during the run.
        let seen =
            self.nodes.all(.flapping).contains(node)
            ? NodeObservation(node: node, facts: ["problem": .string(self.nodes.flappingText(of: node))], health: nil)
            : NodeObservation(node: node, facts: facts, health: self.health(of: node)?.fact)
        let isHeld = self.nodes.all(.held).contains(node)
        for index in self.runbooks.indices {
            self.runbooks[index].observe(seen, isHeld: isHeld, at: self.now)
        }
    }

    private mutating func follow(_ transition: NodeStates.Transition, of node: NodeName, _ facts: [String: Fact]) {
        if let change = transition.change {
            self.effects.append(.note(.health(node, change, problem: HealthModel.reason(in: facts))))
        }
        self.observeNode(node)
        if self.hasOutages {
            self.problems.wake(at: self.now + ProblemMachine.checkPause)
        }
        guard transition.hasBegunFlapping else {
            return
        }
        self.effects.append(.note(.flapping(node, self.nodes.flappingText(of: node))))
        if !self.nodes[node].isLooping(self.settings, at: self.now) {
            self.problems.reportFlapping(of: node, self.nodes.flappingText(of: node))
        }
    }

    private mutating func takeSymptoms(_ facts: [String: Fact], of node: NodeName, by monitor: NodeMonitor) {
        if self.nodes.see(symptoms: facts, of: node, by: monitor, at: self.now) {
            self.problems.wake(at: self.now + ProblemMachine.checkPause)
        }
        for symptom in monitor.symptoms ?? [] where self.settings.isFault(symptom.name) && !self.isPassive {
            let losesService = self.settings.lostService.contains(symptom.name)
            self.problems.observe(symptom, in: facts, of: node, losesService: losesService) { [nodes = self.nodes] in
                nodes[$0].stored.hasOutage
            }
        }
        self.book.take(symptoms: facts, of: node, by: monitor)
        let symptoms = MonitorResults.symptoms(in: facts, about: node, by: monitor)
        for index in self.runbooks.indices {
            self.runbooks[index].observe(symptoms: symptoms, of: node)
        }
    }

    /// Returns whether the guard rails have their inputs, and requests the missing ones at once.
    ///
    /// They are missing right after startup.
    mutating func ensureGuardRailInputs() -> Bool {
        guard self.hasProbedAllNodes else {
            self.schedule.expedite(self.nodes)
            return false
        }
        return self.settings.load == nil || self.load != nil || self.began + self.settings.staleAfter <= self.now
    }
}
