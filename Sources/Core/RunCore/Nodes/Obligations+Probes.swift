// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// Sends the probes that the obligations need, and takes their answers.
extension Obligations {
    private static let interval = Milliseconds.seconds(1)
    /// The interval once no outage is left to be seen, and the settling time is over.
    private static let slowInterval = Milliseconds.seconds(3)

    mutating func probe(for change: Change, isRepeated: Bool, _ context: inout RunContext) -> Check {
        // An attempt that a crash has kept from being sent alters nothing.
        self.premises.changesInProgress[change.lane] = nil
        let premises = self.premises.request(for: change, in: self.rounds.next, &context)
        self.rounds.want(premises)
        var nodes = self.survey(before: change)
        context.ledger.watch(nodes, in: context.binding)
        let missing = self.needsPeers(change) ? context.ledger.missing : []
        let isPartial = !missing.isEmpty && !isRepeated
        if self.mayHarm(change) {
            context.ledger.watch(change.concerned, in: context.binding)
            let unseen = context.ledger.machines(of: change.concerned).filter { $0.before == .notProbed }
            // The health of the change's own nodes decides whether it waits for the missing ones.
            let own = context.ledger.machines(of: missing.isEmpty ? Set(change.removed) : change.concerned)
            nodes += [unseen, own, missing].joined().filter(\.isMonitored).map(\.name)
        }
        // Only a node that was seen out of service can show that a change has brought it back.
        nodes += self.nodes(possiblyRestoredBy: change, context).filter { $0.health == .serving }.map(\.name)
        if self.needsPeers(change), !isPartial {
            nodes += self.recheck(before: change, in: context.ledger, at: context.now)
            nodes += self.bystanders(before: change, &context)
        }
        self.rounds.want(nodes)
        return Check(
            lane: change.lane,
            round: nodes.isEmpty && premises.isEmpty ? 0 : self.rounds.next,
            isPartial: isPartial,
            isRepeated: isRepeated,
            own: self.mayHarm(change) ? context.ledger.machines(of: change.concerned).map(\.name) : []
        )
    }

    /// Whether a change must wait for the second probe of a node that has failed its first.
    ///
    /// Only a change that may take a node out waits for the delay between the two probes. Before any other, such as the
    /// start of a crashed service, the node is probed again at once.
    mutating func awaitsSecondProbe(before change: Change, in check: inout Check, _ context: RunContext) -> Bool {
        let doubted = (check.own + self.survey(before: change)).filter { context.ledger[$0].hasFailedOnce }
        guard !doubted.isEmpty, change.removed.isEmpty, change.suspectedEffect == nil else {
            return !doubted.isEmpty
        }
        guard !check.hasProbedAgain else {
            return false
        }
        self.rounds.want(doubted)
        (check.round, check.hasProbedAgain) = (self.rounds.next, true)
        return true
    }

    mutating func probe(toEndAs outcome: RunOutcome, _ context: inout RunContext) -> Check {
        let watched = context.ledger.watched
        guard outcome.isEarly else {
            return self.probe(watched.filter { $0.before != .notProbed && $0.state != .untouched }.map(\.name))
        }
        // The report of a failure must not wait for long.
        let end = context.now + NodeRecord.settlingTime
        for node in context.ledger.all(.open) {
            context.ledger.update(node.name) { $0.deadline = min($0.deadline, end) }
        }
        return self.probe(
            watched.filter { $0.before == .serving && ($0.state == .postponed || $0.isMissing) }.map(\.name)
        )
    }

    private mutating func probe(_ nodes: [NodeName]) -> Check {
        self.rounds.want(nodes)
        return Check(round: nodes.isEmpty ? 0 : self.rounds.next)
    }

    /// Sends a round, and probes the nodes beside the steps, so that an outage is seen and a hold ends as soon as it can.
    mutating func sendProbes(_ context: inout RunContext) {
        let (ledger, now) = (context.ledger, context.now)
        let polled = (ledger.all(.open) + ledger.all(.changing)).filter { node in
            guard node.changingSince == nil else {
                return if case .visible(let end) = node.oldProcess { now < end } else { false }
            }
            return node.state == .awaited || node.state == .excused && now < node.deadline && !node.stops.isEmpty
        }
        let doubted = ledger.all(.failedOnce)
        let isEarly =
            !doubted.isEmpty || polled.contains { $0.oldProcess != .gone || now < $0.since + NodeRecord.settlingTime }
        var names = (polled + doubted + ledger.all(.mayBeReversed).filter(self.isOnTrial)).map(\.name)
        if case .open(let nodes, _, _) = self.question {
            names += nodes
        }
        let interval = (names.isEmpty ? self.rest?.interval : nil) ?? (isEarly ? Self.interval : Self.slowInterval)
        self.rounds.send(polling: names + (self.rest?.polled(context) ?? []), every: interval, &context)
    }

    mutating func receive(_ event: RunEvent, _ context: inout RunContext) {
        switch event {
        case .observed(let request, let reports, _) where request == self.rounds.request:
            context.discardAnswer(to: request)
            self.premises.judge(reports, of: self.rounds.current, about: nil, &context)
            let brokers = self.judge(monitors: reports, &context)
            self.hasNews = self.rounds.askNext(brokers: brokers, &context) ? self.hasNews : !self.checks.isEmpty
        case .probed(let request, let reports, _) where request == self.rounds.request:
            let number = self.rounds.premise?.number
            if number == nil {
                self.judge(replicas: reports, &context)
            } else if let all = self.rounds.collect(reports) {
                self.premises.judge(all, of: self.rounds.current, about: number, &context)
            }
            self.hasNews = self.rounds.askNext(&context) ? self.hasNews : !self.checks.isEmpty
        case .probed(_, let reports, _):
            for report in reports {
                if let node = report.target, report.health != .unknown,
                    context.ledger[node].hasFailedStepProbe != (report.health == .down)
                {
                    context.ledger.change(node) { $0.hasFailedStepProbe = report.health == .down }
                }
            }
        case .continued(let continuation, _) where continuation.kind == .accept:
            let nodes = self.awaitedNodes(context)
            self.letStayDown(nodes, context)
            self.confirm(nodes.filter { context.ledger[$0].state == .awaited }, &context)
            self.hasNews = true
        case .continued(let continuation, _) where continuation.kind == .trigger:
            (self.premises.doubt, self.hasNews) = (nil, true)
        case .resumed:
            self.checks = [:]
            self.rounds.close()
            self.hasNews = false
            if context.now.elapsed(since: self.lastDrivenAt) > context.fresh {
                self.premises.recordOutage(&context)
            }
        default: break
        }
        switch event {
        // These can be journaled while no engine drives the run.
        case .voted, .settled, .triggerCleared, .pauseRequested, .continued: break
        default: self.lastDrivenAt = context.now
        }
        if case .open(let nodes, let deadline, let isAboutLoop) = self.question {
            let records = nodes.map { context.ledger[$0] }
            let isNeeded =
                context.isPaused
                && (isAboutLoop ? records.allSatisfy { $0.health != .serving } : records.contains(where: \.needsAnswer))
            if !isNeeded || context.now >= deadline {
                self.question = isNeeded ? .unanswered : .none
                context.pause?.value.withdraw(.unconfirmed)
            }
        }
    }

    /// Takes the results of the monitors, and returns the brokers whose replicas must be read next.
    private func judge(monitors reports: [ProbeReport], _ context: inout RunContext) -> [NodeName] {
        var brokers: [NodeName] = []
        for report in reports {
            if let name = report.target, context.ledger[name].isMonitored {
                brokers += context.see(report, of: name, in: self.rounds.current) ? [name] : []
            }
        }
        return brokers
    }

    private func judge(replicas reports: [ProbeReport], _ context: inout RunContext) {
        for report in reports {
            if let node = report.target.map({ context.ledger[$0] }), self.rounds.current >= node.firstRound,
                node.changingSince == nil, node.state != .unreversed
            {
                context.judge(node.name) { $0.see(replicas: report, at: $1) }
            }
        }
    }

    /// Records an operator's word that these nodes are back, or that those which served all along have restarted.
    func confirm(_ names: [NodeName], _ context: inout RunContext) {
        for name in names {
            context.judge(name) { node, now in
                node.state = node.state == .unconfirmed ? .awaited : .unverifiable
                (node.oldProcess, node.hasPassedCheck, node.deadline) = (.gone, false, now + NodeRecord.patience)
            }
        }
    }

    /// Returns `true` once after each change that may end a wait.
    mutating func takeNews(_ context: inout RunContext) -> Bool {
        defer { self.hasNews = false }
        return self.premises.endReassessment(context) || self.hasNews
    }

    func wakeAt(_ context: RunContext) -> Instant? {
        var moments = [self.rounds.pollAt, self.premises.doubt?.end, self.premises.probeAt]
        if case .open(_, let deadline, _) = self.question {
            moments.append(deadline)
        }
        return moments.compactMap { $0 }.min()
    }
}

extension RunContext {
    /// Updates a watched node, and ends the run's hold on it if it is no longer expected.
    mutating func judge(_ name: NodeName, _ body: (inout NodeRecord, _ now: Instant) -> Void) {
        let (wasOpen, now) = (self.ledger[name].isOpen, self.now)
        self.ledger.update(name) { body(&$0, now) }
        if wasOpen, !self.ledger[name].isOpen {
            self.changeStops(of: name) {
                $0.removeAll { !$0.isInForce && ($0.effect != .wipes || $0.state == .returning) }
            }
        }
    }
}
