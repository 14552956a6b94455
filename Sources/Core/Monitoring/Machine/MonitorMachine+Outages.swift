// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import WatchSettings

/// Describes each outage to the problem machine, which decides when it pages.
extension MonitorMachine {
    /// The number of nodes whose service managers are asked, and the shortest time between two questions to one.
    private static let inspectionLimit = 8
    private static let inspectionPause = Milliseconds.seconds(10)

    /// A quorum or a role that no longer serves.
    struct Loss {
        let headline: String
        let text: String
        let since: Instant
        let isQuorum: Bool
    }

    mutating func reviewOutages() {
        self.closeClearedSymptoms()
        guard !self.problems.outageKeys.isEmpty else {
            return
        }
        let sightings = self.sightings
        self.inspectServices(sightings)
        for (key, sighting) in sightings where key.source == .node && sighting.excuse != nil {
            self.services.forgetExits(of: NodeName(key.subject))
        }
        for (outages, severity) in self.problems.review(sightings) {
            self.report(outages, as: severity, sightings)
        }
        self.problems.wake(at: self.now + self.settings.every)
    }

    /// The state of each outage whose subject has been probed.
    var sightings: [Problem.Key: ProblemMachine.Sighting] {
        let keys = self.problems.outageKeys
        guard !keys.isEmpty else {
            return [:]
        }
        let (losses, attempts) = (self.losses, self.attempts)
        let window = self.maintenance.holdOfAllRunbooks(at: self.now)
        var sightings: [Problem.Key: ProblemMachine.Sighting] = [:]
        for problem in keys.compactMap({ self.problems.open[$0] }) {
            var sighting =
                problem.finding == nil ? self.sighting(ofNode: problem, losses) : self.sighting(ofSymptom: problem)
            let isHeld = problem.nodes.contains { self.held.excuse(of: $0) != nil }
            if sighting?.excuse == nil, !isHeld || sighting?.harm != .lostService {
                sighting?.excuse = window
            }
            if let attempt = attempts[problem.key] {
                sighting?.attempt = attempt.text
                sighting?.askingRun = attempt.asking
            }
            sightings[problem.key] = sighting
        }
        return sightings
    }

    private func sighting(ofNode problem: Problem, _ losses: [String: Loss]) -> ProblemMachine.Sighting? {
        let node = NodeName(problem.key.subject)
        guard let health = self.health(of: node) else {
            return nil
        }
        let state = self.flaps.flapping.contains(node) ? "flapping" : health == .down ? "down" : "unreachable"
        var sighting = ProblemMachine.Sighting(
            harm: health == .up ? nil : health == .down ? .down : .degraded,
            since: self.services.downSince(node) ?? self.now,
            headline: "\(node) is \(state)",
            severity: health == .down ? .critical : .warning,
            isRecovering: self.health.wasLastSeenUp(node)
        )
        if let start = self.services.loopStart(of: node, at: self.now) {
            (sighting.harm, sighting.since, sighting.isRecovering) = (.crashLoop, start, false)
            (sighting.headline, sighting.severity) = ("\(node) is in a crash loop", .critical)
        }
        // The page about our own connectivity is for the nodes that do not answer.
        let isUnseen = self.wasConnectivitySuspect && health == .unknown
        let loss = health == .up || isUnseen ? nil : self.loss(of: node, losses)
        if let loss {
            (sighting.harm, sighting.since, sighting.severity) = (.lostService, loss.since, .critical)
            sighting.lostService = loss.headline
        }
        if let hold = self.held.excuse(of: node) {
            let isPlanned = hold.isPlanned(for: node, failingSince: problem.since)
            let text = self.held.text(of: node, at: self.now)
            sighting.attempt = text
            sighting.excuse = isPlanned && (loss?.isQuorum != true || hold.isFullStop == true) ? text : nil
        } else if isUnseen {
            sighting.attempt = self.connectivityProblem
        } else if let (runbook, time) = self.pendingTrigger(for: node) {
            let deadline = problem.outage?.deadline(after: self.problems.deadline) ?? time
            let isInTime = time <= deadline || sighting.harm ?? .down > .down
            sighting.attempt = isInTime ? self.text(ofTriggerOf: runbook, at: time) : nil
            sighting.severity = isInTime ? sighting.severity : .warning
        }
        sighting.hasLapsed = self.held.lapsed[node] != nil
        return sighting
    }

    private func sighting(ofSymptom problem: Problem) -> ProblemMachine.Sighting? {
        guard let finding = problem.finding,
            !finding.isStale || self.began + self.settings.lifetime(ofSymptomsIn: self.inventory) <= self.now
        else {
            return nil
        }
        let harm: Harm = self.settings.lostService.contains(finding.symptom) ? .lostService : .degraded
        var sighting = ProblemMachine.Sighting(
            harm: finding.reporters.isEmpty ? nil : harm,
            since: problem.since,
            headline: problem.summary,
            severity: harm == .lostService ? .critical : .warning
        )
        sighting.lostService = harm == .lostService ? problem.summary : nil
        let reporters = finding.isShared ? finding.reporters : problem.nodes
        let holds = reporters.compactMap { node in self.held.excuse(of: node).map { (node: node, hold: $0) } }
        let planned = holds.filter { $0.hold.isPlanned(for: $0.node, failingSince: problem.since) }
        let text = holds.first.flatMap { self.held.text(of: $0.node, at: self.now) }
        sighting.attempt = holds.count == reporters.count ? text : nil
        if planned.count == reporters.count || planned.contains(where: { $0.hold.isFullStop == true }) {
            sighting.excuse = text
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

    /// Describes the run that works on each outage, is about to, or has only just ended.
    private var attempts: [Problem.Key: (text: String, asking: RunID?)] {
        var attempts: [Problem.Key: (text: String, asking: RunID?)] = [:]
        for key in [Problem.Source.trigger, .alert, .webhook].flatMap(self.problems.keys(of:)) {
            guard let problem = self.problems.open[key], let name = key.runbook else {
                continue
            }
            var keys = problem.outageKeys
            let text: String
            var asking: RunID?
            if let run = problem.runs.last {
                let known = self.runs.last { $0.run == run }
                asking = known?.isAsked == true ? run : nil
                let state = known?.isWaiting == true ? "is waiting; see 'selfheal show \(run)'" : "is in progress"
                text =
                    "run \(run) of '\(name)' \(asking == nil ? state : "waits for approval: selfheal approve \(run)")"
                // A run for a mass failure gets to each of its nodes in turn.
                let runbook = self.runbooks.first { $0.name == name && $0.plan.isForMassFailure }
                keys += key.subject.isEmpty ? runbook?.scope.map { Problem.Key(node: $0) } ?? [] : []
            } else if self.problems.starting.contains(key) {
                text = "a run of '\(name)' is starting"
            } else if problem.resolution == nil, problem.checkAt != nil, let last = problem.endedRuns.last {
                text = "run \(last.run) of '\(name)' has ended as \(last.outcome.rawValue)"
            } else if problem.resolution == nil, let obstacle = problem.obstacle,
                obstacle.kind.isWait || problem.unsent != nil
            {
                text = "'\(name)' is delayed: \(obstacle.text)"
                keys = keys.filter { self.problems.open[$0]?.incident == problem.incident }
            } else {
                continue
            }
            for key in keys {
                attempts[key] = attempts[key] ?? (text, asking)
            }
        }
        return attempts
    }

    // MARK: Lost service

    /// The roles that have lost their quorum or their last serving node, by name.
    var losses: [String: Loss] {
        let failing = self.problems.keys[.node, default: []].compactMap { self.inventory[NodeName($0.subject)] }
        var losses: [String: Loss] = [:]
        func add(_ role: String, of nodes: [Node], quorum: Int?) {
            let down = nodes.filter { self.isFailing($0.name) }
            guard nodes.count - down.count < quorum ?? 1 else {
                return
            }
            let since = down.compactMap { self.services.downSince($0.name) }.sorted()
                .dropFirst(nodes.count - (quorum ?? 1)).first
            let headline = quorum == nil ? "the role \(role) has no serving node" : "the quorum of \(role) is lost"
            let counts = quorum.map { " (\(nodes.count - down.count) of \(nodes.count) serving, quorum is \($0))" }
            losses[role] = Loss(
                headline: headline,
                text: headline + (counts ?? ""),
                since: since ?? self.now,
                isQuorum: quorum != nil
            )
        }
        for role in Set(failing.flatMap(\.roles)) {
            add(role, of: self.inventory.nodes.filter { $0.roles.contains(role) }, quorum: nil)
        }
        for role in Set(failing.flatMap(self.inventory.quorums)) {
            let voters = self.inventory.voters(of: role)
            add(role.name, of: voters, quorum: Inventory.quorum(voters: voters.count))
        }
        return losses
    }

    func loss(of node: NodeName, _ losses: [String: Loss]) -> Loss? {
        guard !losses.isEmpty, let known = self.inventory[node] else {
            return nil
        }
        let quorums = self.inventory.quorums(of: known).compactMap { losses[$0.name] }
        return quorums.first ?? known.roles.compactMap { losses[$0] }.first { !$0.isQuorum }
    }

    // MARK: Causes

    /// Asks the service managers of the first nodes that are down for the cause, and for their restarts.
    private mutating func inspectServices(_ sightings: [Problem.Key: ProblemMachine.Sighting]) {
        let nodes = sightings.compactMap { key, sighting -> Node? in
            guard key.source == .node, sighting.excuse == nil, self.health(of: NodeName(key.subject)) == .down,
                let outage = self.problems.open[key]?.outage, self.now <= outage.deadline(after: self.problems.deadline)
            else {
                return nil
            }
            return self.inventory[NodeName(key.subject)].flatMap { $0.ssh == nil ? nil : $0 }
        }
        let pause = max(self.settings.every, Self.inspectionPause)
        for node in nodes.sorted(by: { $0.name < $1.name }).prefix(Self.inspectionLimit)
        where !self.inventory.ownServices(of: node).isEmpty
            && self.services.beginInspection(of: node.name, every: pause, at: self.now)
        {
            self.effects.append(.inspect(node.name))
        }
    }
}
