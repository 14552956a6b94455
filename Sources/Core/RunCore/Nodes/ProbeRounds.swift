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

    /// The number of the round that is open.
    var current: Int { self.next - 1 }

    /// Adds nodes to the next round.
    mutating func want(_ nodes: some Sequence<NodeName>) {
        self.wanted.formUnion(nodes)
    }

    /// Sends a round if nodes are wanted, or if the polled ones are due.
    mutating func send(polling polled: [NodeName], every interval: Milliseconds, _ context: inout RunContext) {
        guard self.request == nil else {
            return
        }
        let due = self.pollAt ?? context.now + interval
        guard !self.wanted.isEmpty || !polled.isEmpty && due <= context.now else {
            self.pollAt = polled.isEmpty ? nil : due
            return
        }
        let request = context.nextRequest()
        context.ask(for: .observe(request, nodes: self.wanted.union(polled).sorted()))
        (self.request, self.pollAt, self.wanted) = (request, nil, [])
        self.next += 1
    }

    /// Continues the open round by asking brokers for their replicas.
    mutating func askForReplicas(of brokers: [NodeName], _ context: inout RunContext) {
        let request = context.nextRequest()
        let order = ProbeRequest(question: .kafka([.metadata, .replication]), targets: brokers, timeout: .seconds(10))
        context.ask(for: .probe(request, order))
        self.request = request
    }

    mutating func close() {
        (self.answered, self.request) = (self.current, nil)
    }
}
