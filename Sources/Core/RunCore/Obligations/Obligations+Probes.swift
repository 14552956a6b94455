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

    mutating func probe(for change: Change, isRepeated: Bool, _ context: RunContext) -> Check {
        // An attempt that a crash has kept from being sent alters nothing.
        self.conditions.end(change.lane)
        var nodes = self.conditions.request(for: change, in: self.rounds.next, context)
        let missing = self.needsPeers(change) ? self.returns.missing : []
        let isPartial = !missing.isEmpty && !isRepeated
        if self.mayHarm(change) {
            self.returns.watch(change.concerned, context)
            let unseen = self.returns.machines(of: change.concerned).filter { $0.before == nil }
            // The health of the change's own nodes decides whether it waits for the missing ones.
            let own = self.returns.machines(of: missing.isEmpty ? Set(change.removed) : change.concerned)
            nodes += [unseen, own, missing].joined().filter(\.isMonitored).map(\.name)
        }
        // Only a node that was seen out of service can show that a change has brought it back.
        nodes += self.undeclared.candidates(of: change, in: self.returns, context).filter { $0.health == .serving }.map(
            \.name
        )
        if self.needsPeers(change), !isPartial {
            nodes += self.returns.recheck(before: change, including: self.undeclared.undecided, at: context.now)
        }
        return Check(round: self.probe(nodes).round, isPartial: isPartial, isRepeated: isRepeated)
    }

    mutating func probe(toEndAs outcome: RunOutcome, _ context: RunContext) -> Check {
        guard outcome.isEarly else {
            return self.probe(
                self.returns.nodes.values.filter { $0.before != nil && $0.state != .untouched }.map(\.name)
            )
        }
        // The report of a failure must not wait for long.
        for name in self.returns.open {
            self.returns.update(name) { $0.deadline = min($0.deadline, context.now + WatchedNode.settlingTime) }
        }
        return self.probe(
            self.returns.nodes.values.filter { $0.before == .serving && ($0.state == .postponed || $0.isMissing) }.map(
                \.name
            )
        )
    }

    private mutating func probe(_ nodes: [NodeName]) -> Check {
        self.rounds.want(nodes)
        return Check(round: nodes.isEmpty ? 0 : self.rounds.next)
    }

    mutating func sendProbes(_ context: inout RunContext) {
        let polled = self.returns.polled(context)
        let isEarly = polled.contains { $0.oldProcess != nil || context.now < $0.since + WatchedNode.settlingTime }
        var names = polled.map(\.name) + self.undeclared.settling(in: self.returns)
        if case .open(let nodes, _) = self.question {
            names += nodes
        }
        self.rounds.send(polling: names, every: isEarly ? Self.interval : Self.slowInterval, &context)
    }

    mutating func receive(_ event: RunEvent, _ context: inout RunContext) {
        switch event {
        case .observed(let request, let reports, _) where request == self.rounds.request:
            context.discardAnswer(to: request)
            self.conditions.judge(reports, of: self.rounds.current, context)
            let brokers = self.returns.judge(monitors: reports, of: self.rounds.current, &context)
            brokers.isEmpty ? self.closeRound() : self.rounds.askForReplicas(of: brokers, &context)
        case .probed(let request, let reports, _) where request == self.rounds.request:
            self.returns.judge(replicas: reports, of: self.rounds.current, &context)
            self.closeRound()
        case .continued(let continuation, _) where continuation.kind == .trigger:
            (self.conditions.doubt, self.hasNews) = (nil, true)
        case .resumed:
            self.checks = [:]
            self.closeRound()
            if context.now.elapsed(since: self.lastDrivenAt) > context.fresh {
                self.conditions.recordOutage(context)
            }
        default: break
        }
        switch event {
        // These can be journaled while no engine drives the run.
        case .voted, .settled, .triggerCleared, .pauseRequested, .continued: break
        default: self.lastDrivenAt = context.now
        }
        if case .open(let nodes, let deadline) = self.question {
            let isNeeded = context.isPaused && nodes.contains { self.returns.nodes[$0]?.isQuestion == true }
            if !isNeeded || context.now >= deadline {
                self.question = isNeeded ? .unanswered : .none
                context.pause?.value.withdraw(.unconfirmed)
            }
        }
    }

    private mutating func closeRound() {
        self.rounds.close()
        self.hasNews = !self.checks.isEmpty
    }

    mutating func takeNews(_ context: inout RunContext) -> Bool {
        defer { self.hasNews = false }
        return self.conditions.endReassessment(context) || self.hasNews
    }

    func wakeAt(_ context: RunContext) -> Instant? {
        var moments = [self.rounds.pollAt, self.conditions.doubt?.end]
        if case .open(_, let deadline) = self.question {
            moments.append(deadline)
        }
        return moments.compactMap { $0 }.min()
    }
}
