// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// Holds up a roll for the nodes that stop serving while it works on others.
///
/// A *bystander* has not had its turn, so its outage only costs capacity, and the roll goes on when it is back. A
/// *relapse* is the outage of a node that had come back. It is evidence against the change, so its end proves nothing.
extension Obligations {
    /// The number of bystanders that one change probes, and that of the nodes which a pause watches.
    private static let probeLimit = 5

    /// Returns the bystanders that must be seen serving before a change takes a node out of service.
    func bystanders(before change: Change, _ context: inout RunContext) -> [NodeName] {
        let (ledger, now) = (context.ledger, context.now)
        let subjects = change.removed.map { ledger[$0] }.filter { !$0.isHeld && !self.fullStop.contains($0.name) }
        let roles = Set(subjects.flatMap(\.roles))
        // The stop of another role may be meant to affect them.
        guard !change.isCompletion, !roles.isEmpty,
            !ledger.all(.held).contains(where: { $0.isKeptDown && $0.roles.isDisjoint(with: roles) })
        else {
            return []
        }
        // The guard rails have exact rules for voters and brokers.
        let due = ledger.watched.filter {
            $0.isBystander && $0.state == .untouched && !$0.isVoter && !$0.isBroker && !$0.roles.isDisjoint(with: roles)
                && !change.removed.contains($0.name)
                && ($0.health != .serving || now >= $0.checkedAt + ($0.interval ?? .zero))
        }
        let names = due.map { ($0.checkedRound, $0.name) }.sorted(by: <).prefix(Self.probeLimit).map(\.1)
        for name in names {
            context.ledger.update(name) { $0.loss.mustServe = true }
        }
        return names
    }

    /// Ends the waits for bystanders, which the run's ending does not owe anything.
    func dismissBystanders(_ context: inout RunContext) {
        for node in context.ledger.missing where node.isBystander {
            context.ledger.update(node.name) { $0.state = .untouched }
        }
    }

    /// Returns the question or the refusal for a change whose peers include a node that serves again after a relapse.
    mutating func decideRelapses(before change: Change, in check: inout Check, _ context: RunContext) -> Clearance? {
        guard !change.isCompletion else {
            return nil
        }
        let relapsed = context.ledger.watched.filter { $0.loss.isRelapse && $0.state == .back }
        let names = self.peers(of: change, among: relapsed, in: context.ledger).map(\.name).sorted()
        guard !names.isEmpty else {
            return nil
        }
        let text =
            "\(names.abbreviatedList) came back after this run's change and then went down, so the change may be faulty"
        guard self.question != .unanswered else {
            return .refuse(text)
        }
        check.hasWaited = true
        let remark = names.count == 1 ? "It is serving again" : "They are serving again"
        return self.ask("\(text). \(remark)", about: names, isAboutLoop: false, at: context.now)
    }

    mutating func beginRest(until end: Instant, _ context: RunContext) {
        let nodes = context.ledger.watched.filter { $0.takedown.node != nil }
        guard let latest = nodes.map(\.takedown.round).max() else {
            return
        }
        let batch = nodes.filter { $0.firstRound >= latest && $0.isMonitored }.sorted { $0.name < $1.name }
        self.rest = batch.compactMap(\.interval).min().map {
            Rest(nodes: batch.prefix(Self.probeLimit).map(\.name), interval: $0, end: end)
        }
    }
}

extension RunContext {
    /// Gives a node the result of its monitors, and returns whether its replicas must be read next.
    mutating func see(_ report: ProbeReport, of name: NodeName, in round: Int) -> Bool {
        let old = self.ledger[name]
        var needsReplicas = false
        self.judge(name) { node, now in
            if node.loss.mustServe, node.isBystander, node.state == .untouched, node.changingSince == nil {
                (node.before, node.state) = (.serving, .back)
            }
            needsReplicas = node.see(report, in: round, at: now)
            node.loss.mustServe = false
            node.state = node.isBystander && node.state == .back && !node.takedown.isSuspected ? .untouched : node.state
        }
        if old.takedown.node != nil, old.changingSince == nil {
            self.followRelapse(of: old, report)
        }
        return needsReplicas
    }

    private mutating func followRelapse(of old: NodeRecord, _ report: ProbeReport) {
        var loss = old.loss
        switch (report.health, loss.since) {
        case _ where loss.isRelapse: return
        case (.serving, _):
            loss.forget()
            // No outage has shown the restart, so the next one may be the restart itself.
            if old.oldProcess != .gone, self.ledger[old.name].state == .back {
                loss.excusedUntil = self.now + NodeRecord.patience
            }
        case (.down, nil):
            let wasSeenBack = old.state == .back && old.health == .serving && old.checkedRound >= old.firstRound
            loss.since = wasSeenBack && !self.mayHaveCaused(outageOf: old, report) ? self.now : nil
        case (.down, let since?): loss.isRelapse = self.now >= since + NodeRecord.secondProbeDelay
        case (.unknown, _): return
        }
        self.ledger.update(old.name) { $0.loss = loss }
        if loss.isRelapse {
            self.note(.warning(old.takedown.step, "\(old.name) came back after this run's change, and is down again"))
        }
    }

    /// Whether the run's later work explains an outage: a recent change, an election, or the takedown of a dependency.
    private func mayHaveCaused(outageOf node: NodeRecord, _ report: ProbeReport) -> Bool {
        self.now < node.loss.excusedUntil || (node.isVoter || node.isBroker) && report.facts["answered"] == .bool(true)
            || self.ledger.watched.contains { other in
                let isLater = other.takedown.node == other.name && other.takedown.round >= node.takedown.round
                return (isLater || other.changingSince != nil) && other.roles.isDisjoint(with: node.roles)
            }
    }

    /// Records a successful change, which may interrupt a node that is back, and may be the repair of any other.
    mutating func excuseOutages(after change: Change) {
        for name in change.concerned {
            self.ledger.update(name) { [now = self.now] node in
                if node.state == .back {
                    node.loss.excusedUntil = max(node.loss.excusedUntil, now + NodeRecord.settlingTime)
                } else {
                    node.loss.forget()
                }
            }
        }
    }
}
