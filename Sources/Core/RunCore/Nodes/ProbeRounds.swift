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
    /// The premises with their own probes that the next round checks, by their numbers.
    private var wantedPremises: [Int: Premise] = [:]
    /// Those that follow the monitors in the open round, the next one last.
    private var pending: [Premise] = []
    /// The premise whose first probe is open, or `nil` if the open one is that of the monitors or the replicas.
    private(set) var premise: Premise?
    /// The answers to its earlier probes in the open round.
    private var answers: [ProbeReport] = []

    /// The number of the round that is open.
    var current: Int { self.next - 1 }

    /// Adds nodes to the next round.
    mutating func want(_ nodes: some Sequence<NodeName>) {
        self.wanted.formUnion(nodes)
    }

    /// Adds the probes that check some premises to the next round.
    mutating func want(_ premises: [Premise]) {
        for premise in premises {
            self.wantedPremises[premise.number] = premise.probes.isEmpty ? nil : premise
            self.want(premise.probes.isEmpty ? premise.probedNodes : [])
        }
    }

    /// Sends a round if nodes are wanted, or if the polled ones are due.
    mutating func send(polling polled: [NodeName], every interval: Milliseconds, _ context: inout RunContext) {
        // No change waits for the slow probe of a guard that it would not check.
        if let premise = self.premise, !self.wanted.isEmpty || !self.wantedPremises.values.allSatisfy(\.isDormant),
            (self.pending + [premise]).allSatisfy({ $0.isOverProbes && $0.isDormant && !$0.isDoubtful })
        {
            self.close()
        }
        guard self.request == nil else {
            return
        }
        let due = self.pollAt ?? context.now + interval
        guard !self.wanted.isEmpty || !self.wantedPremises.isEmpty || !polled.isEmpty && due <= context.now else {
            self.pollAt = polled.isEmpty ? nil : due
            return
        }
        let nodes = self.wanted.union(polled).sorted()
        self.pending = self.wantedPremises.values.sorted { $0.number > $1.number }
        (self.pollAt, self.wanted, self.wantedPremises, self.next) = (nil, [], [:], self.next + 1)
        guard !nodes.isEmpty else {
            self.askNext(&context)
            return
        }
        let request = context.nextRequest()
        context.ask(for: .observe(request, nodes: nodes))
        self.request = request
    }

    /// Sends the next probe of the open round, or closes the round and returns `false`.
    ///
    /// The replicas of `brokers` are read first.
    @discardableResult
    mutating func askNext(brokers: [NodeName] = [], _ context: inout RunContext) -> Bool {
        let replicas = ProbeRequest(
            question: .kafka([.metadata, .replication]),
            targets: brokers,
            timeout: .seconds(10)
        )
        self.premise = brokers.isEmpty ? self.premise ?? self.pending.popLast() : nil
        guard let order = brokers.isEmpty ? self.premise?.probes.first?.order : replicas else {
            self.close()
            return false
        }
        let request = context.nextRequest()
        context.ask(for: .probe(request, order))
        self.request = request
        return true
    }

    /// Takes the answer for ``premise``, and returns those of all its probes once this is the last.
    mutating func collect(_ reports: [ProbeReport]) -> [ProbeReport]? {
        self.answers += reports
        self.premise?.probes.removeFirst()
        guard self.premise?.probes.isEmpty == true else {
            return nil
        }
        defer { (self.premise, self.answers) = (nil, []) }
        return self.answers
    }

    mutating func close() {
        self.answers = []
        (self.answered, self.request, self.pending, self.premise) = (self.current, nil, [], nil)
    }
}
