// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Writes the page of an outage: what is wrong, the cause, what is being done, and what was tried.
extension MonitorMachine {
    private static let symptomsListed = 10
    private static let findingsListed = 3

    mutating func report(
        _ group: [Problem],
        as severity: Severity,
        _ sightings: [Problem.Key: ProblemMachine.Sighting]
    ) {
        guard let first = group.min(by: { $0.since < $1.since }) else {
            return
        }
        let failed = group.filter { $0.key.source == .node }
        let (nodes, symptoms) = (failed.flatMap(\.nodes), group.filter { $0.finding != nil })
        let span = self.now.elapsed(since: first.since).rounded
        var sentences: [String] = []
        if let only = failed.first, failed.count == 1 {
            sentences.append("\(only.summary), and has been for \(span)")
        } else if !failed.isEmpty {
            let troubles = self.troubles(among: nodes).droppingFinalPeriod
            sentences.append(
                "\(nodes.count) nodes have failed within the last \(span)\(troubles.isEmpty ? "" : ". \(troubles)")"
            )
        }
        if let text = nodes.compactMap(self.lapse).first {
            sentences.append("The outage outlasts its hold: \(text)")
        }
        if !symptoms.isEmpty {
            let texts = symptoms.prefix(Self.symptomsListed).map { problem in
                let reporters = problem.finding.flatMap { $0.isShared ? $0.reporters.sorted().abbreviatedList : nil }
                return problem.summary + (reporters.map { ", as reported by \($0)" } ?? "")
            }
            let more = symptoms.count > texts.count ? "; and \(symptoms.count - texts.count) more" : ""
            sentences.append("\(failed.isEmpty ? "For \(span)" : "Also"): \(texts.joined(separator: "; "))\(more)")
        }
        let losses = self.losses
        if let loss = nodes.compactMap({ self.loss(of: $0, losses) }).first {
            sentences.append("Lost service: \(loss.text)")
        }
        // Only the findings name the nodes behind a service that a symptom shows to be lost.
        let isLost = symptoms.contains { $0.lostService != nil }
        let suspects =
            isLost && nodes.isEmpty ? self.services.findings.keys.sorted() : nodes + symptoms.flatMap(\.nodes)
        if let cause = self.cause(among: suspects), !sentences.joined().contains(cause.trimmingPrefix("Cause: ")) {
            sentences.append(cause)
        }
        // The repair of any node may restore a service that only a symptom shows to be lost.
        let keys = group.map(\.key) + (isLost ? self.problems.keys(of: .node) : [])
        let working = keys.lazy.compactMap { sightings[$0] }.first { $0.attempt != nil && $0.excuse == nil }
        let attempt = working?.attempt
        let reason = attempt ?? self.reasonForNoRun(on: failed.first ?? first, nodes)
        let subject = group.count == 1 ? "it" : "them"
        sentences.append(attempt == nil ? "Nothing is healing \(subject): \(reason)" : "Now: \(reason)")
        if let last = self.problems.open.values.filter({ $0.incident == first.incident }).flatMap(\.endedRuns)
            .max(by: { ($0.at, $0.run) < ($1.at, $1.run) })
        {
            sentences.append("Tried: run \(last.run), which ended as \(last.outcome.rawValue)")
        }
        let message = sentences.joined(separator: ". ") + "."
        for problem in group {
            self.problems.obstruct(problem.key, .unhandled, reason)
            self.problems.report(problem.key, severity, message)
            self.problems.open[problem.key]?.unsent?.askingRun = working?.askingRun
        }
    }

    /// Returns a sentence, without its period, with the first findings or else the service manager's first cause.
    func cause(among nodes: [NodeName]) -> String? {
        let findings = nodes.compactMap { self.services.findings[$0]?.printable }.prefix(Self.findingsListed)
        guard findings.isEmpty else {
            return "Cause: \(findings.joined(separator: "; "))"
        }
        return nodes.lazy.compactMap { node in self.services.cause(of: node).map { "Cause on \(node): \($0.printable)" }
        }
        .first
    }

    private func reasonForNoRun(on problem: Problem, _ nodes: [NodeName]) -> String {
        if let symptom = problem.finding?.symptom {
            guard let reader = self.runbooks.first(where: { $0.plan.triggers.contains { $0.reads(symptom: symptom) } })
            else {
                return "no watched runbook has a condition on \(symptom)"
            }
            return reader.holding.isEmpty
                ? "no trigger of '\(reader.name)' has fired for it; see 'selfheal why'" : Self.reason(spent: reader)
        }
        if nodes.contains(where: self.flaps.flapping.contains) {
            return "a flapping node triggers no runs until it is stable"
        }
        if let (runbook, time) = nodes.lazy.compactMap(self.pendingTrigger).first {
            return self.text(ofTriggerOf: runbook, at: time)
        }
        let named = Set(nodes)
        let stuck = self.problems.attempting.first { $0.obstacle != nil && !named.isDisjoint(with: $0.nodes) }
        if let runbook = stuck?.key.runbook, let obstacle = stuck?.obstacle {
            return "'\(runbook)': \(obstacle.text)"
        }
        return self.reasonForNoTrigger(on: nodes)
    }

    private static func reason(spent runbook: WatchedRunbook) -> String {
        "the trigger of '\(runbook.name)' has already fired, and fires again only after it has cleared"
    }

    private func reasonForNoTrigger(on nodes: [NodeName]) -> String {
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
            return Self.reason(spent: spent)
        }
        let names = runbooks.prefix(5).map { "'\($0.name)'" }.joined(separator: ", ")
        return "no trigger of \(names) has fired for \(nodes.count == 1 ? "it" : "them"); see 'selfheal why'"
    }
}
