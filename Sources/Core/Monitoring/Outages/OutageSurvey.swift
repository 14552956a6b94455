// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProblemTracking
import RunPlan
import RunVocabulary
import WatchSettings

/// Reads from the records of the nodes how bad each outage is now, and what excuses it; it changes nothing.
struct OutageSurvey {
    /// A quorum or a role that has too few nodes which are seen to serve.
    struct Loss {
        let headline: String
        let text: String
        let since: Instant
        let isQuorum: Bool
    }

    private static let massHang = "most nodes do not answer"

    let nodes: NodeStates
    let inventory: Inventory
    let runbooks: [WatchedRunbook]
    let settings: MonitorSettings
    let isOnlyCluster: Bool
    let reconnection: Reconnection
    /// The start of the daemon.
    let began: Instant
    let now: Instant

    /// Returns the state of each outage whose subject this daemon has probed.
    func sightings(of outages: [Problem]) -> [Problem.Key: Sighting] {
        let losses = self.losses(around: outages.flatMap(\.nodes))
        let (blind, massHang) = (self.blindMonitors, self.nodes.massHang)
        let isUnsettled = outages.contains {
            $0.key.source == .node && self.nodes[NodeName($0.key.subject)].isUnsettled
        }
        var sightings: [Problem.Key: Sighting] = [:]
        for problem in outages {
            switch problem.outage?.subject {
            case .node: sightings[problem.key] = self.sighting(ofNode: problem, losses, massHang, isUnsettled)
            case .symptom(let finding): sightings[problem.key] = self.sighting(of: finding, problem)
            case .blindness:
                sightings[problem.key] = self.sighting(of: blind[problem.key, default: []], problem)
            case nil: break
            }
        }
        return sightings
    }

    private func sighting(
        ofNode problem: Problem,
        _ losses: [String: Loss],
        _ massHang: String?,
        _ isUnsettled: Bool
    ) -> Sighting? {
        let node = NodeName(problem.key.subject)
        let record = self.nodes[node]
        let headline = "\(node) \(record.stored.isFlapping ? "is flapping" : record.text)"
        var sighting = Sighting(
            harm: nil,
            since: record.failureStart(at: self.now),
            headline: headline,
            severity: .warning
        )
        switch record.state {
        case .unprobed: return nil
        case .up: break
        case .down: (sighting.harm, sighting.severity) = (.down, .critical)
        case .unreachable, .unreadable: sighting.harm = record.stored.hasOutage ? .degraded : nil
        }
        sighting.isRecovering = record.health.latest == .up
        if record.isLooping(self.settings, at: self.now) {
            sighting = Sighting(
                harm: .crashLoop,
                since: problem.since,
                headline: "\(node) is in a crash loop",
                severity: .critical
            )
        }
        // The page about our own connectivity is for the nodes that do not answer.
        let connectivity =
            record.state == .unreachable && massHang == nil
            ? self.nodes.connectivityProblem ?? self.reconnection.explanation(for: node) : nil
        // No repair starts during a mass hang, so it is as urgent as the loss of a role.
        let hang = (self.nodes.all(.inHang).contains(node) && losses.isEmpty ? massHang : nil).map {
            Loss(headline: Self.massHang, text: $0, since: sighting.since, isQuorum: false)
        }
        let loss = record.stored.hasOutage && connectivity == nil ? self.loss(of: node, losses) ?? hang : nil
        if let loss {
            (sighting.harm, sighting.since, sighting.severity) = (.lostService, loss.since, .critical)
            sighting.lostService = loss.headline
        }
        sighting.mayHideLoss = isUnsettled || connectivity != nil
        sighting.excuse =
            record.excuse(ofFailureSince: problem.since, losingQuorum: loss?.isQuorum == true, at: self.now)?.text
        sighting.leftBy = record.leftDownBy?.run
        if let lapse = record.leftDownBy, lapse.intends(failureSince: problem.since), loss == nil || lapse.isStandby {
            (sighting.excuse, sighting.isIntended) = (lapse.text, true)
        }
        if record.leftDownBy != nil || record.hold?.claim.map({ $0.until <= self.now }) == true {
            sighting.deadline = .immediate
        }
        if let work = record.stored.work.first {
            sighting.attempt = work.text
        } else if let connectivity {
            sighting.attempt = connectivity
        } else if let (runbook, time) = self.pendingTrigger(for: node) {
            let deadline = problem.clockStart + max(self.settings.deadline, self.settings.reportAfter)
            if time <= deadline || sighting.harm == .crashLoop || loss != nil {
                sighting.attempt = self.text(ofTriggerOf: runbook, at: time)
            } else {
                sighting.severity = .warning
            }
        }
        return sighting
    }

    private func sighting(of finding: Outage.Finding, _ problem: Problem) -> Sighting? {
        guard !finding.isStale || self.began + self.settings.lifetime(ofSymptomsIn: self.inventory) <= self.now else {
            return nil
        }
        var sighting = Sighting(harm: .degraded, since: problem.since, headline: problem.summary, severity: .warning)
        if self.settings.lostService.contains(finding.symptom) {
            (sighting.harm, sighting.severity, sighting.lostService) = (.lostService, .critical, problem.summary)
        }
        if finding.reporters.isEmpty {
            sighting.harm = nil
        }
        let records = (finding.isShared ? finding.reporters : problem.nodes).map { self.nodes[$0] }
        let excuses = records.compactMap { $0.excuse(ofFailureSince: problem.since, at: self.now) }
        if excuses.count == records.count || excuses.contains(where: { $0.claim?.isFullStop == true }) {
            sighting.excuse = excuses.first?.text
        }
        if records.allSatisfy({ $0.hold != nil }) {
            sighting.attempt = records.first?.hold?.text
        }
        for runbook in self.runbooks where sighting.attempt == nil {
            sighting.attempt = runbook.pendingUntil(forSymptom: finding.symptom).map {
                self.text(ofTriggerOf: runbook.name, at: $0)
            }
        }
        return sighting
    }

    func pendingTrigger(for node: NodeName) -> (runbook: String, time: Instant)? {
        self.runbooks.compactMap { runbook in runbook.pendingUntil(for: node).map { (runbook.name, $0) } }
            .min { $0.1 < $1.1 }
    }

    func text(ofTriggerOf runbook: String, at time: Instant) -> String {
        "the trigger of '\(runbook)' fires in \(time.elapsed(since: self.now).rounded)"
    }

    // MARK: Lost service

    /// Returns the roles of these nodes that have lost their quorum or their last serving node, by name.
    ///
    /// With `countingUnreadable`, it returns the losses that blind monitors could be hiding.
    func losses(around names: [NodeName], countingUnreadable: Bool = false) -> [String: Loss] {
        let nodes = names.compactMap { self.inventory[$0] }
        var losses: [String: Loss] = [:]
        for role in Set(nodes.flatMap(\.roles)) {
            if let (since, _) = self.shortage(
                among: self.inventory.nodes.filter { $0.roles.contains(role) },
                needing: 1,
                countingUnreadable
            ) {
                let text = "the role \(role) has no serving node"
                losses[role] = Loss(headline: text, text: text, since: since, isQuorum: false)
            }
        }
        for role in Set(nodes.flatMap(self.inventory.quorums)) {
            let voters = self.inventory.voters(of: role)
            let quorum = Inventory.quorum(voters: voters.count)
            if let (since, serving) = self.shortage(among: voters, needing: quorum, countingUnreadable) {
                let headline = "the quorum of \(role.name) is lost"
                let text = "\(headline) (\(serving) of \(voters.count) serving, quorum is \(quorum))"
                losses[role.name] = Loss(headline: headline, text: text, since: since, isQuorum: true)
            }
        }
        return losses
    }

    /// Returns the time since which too few nodes serve; one that has not been probed counts as serving.
    private func shortage(
        among nodes: [Node],
        needing needed: Int,
        _ countsUnreadable: Bool
    ) -> (since: Instant, serving: Int)? {
        let starts = nodes.compactMap { node -> Instant? in
            switch self.nodes.state(of: node.name) {
            case .unprobed, .up: return nil
            case .unreadable where !countsUnreadable && !self.nodes[node.name].stored.hasOutage: return nil
            case .down, .unreachable, .unreadable:
                let record = self.nodes[node.name]
                let blind = countsUnreadable ? record.stored.blindness.values.map(\.since) : []
                return blind.reduce(record.failureStart(at: self.now), min)
            }
        }
        return starts.sorted().dropFirst(nodes.count - needed).first.map { ($0, nodes.count - starts.count) }
    }

    func loss(of node: NodeName, _ losses: [String: Loss]) -> Loss? {
        guard !losses.isEmpty, let known = self.inventory[node] else {
            return nil
        }
        let quorums = self.inventory.quorums(of: known).compactMap { losses[$0.name] }
        return (quorums + known.roles.compactMap { losses[$0] }.filter { !$0.isQuorum }).first
    }
}
