// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProblemTracking
import RunPlan
import RunVocabulary

/// Gives the page of some outages their cause, and the reason that no trigger has fired.
extension OutageSurvey {
    func details(of group: [Problem]) -> OutageDetails {
        let nodes = group.filter { $0.key.source == .node }.flatMap(\.nodes)
        let symptoms = group.filter { $0.outage?.finding != nil }
        var details = OutageDetails(self.inaction(on: nodes, symptom: symptoms.first?.outage?.finding?.symptom, group))
        details.troubles = self.nodes.troubles(among: nodes).droppingFinalPeriod
        details.lapse = nodes.lazy.compactMap(self.nodes.lapse).first
        details.isLeftByRun = nodes.compactMap { self.nodes[$0].leftDownBy }.first?.run != nil
        details.loss = Self.text(of: self.losses(around: nodes)).map { loss in
            self.plannedWork(behindLossOf: nodes).map { "\(loss); \($0)" } ?? loss
        }
        // Only the findings name the nodes behind a service that a symptom shows to be lost.
        let isUnattributed = nodes.isEmpty && symptoms.contains { $0.outage?.harm == .lostService }
        details.cause = self.nodes.cause(
            among: isUnattributed ? self.nodes.all(.withFinding).sorted() : nodes + symptoms.flatMap(\.nodes)
        )
        // The page about a single node has its probe's words already.
        if details.cause == nil, nodes.count > 1,
            let node = nodes.sorted().first(where: { !self.nodes[$0].reason.isEmpty })
        {
            details.cause = "Cause on \(node): \(self.nodes[node].reason.prefix(200).printable)"
        }
        return details
    }

    /// Describes the work that keeps a node of a lost role out of service, because its end may restore the service.
    func plannedWork(behindLossOf nodes: [NodeName]) -> String? {
        let losses = self.losses(around: nodes)
        return self.nodes.all(.held).sorted().first {
            self.nodes.state(of: $0).isOutage && self.loss(of: $0, losses) != nil && !nodes.contains($0)
        }.flatMap { self.nodes[$0].hold?.text }
    }

    private static let lossesListed = 10

    /// Names the lost quorums, and then the roles without a serving node.
    private static func text(of losses: [String: Loss]) -> String? {
        let ordered = losses.sorted { ($0.value.isQuorum ? 0 : 1, $0.key) < ($1.value.isQuorum ? 0 : 1, $1.key) }
        let listed = ordered.prefix(self.lossesListed)
        let roles = listed.filter { !$0.value.isQuorum }.map(\.key)
        var texts = listed.filter { $0.value.isQuorum || roles.count == 1 }.map(\.value.text)
        if roles.count > 1 {
            texts.append("the roles \(roles.joined(separator: ", ")) have no serving node")
        }
        if ordered.count > listed.count {
            texts.append("and \(ordered.count - listed.count) more")
        }
        return texts.isEmpty ? nil : texts.joined(separator: "; ")
    }

    private func inaction(on nodes: [NodeName], symptom: String?, _ group: [Problem]) -> OutageDetails.Inaction {
        let flapping = self.nodes.all(.flapping)
        let stable = nodes.filter { !flapping.contains($0) }
        if let (runbook, time) = stable.lazy.compactMap(self.pendingTrigger).first {
            return .pending(self.text(ofTriggerOf: runbook, at: time))
        } else if stable.count < nodes.count {
            return .waiting("a flapping node triggers no runs until it is stable")
        } else if !nodes.isEmpty {
            return .unhandled(self.reasonForNoTrigger(on: nodes))
        }
        guard let symptom else {
            let command = (["selfheal probe monitors"] + group.flatMap(\.nodes).prefix(1).map(\.text)).joined(
                separator: " "
            )
            return .unhandled("failures can go unnoticed and are not repaired; see '\(command)'")
        }
        guard let reader = self.runbooks.first(where: { $0.plan.triggers.contains { $0.reads(symptom: symptom) } })
        else {
            return .unhandled("no watched runbook has a condition on \(symptom)")
        }
        return .unhandled(
            reader.holding.isEmpty
                ? "no trigger of '\(reader.name)' has fired for it; see 'selfheal why'" : Self.reason(spent: reader)
        )
    }

    private static func reason(spent runbook: WatchedRunbook) -> String {
        "the trigger of '\(runbook.name)' has already fired, and fires again only after it has cleared"
    }

    private func reasonForNoTrigger(on nodes: [NodeName]) -> String {
        let runbooks = self.runbooks.filter { !$0.plan.triggers.isEmpty && !$0.scope.isDisjoint(with: nodes) }
        guard !runbooks.isEmpty else {
            let subject = nodes.count == 1 ? "this node" : "these nodes"
            // Another monitor has the runbooks that span clusters.
            return self.isOnlyCluster
                ? "no watched runbook has a condition on \(subject)"
                : "no runbook of this cluster alone has a condition on \(subject); 'selfheal why' shows whether a failover will start"
        }
        let blind = runbooks.filter { !$0.silences.isEmpty }
        // A runbook that starts for single nodes is the one that would have healed it.
        if let blind = blind.first(where: { $0.plan.triggers.contains { $0.forEach != nil } }) ?? blind.first,
            nodes.contains(where: { self.nodes.state(of: $0).health == .unknown })
        {
            return "the trigger of '\(blind.name)' cannot be evaluated while the health of a node is unknown"
        }
        if let spent = runbooks.first(where: { $0.holding.contains { $0.subject == nil } }) {
            return Self.reason(spent: spent)
        }
        let names = runbooks.prefix(5).map { "'\($0.name)'" }.joined(separator: ", ")
        return "no trigger of \(names) has fired for \(nodes.count == 1 ? "it" : "them"); see 'selfheal why'"
    }
}
