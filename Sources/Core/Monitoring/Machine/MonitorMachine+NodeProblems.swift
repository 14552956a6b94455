// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
import RunPlan
import RunVocabulary

/// Opens and closes the problems of nodes.
extension MonitorMachine {
    /// Opens or closes the problem of a node after a probe result.
    mutating func observeNode(_ node: NodeName, _ facts: [String: Fact]? = nil) {
        let key = Problem.Key(node: node)
        guard let health = self.health(of: node) else {
            return
        }
        let isLooping = self.services.loopStart(of: node, at: self.now) != nil
        if isLooping {
            self.openNodeProblem(node, .critical, "\(node) is in a crash loop")
        } else if self.flaps.flapping.contains(node) {
            self.problems.wake(at: self.now + ProblemMachine.checkPause)
        } else if health == .up {
            self.closeNodeProblem(key, "\(node) is up again")
        } else {
            self.openNodeProblem(node, health == .down ? .critical : .warning, Self.summary(of: node, health, facts))
        }
    }

    private mutating func openNodeProblem(_ node: NodeName, _ severity: Severity, _ summary: String) {
        let key = Problem.Key(node: node)
        let since = self.services.firstFailure(of: node)
        let isNew = self.problems.open[key] == nil
        self.problems.observeOutage(key, severity, summary, since: since ?? self.now)
        guard isNew else {
            return
        }
        self.problems.open[key]?.nodes = [node]
        self.problems.open[key]?.identity = self.inventory[node]?.identity
        // A monitor of symptoms may have been the first to notice the same failure.
        for symptom in self.symptomProblems(of: node) where symptom.outage?.reported == nil {
            self.problems.resolve(symptom.key, "\(node) is no longer up", isRecovery: false)
        }
    }

    /// Keeps the reason for an unreachable node current, because other nodes take a while to notice its absence.
    mutating func refreshUnreachable(_ node: NodeName, _ facts: [String: Fact]) {
        let (key, summary) = (Problem.Key(node: node), Self.summary(of: node, .unknown, facts))
        if let known = self.problems.open[key], known.summary != summary, known.severity == .warning,
            !self.flaps.flapping.contains(node), HealthModel.health(in: facts) == .unknown
        {
            self.problems.open[key]?.summary = summary
        }
    }

    private static func summary(of node: NodeName, _ health: HealthModel.Health, _ facts: [String: Fact]?) -> String {
        let reason = facts.map(HealthModel.reason).flatMap { $0.isEmpty ? nil : " (\($0.prefix(200)))" } ?? ""
        return "\(node) is \(health == .down ? "down" : "unreachable")\(reason)"
    }

    mutating func observeFlapping(_ node: NodeName, _ text: String) {
        let key = Problem.Key(node: node)
        guard self.services.loopStart(of: node, at: self.now) == nil else {
            return
        }
        self.openNodeProblem(node, .warning, text)
        self.problems.open[key]?.headline = "\(node) is flapping"
        self.problems.obstruct(key, .flapping, "it triggers no runs until it is stable")
        self.problems.report(
            key,
            .warning,
            "\(text). Its health counts as unknown until it is stable, so it triggers no runs."
        )
    }

    /// Closes the problem of a node or a symptom, and tells the channels that cannot resolve a page.
    mutating func closeNodeProblem(_ key: Problem.Key, _ observation: String) {
        if let problem = self.problems.open[key], problem.isReported, problem.unsent == nil {
            var notice = MonitorNotice(
                severity: .info,
                runbook: nil,
                message: "\(observation).",
                incident: problem.incident
            )
            (notice.title, notice.source, notice.cluster) = (observation, .outage, self.problems.cluster)
            self.problems.notify(notice)
        }
        self.problems.resolve(key, observation)
    }

    /// Moves the problems of renamed nodes to their new names, and closes those whose subject is no longer monitored.
    mutating func followInventory() {
        let members = Set(self.schedule.nodes)
        let gone = self.problems.keys(of: .node).filter { !members.contains(NodeName($0.subject)) }
        let successors = Dictionary(grouping: gone.isEmpty ? [] : self.inventory.nodes, by: \.identity)
        for key in gone {
            if let same = self.problems.open[key]?.identity.flatMap({ successors[$0] }), same.count == 1,
                members.contains(same[0].name), self.problems.open[Problem.Key(node: same[0].name)] == nil
            {
                self.problems.rename(key, to: same[0].name)
            } else {
                self.problems.resolve(key, "\(key.subject) is no longer monitored", isRecovery: false)
            }
        }
        self.closeProblemsOfRemovedSymptoms()
    }
}
