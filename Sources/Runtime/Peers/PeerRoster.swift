// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI

/// The leader's record of which instances can take probes, and of when to check each one.
struct PeerRoster: Sendable {
    struct Rules: Sendable {
        var usesWeights: Bool
        var healthCheckInterval: Duration
        var syncInterval: Duration
        var failureThreshold: Int
    }

    enum Outcome: Equatable, Sendable {
        /// The instance answered, and its digest was not compared.
        case answered
        case matched
        case mismatched
        case failed(String)
    }

    /// The state of a peer, with the name of the event that is logged when it begins.
    enum Status: String, Sendable {
        case unchecked = "peer_unchecked"
        case sharing = "peer_sharing"
        case mismatched = "peer_mismatch"
        case excluded = "peer_excluded"
    }

    struct Peer: Sendable {
        let instance: Instance
        var failures = 0
        var isExcluded = false
        /// Whether its digest equals the leader's, or `nil` if that is unknown.
        var matches: Bool?
        var checkedAt: ContinuousClock.Instant?
        var comparedAt: ContinuousClock.Instant?
        var isBeingChecked = false

        var status: Status {
            self.isExcluded ? .excluded : self.matches.map { $0 ? .sharing : .mismatched } ?? .unchecked
        }
    }

    /// The pause between checks of a peer that has not answered yet.
    private static let firstPause = Duration.seconds(1)

    private(set) var own = ""
    /// The live instances other than the leader and the standbys.
    private(set) var peers: [String: Peer] = [:]
    private var weights: [String: Int] = [:]
    private var ring = HashRing(weights: [:])

    mutating func adopt(_ view: InstanceView, _ rules: Rules) {
        // Dead instances stay on the ring, so that the other nodes stay with their instances.
        let members = view.instances.filter { !$0.isStandby || $0.id == view.own }
        let weights = Dictionary(members.map { ($0.id, rules.usesWeights ? $0.weight : 1) }) { $1 }
        if weights != self.weights {
            (self.weights, self.ring) = (weights, HashRing(weights: weights))
        }
        let peers = members.filter { $0.id != view.own && $0.isAlive && $0.url != nil && weights[$0.id] != 0 }.map {
            instance in
            self.peers[instance.id].flatMap { $0.instance == instance ? $0 : nil } ?? Peer(instance: instance)
        }
        self.own = view.own
        self.peers = Dictionary(peers.map { ($0.instance.id, $0) }) { $1 }
    }

    /// Returns the instances that can probe a node, in order; the leader is always one of them.
    func instances(for node: String) -> [String] {
        let usable = self.ring.members(for: node).filter { $0 == self.own || self.peers[$0]?.status == .sharing }
        return usable.contains(self.own) ? usable : usable + [self.own]
    }

    /// Returns the peers to check now, each with whether its digest is to be compared.
    mutating func beginDueChecks(at now: ContinuousClock.Instant, _ rules: Rules) -> [(Instance, compares: Bool)] {
        var due: [(Instance, compares: Bool)] = []
        for (id, var peer) in self.peers where !peer.isBeingChecked {
            let pause =
                peer.status == .unchecked ? min(Self.firstPause, rules.healthCheckInterval) : rules.healthCheckInterval
            let needsSync = peer.comparedAt.map { now - $0 >= rules.syncInterval } ?? true
            guard needsSync || peer.checkedAt.map({ now - $0 >= pause }) ?? true else {
                continue
            }
            let compares = needsSync || peer.matches == nil
            (peer.isBeingChecked, peer.checkedAt, peer.comparedAt) = (true, now, compares ? now : peer.comparedAt)
            self.peers[id] = peer
            due.append((peer.instance, compares))
        }
        return due
    }

    /// Records the outcome of a check or a batch, and returns the peer's status if it has changed.
    mutating func record(_ outcome: Outcome, of id: String, endsCheck: Bool, _ rules: Rules) -> Status? {
        guard var peer = self.peers[id] else {
            return nil
        }
        let before = peer.status
        switch outcome {
        case .failed: peer.failures += 1
        case .answered: peer.failures = 0
        case .matched, .mismatched: (peer.failures, peer.matches) = (0, outcome == .matched)
        }
        peer.isExcluded = peer.failures >= rules.failureThreshold
        peer.isBeingChecked = peer.isBeingChecked && !endsCheck
        self.peers[id] = peer
        return peer.status == before ? nil : peer.status
    }
}
