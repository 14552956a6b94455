// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A simulated server process and its network link.
struct SimulatedProcess: Hashable, Sendable {
    enum Phase: Hashable, Sendable {
        case down
        /// Running, and its port is still closed.
        case starting
        case up
    }

    private(set) var phase: Phase
    var isFrozen = false
    var isCut = false
    /// For a KRaft controller, whether it runs and answers probes but cannot reach the other controllers.
    var isIsolated = false
    /// Whether it is preferred as Kafka's controller while it runs.
    ///
    /// Otherwise the first one is chosen.
    var isPreferredController = false
    /// For a KRaft controller, whether its log was wiped and it has not caught up since.
    var hasLostLog = false
    /// For a broker or a dedicated KRaft controller, whether its disk lacks committed records.
    var lacksCommitted = false
    /// Whether a command has drained the node, and none has returned it.
    var isDrained = false
    /// Whether its data was wiped at some time.
    var wasWiped = false
    /// The incarnation number, so that events scheduled for an earlier one are dropped.
    private(set) var life = 0

    init(_ phase: Phase) {
        self.phase = phase
    }

    /// Whether it is running and reachable by its peers.
    var isReachable: Bool {
        self.phase == .up && !self.isFrozen && !self.isCut
    }

    /// Changes the phase, which starts a new incarnation.
    mutating func enter(_ phase: Phase) {
        self.phase = phase
        self.life += 1
        if phase == .down {
            self.isFrozen = false
        }
    }
}
