// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
package import RunVocabulary

/// Writes the page of an outage: what is wrong, the cause, what is being done, and what was tried.
extension ProblemMachine {
    private static let symptomsListed = 10

    mutating func report(
        _ group: [Problem],
        as severity: Severity,
        _ sightings: [Problem.Key: Sighting],
        _ details: OutageDetails
    ) {
        guard let first = group.min(by: { $0.since < $1.since }) else {
            return
        }
        let span = self.now.elapsed(since: first.since).rounded
        let situation = Self.sentences(about: group, lasting: span, details).joined(separator: ". ")
        // The repair of any node may restore a service that only a symptom shows to be lost.
        let isLost = group.contains { $0.outage?.finding != nil && $0.outage?.harm == .lostService }
        let keys = group.map(\.key) + (isLost ? self.keys(of: .node) : [])
        let working = keys.lazy.compactMap { sightings[$0] }.first { $0.attempt != nil && $0.excuse == nil }
        let isBlind = group.allSatisfy { $0.outage?.subject == .blindness }
        let lead = isBlind ? "Until this is fixed," : "Nothing is healing \(group.count == 1 ? "it" : "them"):"
        let pending: String? = if case .pending(let text) = details.inaction { text } else { nil }
        let action =
            (working?.attempt ?? pending).map { "Now: \($0)" } ?? "\(lead) \(self.reasonForNoRun(on: group, details))"
        let parts = self.history(of: first, cause: details.cause).briefing(
            situation,
            action: action,
            orElse: "selfheal status"
        )
        let isOverdue = working == nil || first.clockStart + self.settings.deadline <= self.now
        for problem in group {
            // The reason is derived whenever it is read.
            self.obstruct(problem.key, .unhandled, "")
            self.record(.outage(parts, severity, isOverdue: isOverdue), of: problem.key)
            self.open[problem.key]?.pages.unsent?.askingRun = working?.askingRun
        }
    }

    private static func sentences(
        about group: [Problem],
        lasting span: String,
        _ details: OutageDetails
    ) -> [String] {
        let (failed, symptoms) = (group.filter { $0.key.source == .node }, group.filter { $0.key.source == .symptom })
        var sentences: [String] = []
        if failed.count == 1 {
            sentences.append("\(failed[0].summary), and has been for \(span)")
        } else if !failed.isEmpty {
            sentences += [
                "\(failed.count) nodes have \(details.loss == nil ? "failed" : "stopped serving") within the last \(span)",
                details.troubles,
            ].filter {
                !$0.isEmpty
            }
        }
        if let text = details.lapse {
            sentences.append(details.isLeftByRun ? text : "The outage outlasts its hold: \(text)")
        }
        if !symptoms.isEmpty {
            let texts = symptoms.prefix(self.symptomsListed).map { problem in
                guard let finding = problem.outage?.finding, finding.isShared else {
                    return problem.summary
                }
                return "\(problem.summary), as reported by \(finding.reporters.sorted().abbreviatedList)"
            }
            let more = symptoms.count > texts.count ? "; and \(symptoms.count - texts.count) more" : ""
            sentences.append("\(failed.isEmpty ? "For \(span)" : "Also"): \(texts.joined(separator: "; "))\(more)")
        }
        if let loss = details.loss {
            sentences.append("Lost service: \(loss)")
        }
        return sentences
    }

    package func reasonForNoRun(on group: [Problem], _ details: OutageDetails) -> String {
        switch details.inaction {
        case .pending(let reason), .waiting(let reason): return reason
        case .unhandled(let reason):
            let nodes = Set(group.filter { $0.key.source == .node }.flatMap(\.nodes))
            let stuck = self.attempting.first { $0.obstacle != nil && !nodes.isDisjoint(with: $0.nodes) }
            guard let runbook = stuck?.key.runbook, let obstacle = stuck?.obstacle else {
                return reason
            }
            return "'\(runbook)': \(obstacle.text)"
        }
    }

    /// Returns the outages that a notification about these problems names: their own, and those that they attempt.
    func outages(namedBy group: [Problem]) -> [Problem] {
        var seen: Set<Problem.Key> = []
        return group.flatMap { problem in
            problem.outage != nil
                ? [problem]
                : problem.outageKeys.compactMap { self.open[$0] }
                    .filter { $0.incident == problem.incident && $0.outage?.harm != nil }
        }.filter { seen.insert($0.key).inserted }
    }

    /// Names the subject and the harm of the attempt for which a run starts, if they are known.
    package func headline(
        of key: Problem.Key,
        with others: Set<NodeName>,
        _ sightings: [Problem.Key: Sighting]
    ) -> String? {
        guard let problem = self.open[key] else {
            return nil
        }
        let added = others.sorted().map { Problem.Key(node: $0) }.filter { !problem.outageKeys.contains($0) }
        let outages = (problem.outageKeys + added).compactMap { key -> Problem? in
            var outage = self.open[key]
            if let sighting = sightings[key] {
                outage?.outage?.see(sighting, at: self.now)
            }
            return outage
        }
        return outages.isEmpty && key.source != .trigger ? problem.summary : Self.headline(of: outages)
    }

    /// Names the subjects and the harm of some outages in a few words.
    package static func headline(of problems: [Problem]) -> String? {
        let outages = problems.compactMap(\.outage)
        let harm = outages.compactMap(\.harm).max()
        guard let worst = outages.first(where: { $0.harm == harm }) else {
            return nil
        }
        let nodes = problems.filter { $0.key.source == .node }
        guard let first = nodes.first?.outage else {
            return outages.count > 1 ? "\(worst.headline), and \(outages.count - 1) more" : worst.headline
        }
        guard nodes.count > 1 else {
            return [first.headline, worst.lostService].compactMap { $0 }.joined(separator: "; ")
        }
        // The survivors of a lost quorum run, but do not serve.
        let state =
            worst.lostService != nil
            ? "not serving" : nodes.allSatisfy { $0.severity == .critical } ? "down" : "failing"
        let subject = "\(nodes.flatMap(\.nodes).sorted().abbreviatedList) are \(state)"
        let losses = Set(nodes.compactMap(\.outage?.lostService))
        return [losses.count > 1 ? "\(losses.count) services are lost" : worst.lostService, subject].compactMap { $0 }
            .joined(separator: ": ")
    }
}
