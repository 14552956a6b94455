// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProblemTracking
import RunCore
import RunPlan
package import RunVocabulary
import WatchSettings

/// Passes what the records of the nodes show to the problem machine, which decides when it pages.
extension MonitorMachine {
    /// The number of nodes whose service managers are asked at a time.
    private static let inspectionLimit = 8

    var survey: OutageSurvey {
        OutageSurvey(
            nodes: self.nodes,
            inventory: self.inventory,
            runbooks: self.runbooks,
            settings: self.settings,
            isOnlyCluster: self.label == nil,
            reconnection: self.reconnection,
            began: self.began,
            now: self.now
        )
    }

    /// Whether an outage is open, or a blind monitor is about to open one.
    var hasOutages: Bool {
        self.problems.count(of: .node) + self.problems.count(of: .symptom) > 0 || !self.nodes.all(.blind).isEmpty
    }

    /// Opens, updates or closes the outage of a node by its record.
    mutating func observeNode(_ name: NodeName) {
        let (record, key) = (self.nodes[name], Problem.Key(node: name))
        guard !self.isPassive, record.state != .unprobed, let node = self.inventory[name] else {
            return
        }
        let (severity, summary): (Severity, String)
        if record.isLooping(self.settings, at: self.now) {
            (severity, summary) = (.critical, "\(name) is in a crash loop")
        } else if record.stored.isFlapping {
            (severity, summary) = (.warning, self.nodes.flappingText(of: name))
        } else if record.stored.hasOutage {
            let reason = record.reason.isEmpty ? "" : " (\(record.reason.prefix(200)))"
            (severity, summary) = (
                record.state == .down ? .critical : .warning,
                "\(name) \(record.text)\(reason.replacing("(unreachable: ", with: "("))"
            )
        } else {
            return self.problems.observeRecovery(key, "\(name) \(record.state == .up ? "is up" : "answers") again")
        }
        if self.problems.open[key]?.summary != summary {
            let since = record.failureStart(at: self.now)
            let isExcused = record.excuse(ofFailureSince: since, at: self.now) != nil
            self.problems.observeOutage(of: node, severity, summary, since: since, isExcused: isExcused)
        }
    }

    /// Opens an outage for each cause that blinds monitors, and closes the others.
    private mutating func observeBlindness() {
        let blind = self.isPassive ? [:] : self.survey.blindMonitors
        for key in self.problems.keys(of: .symptom) where blind[key] == nil {
            guard let problem = self.problems.open[key], problem.outage?.subject == .blindness else { continue }
            if problem.nodes.contains(where: { self.inventory[$0] == nil || self.nodes[$0].hasBlindMonitor }) {
                self.problems.resolve(key, "no required monitor fails for this cause any more", isRecovery: false)
            } else {
                self.problems.observeRecovery(key, "the monitors can read their nodes again")
            }
        }
        for (key, monitors) in blind.sorted(by: { $0.key.subject < $1.key.subject }) {
            // The words of a node that has failed since then are about that failure.
            let serving = monitors.filter { !self.nodes[$0.node].stored.hasOutage }
            guard let words = (serving + monitors).lazy.compactMap(\.words).first else { continue }
            self.problems.observeBlindness(
                key,
                of: monitors.nodes,
                "\(monitors.headline): \(words.printable)",
                since: monitors[0].since
            )
        }
    }

    mutating func reviewOutages() {
        for key in self.problems.keys(of: .node) {
            self.observeNode(NodeName(key.subject))
        }
        self.observeBlindness()
        self.problems.closeClearedSymptoms()
        let sightings = self.sightings
        self.inspectServices(sightings)
        self.problems.review(sightings, details: self.survey.details)
        if self.hasOutages {
            self.problems.wake(at: self.now + self.settings.every)
        }
    }

    /// The state of each outage whose subject has been probed, with the attempt on it.
    var sightings: [Problem.Key: Sighting] {
        let outages = self.problems.outages
        guard !outages.isEmpty else {
            return [:]
        }
        var sightings = self.survey.sightings(of: outages)
        for (node, text) in self.spanningAttempts where sightings[Problem.Key(node: node)]?.excuse == nil {
            sightings[Problem.Key(node: node)]?.attempt = text
        }
        // A hold lapses just before the end of its run is reported, and the page needs that run's error.
        for (key, sighting) in sightings where sighting.leftBy.flatMap({ self.problems.owners[$0] }) != nil {
            sightings[key]?.deadline = .pageAfter
        }
        for (key, attempt) in self.attempts {
            sightings[key]?.attempt = attempt.text
            sightings[key]?.askingRun = attempt.asking
        }
        return sightings
    }

    /// Describes the pending trigger or the run for each failing node, for the monitors of the single clusters.
    package var attemptsByNode: [NodeName: String] {
        var texts: [NodeName: String] = [:]
        for runbook in self.runbooks {
            let asks = runbook.plan.autonomy == .approve
            for node in runbook.scope where self.isFailing(node) && runbook.plan.autonomy != .observe {
                guard let time = runbook.pendingUntil(for: node) else { continue }
                let start = asks ? "approval for '\(runbook.name)' will be asked" : "'\(runbook.name)' will start"
                let clock = CivilDateTime(seconds: (time + self.clockOffset).milliseconds / 1_000).timeText
                texts[node] = "unless the outage ends, \(start) at \(clock) UTC"
            }
        }
        for (key, attempt) in self.attempts where key.source == .node && self.isFailing(NodeName(key.subject)) {
            texts[NodeName(key.subject)] = attempt.text
        }
        return texts
    }

    /// Describes the run that works on each outage, is about to, or has only just ended.
    private var attempts: [Problem.Key: (text: String, asking: RunID?)] {
        var attempts: [Problem.Key: (text: String, asking: RunID?)] = [:]
        // A run comes before another trigger that waits for it.
        let all = [Problem.Source.trigger, .alert, .webhook].flatMap(self.problems.keys(of:))
        let running = all.filter { self.problems.open[$0]?.work.runs.isEmpty == false }
        for key in running + all.filter({ self.problems.open[$0]?.work.runs.isEmpty != false }) {
            guard let problem = self.problems.open[key], let name = key.runbook else {
                continue
            }
            var keys = problem.outageKeys
            let text: String
            var asking: RunID?
            if let run = problem.work.runs.last {
                let known = self.runs.last { $0.run == run }
                asking = known?.isAsked == true ? run : nil
                let state = known?.isWaiting == true ? "is waiting; see 'selfheal show \(run)'" : "is in progress"
                text =
                    "run \(run) of '\(name)' \(asking == nil ? state : "waits for approval: selfheal approve \(run)")"
                // A run for a mass failure gets to each of its nodes in turn.
                if key.subject.isEmpty,
                    let runbook = self.runbooks.first(where: { $0.name == name && $0.plan.isForMassFailure })
                {
                    keys += runbook.scope.map { Problem.Key(node: $0) }
                }
            } else if self.problems.starting.contains(key) {
                text = "a run of '\(name)' is starting"
            } else if problem.work.resolution == nil, problem.work.checkAt != nil, let last = problem.endedRuns.last {
                text =
                    last.outcome.isEarly && key.source == .trigger
                    ? "no run is active, and '\(name)' does not start again until its trigger has cleared"
                    : "the daemon waits to see whether run \(last.run) of '\(name)' has helped"
            } else if problem.work.resolution == nil, let obstacle = problem.obstacle,
                obstacle.kind.isWait || problem.pages.isUnsent
            {
                text = "'\(name)' is delayed: \(obstacle.text)"
                keys = keys.filter { self.problems.open[$0]?.incident == problem.incident }
            } else {
                continue
            }
            for key in keys where attempts[key] == nil {
                attempts[key] = (text, asking)
            }
        }
        return attempts
    }

    /// Asks the service managers of the first nodes that are down or in a crash loop for the cause, and for their restarts.
    private mutating func inspectServices(_ sightings: [Problem.Key: Sighting]) {
        let nodes = sightings.compactMap { key, sighting -> Node? in
            let name = NodeName(key.subject)
            guard key.source == .node, sighting.excuse == nil,
                self.nodes.state(of: name) == .down || self.nodes[name].isLooping(self.settings, at: self.now),
                let problem = self.problems.open[key], self.now <= problem.clockStart + self.problems.settings.deadline
            else {
                return nil
            }
            return self.inventory[name].flatMap { $0.ssh == nil ? nil : $0 }
        }
        // The built-in repair decides on these answers, so each of its nodes gets a turn. An unreachable one may be hung.
        let scope = self.runbooks.first(where: \.isServiceRepair)?.scope ?? []
        var room = Self.inspectionLimit
        let turns = scope.filter { self.nodes[$0].state.isOutage && !self.nodes[$0].isOutOnPurpose(at: self.now) }
            .map { (self.nodes[$0].needsRepair ? 0 : 1, self.nodes[$0].inspectedAt?.milliseconds ?? .min, $0) }
        for (_, _, node) in turns.sorted(by: <) where room > 0 && self.inspect(node, isForRepair: true) {
            room -= 1
        }
        for node in nodes.sorted(by: { $0.name < $1.name }).prefix(Self.inspectionLimit)
        where !self.inventory.ownServices(of: node).isEmpty {
            _ = self.inspect(node.name, isForRepair: false)
        }
    }

    /// Asks a node's service manager unless it was just asked, and returns whether it does.
    private mutating func inspect(_ node: NodeName, isForRepair: Bool) -> Bool {
        guard self.nodes.beginInspection(of: node, every: self.settings.inspectionPause, at: self.now) else {
            return false
        }
        self.effects.append(.inspect(node, isForRepair: isForRepair))
        return true
    }
}
