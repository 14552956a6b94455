// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Reports the nodes that are not up, unless a run or another problem accounts for them.
extension MonitorMachine {
    /// Opens or closes the problem of a node after a probe result.
    mutating func observeNode(_ node: NodeName, _ facts: [String: Fact]? = nil) {
        let key = Problem.Key(.node, node.text)
        guard let health = self.health(of: node), !self.flaps.flapping.contains(node) else {
            return
        }
        guard health != .up else {
            return self.closeNodeProblem(key, "\(node) is up again")
        }
        let known = self.problems.open[key]
        self.problems.observe(key, health == .down ? .critical : .warning, Self.summary(of: node, health, facts))
        self.problems.open[key]?.nodes = [node]
        let hasWorsened = known?.severity == .warning && health == .down && known?.obstacle != nil
        if known == nil || known?.obstacle?.kind == .flapping || hasWorsened {
            self.problems.clearObstacle(of: key)
            self.problems.check(key, at: self.now + self.problems.delay)
        }
    }

    /// Keeps the reason for an unreachable node current, because other nodes take a while to notice its absence.
    mutating func refreshUnreachable(_ node: NodeName, _ facts: [String: Fact]) {
        let (key, summary) = (Problem.Key(.node, node.text), Self.summary(of: node, .unknown, facts))
        if let known = self.problems.open[key], known.summary != summary, !self.flaps.flapping.contains(node),
            HealthModel.health(in: facts) == .unknown
        {
            self.problems.open[key]?.summary = summary
        }
    }

    private static func summary(of node: NodeName, _ health: HealthModel.Health, _ facts: [String: Fact]?) -> String {
        let reason = facts.map(HealthModel.reason).flatMap { $0.isEmpty ? nil : " (\($0.prefix(200)))" } ?? ""
        return "\(node) is \(health == .down ? "down" : "unreachable")\(reason)"
    }

    mutating func observeFlapping(_ node: NodeName, _ text: String) {
        let key = Problem.Key(.node, node.text)
        self.problems.observe(key, .warning, text)
        self.problems.open[key]?.nodes = [node]
        self.problems.open[key]?.checkAt = nil
        self.problems.obstruct(key, .flapping, "it triggers no runs until it is stable")
        self.problems.report(
            key,
            .warning,
            "\(text). Its health counts as unknown until it is stable, so it triggers no runs."
        )
    }

    /// Closes the problem of a node, and tells the channels that cannot resolve a page.
    mutating func closeNodeProblem(_ key: Problem.Key, _ observation: String) {
        if let problem = self.problems.open[key], problem.isReported, problem.unsent == nil {
            self.problems.notify(
                MonitorNotice(severity: .info, runbook: nil, message: "\(observation).", incident: problem.incident)
            )
        }
        self.problems.resolve(key, observation)
    }

    /// Notifies operators of the nodes whose delay is over, together with those that failed with them.
    mutating func checkNodeProblems() {
        let waiting = self.problems.keys[.node, default: []].compactMap { self.problems.open[$0] }
            .filter { $0.checkAt != nil }
        let incidents = Set(waiting.filter { $0.checkAt ?? self.now <= self.now }.map(\.incident))
        guard !incidents.isEmpty else {
            return
        }
        let coverage = self.coverage
        var (due, reported) = ([Problem](), Set<String>())
        for problem in waiting where incidents.contains(problem.incident) {
            let node = NodeName(problem.key.subject)
            let (isCovered, isRecovering) = (self.cover(of: node, coverage) != nil, self.health.wasLastSeenUp(node))
            if problem.checkAt ?? self.now > self.now {
                due += isCovered || problem.wasCovered || isRecovering ? [] : [problem]
            } else if isRecovering {
                self.problems.check(problem.key, at: self.now + self.settings.every)
            } else if isCovered || problem.wasCovered {
                // The probes need time to show that a run has brought the node back.
                self.problems.open[problem.key]?.wasCovered = isCovered
                self.problems.check(problem.key, at: self.now + self.problems.settleTime)
            } else {
                due.append(problem)
                reported.insert(problem.incident)
            }
        }
        for incident in reported.sorted() {
            self.report(nodes: due.filter { $0.incident == incident }.sorted { $0.key.subject < $1.key.subject })
        }
    }

    private mutating func report(nodes group: [Problem]) {
        guard let first = group.min(by: { $0.since < $1.since }) else {
            return
        }
        let nodes = group.flatMap(\.nodes)
        let lostQuorum = nodes.filter { self.held.excuse(of: $0) != nil }.compactMap { self.lostQuorum(of: $0) }.first
        let hold = nodes.compactMap { self.held.text(of: $0, at: self.now) ?? self.lapse(on: $0) }.first
        let reason = (hold ?? self.reasonForNoRun(on: nodes)) + (lostQuorum.map { ", but \($0)" } ?? "")
        let span = self.now.elapsed(since: first.since).rounded
        let message =
            group.count == 1
            ? "\(first.summary), and has been for \(span). Nothing is healing it: \(reason)."
            : "\(nodes.count) nodes have failed within the last \(span). \(self.troubles(among: nodes))"
                + "Nothing is healing them: \(reason)."
        for problem in group {
            self.problems.open[problem.key]?.checkAt = nil
            self.problems.obstruct(problem.key, .unhandled, reason)
            self.problems.report(problem.key, lostQuorum == nil ? problem.severity : .critical, message)
        }
    }

    private func reasonForNoRun(on nodes: [NodeName]) -> String {
        let runbooks = self.runbooks.filter { !$0.plan.triggers.isEmpty && !$0.scope.isDisjoint(with: nodes) }
        guard !runbooks.isEmpty else {
            let subject = nodes.count == 1 ? "this node" : "these nodes"
            // Another monitor has the runbooks that span clusters.
            return self.label == nil
                ? "no watched runbook has a condition on \(subject)"
                : "no runbook of this cluster alone has a condition on \(subject); 'selfheal why' shows whether a failover will start"
        }
        let blind = runbooks.filter { !$0.silences.isEmpty }
        // A runbook that starts for single nodes is the one that would have healed it.
        if let blind = blind.first(where: { $0.plan.triggers.contains { $0.forEach != nil } }) ?? blind.first,
            nodes.contains(where: { self.health(of: $0) == .unknown })
        {
            return "the trigger of '\(blind.name)' cannot be evaluated for a node that does not answer"
        }
        if let spent = runbooks.first(where: { $0.holding.contains { $0.subject == nil } }) {
            return "the trigger of '\(spent.name)' has already fired, and fires again only after it has cleared"
        }
        let names = runbooks.prefix(5).map { "'\($0.name)'" }.joined(separator: ", ")
        return "no trigger of \(names) has fired for \(nodes.count == 1 ? "it" : "them"); see 'selfheal why'"
    }

    /// The explanations of node failures that do not depend on the node.
    struct Coverage {
        /// The nodes that an attended problem accounts for.
        var explained: Set<NodeName> = []
        /// The unfinished run that has changed each node.
        var changed: [NodeName: RunID] = [:]
        var maintenance: String?
    }

    enum Cover {
        case problem
        case hold(String)
        case run(RunID)
        case maintenance(String)
        case pendingTrigger(runbook: String, until: Instant)
    }

    var coverage: Coverage {
        var coverage = Coverage()
        let queued = Set(self.runbooks.flatMap { runbook in runbook.firings.map { runbook.key(of: $0.subject) } })
        for source in [Problem.Source.trigger, .alert, .webhook] {
            for key in self.problems.keys[source] ?? [] {
                guard let problem = self.problems.open[key], problem.resolution == nil else {
                    continue
                }
                let hasRun = !problem.runs.isEmpty || self.problems.starting.contains(key) || problem.checkAt != nil
                if hasRun || problem.isReported || queued.contains(key) {
                    coverage.explained.formUnion(Set(problem.nodes).subtracting(problem.recoveredNodes))
                }
            }
        }
        for index in self.runs.indices where self.runs[index].ended == nil {
            for node in self.runs[index].changedNodes {
                coverage.changed[node] = self.runs[index].run
            }
        }
        coverage.maintenance = self.maintenance.holdOfAllRunbooks(at: self.now)
        return coverage
    }

    /// Returns the reason that a node's failure needs no notification of its own, if there is one.
    func cover(of node: NodeName, _ coverage: Coverage) -> Cover? {
        if coverage.explained.contains(node) || self.wasConnectivitySuspect && self.health(of: node) == .unknown {
            return .problem
        }
        if let text = self.held.text(of: node, at: self.now) {
            return self.lostQuorum(of: node) == nil ? .hold(text) : nil
        }
        if let run = coverage.changed[node] {
            return .run(run)
        }
        if let text = coverage.maintenance {
            return .maintenance(text)
        }
        for runbook in self.runbooks {
            if let until = runbook.pendingUntil(for: node) {
                return .pendingTrigger(runbook: runbook.name, until: until)
            }
        }
        return nil
    }
}
