// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// Sends the probes of a run's obligations, one numbered round at a time.
///
/// All waiting commands share the rounds. A round's number shows whether it was sent after a command, which a time cannot.
struct ProbeRounds: Hashable, Sendable {
    /// The number of the next round to be sent.
    private(set) var next = 1
    /// The number of the last complete round.
    private(set) var answered = 0
    private(set) var request: RequestID?
    /// The time of the next round for the nodes that are polled; `nil` if there are none, or a round is open.
    private(set) var pollAt: Instant?
    private var wanted: Set<NodeName> = []
    /// The `verify` probes for the next round, by the number of their premise.
    private var wantedProofs: [Int: ProbeRequest] = [:]
    /// The probes that follow the monitors in the open round, the next one last.
    private var pending: [Probe] = []
    /// The premise whose probe is pending, or `nil` if it is one of the monitors or the replicas.
    private(set) var verifiedPremise: Int?

    private struct Probe: Hashable, Sendable {
        let order: ProbeRequest
        let premise: Int?
    }

    /// The number of the round that is open.
    var current: Int { self.next - 1 }

    /// Adds nodes to the next round.
    mutating func want(_ nodes: some Sequence<NodeName>) {
        self.wanted.formUnion(nodes)
    }

    /// Adds the probes that check some premises to the next round.
    mutating func want(_ premises: [Premise]) {
        for premise in premises {
            if case .verified(_, _, let order, _) = premise.subject {
                self.wantedProofs[premise.number] = order
            } else {
                self.want(premise.probedNodes)
            }
        }
    }

    /// Sends a round if nodes are wanted, or if the polled ones are due.
    mutating func send(polling polled: [NodeName], every interval: Milliseconds, _ context: inout RunContext) {
        guard self.request == nil else {
            return
        }
        let due = self.pollAt ?? context.now + interval
        guard !self.wanted.isEmpty || !self.wantedProofs.isEmpty || !polled.isEmpty && due <= context.now else {
            self.pollAt = polled.isEmpty ? nil : due
            return
        }
        let nodes = self.wanted.union(polled).sorted()
        self.pending = self.wantedProofs.sorted { $0.key > $1.key }.map { Probe(order: $1, premise: $0) }
        (self.pollAt, self.wanted, self.wantedProofs, self.next) = (nil, [], [:], self.next + 1)
        guard !nodes.isEmpty else {
            _ = self.askNext(&context)
            return
        }
        let request = context.nextRequest()
        context.ask(for: .observe(request, nodes: nodes))
        self.request = request
    }

    /// Has the open round ask brokers for their replicas next.
    mutating func askForReplicas(of brokers: [NodeName]) {
        let order = ProbeRequest(question: .kafka([.metadata, .replication]), targets: brokers, timeout: .seconds(10))
        self.pending += brokers.isEmpty ? [] : [Probe(order: order, premise: nil)]
    }

    /// Sends the next probe of the open round, or closes the round and returns `false`.
    mutating func askNext(_ context: inout RunContext) -> Bool {
        guard let probe = self.pending.popLast() else {
            self.close()
            return false
        }
        let request = context.nextRequest()
        context.ask(for: .probe(request, probe.order))
        (self.request, self.verifiedPremise) = (request, probe.premise)
        return true
    }

    mutating func close() {
        (self.answered, self.request, self.pending, self.verifiedPremise) = (self.current, nil, [], nil)
    }
}
