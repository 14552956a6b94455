// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

/// The health of one node, with hysteresis for each of its monitors.
///
/// A monitor's first result counts at once. After that, it takes `downAfter` consecutive results to find the node down,
/// and `upAfter` to find it up again. An unknown result counts at once, because it permits no action.
package struct HealthModel: Hashable, Sendable {
    package enum Health: String, Hashable, Sendable, CaseIterable, Codable {
        case up = "up"
        case down = "down"
        case unknown = "unknown"

        /// The value for expressions.
        ///
        /// Unknown health is `nil`, never a string that could be compared.
        package var fact: Fact? {
            self == .unknown ? nil : .string(self.rawValue)
        }

        package var text: String {
            switch self {
            case .up: "is up"
            case .down: "is down"
            case .unknown: "has unknown health"
            }
        }
    }

    /// The health, with the reason if it is unknown.
    enum State: Int, Hashable, Sendable, CaseIterable {
        /// A required monitor has no result yet, or there is no monitor.
        case unprobed
        case up
        case down
        /// The node does not answer.
        case unreachable
        /// The node answers, but a required monitor cannot determine its health.
        case unreadable

        var health: Health? {
            switch self {
            case .unprobed: nil
            case .up: .up
            case .down: .down
            case .unreachable, .unreadable: .unknown
            }
        }

        var isOutage: Bool { self == .down || self == .unreachable }

        /// The words that follow the node's name.
        var text: String {
            switch self {
            case .unprobed: "has unknown health"
            case .up: "is up"
            case .down: "is down"
            case .unreachable: "is unreachable"
            case .unreadable: "is unreadable"
            }
        }
    }

    package struct Thresholds {
        let downAfter: Int
        let upAfter: Int
        /// The time in which the usual monitors of a node all have a result.
        let round: Milliseconds

        package init(downAfter: Int, upAfter: Int, round: Milliseconds) {
            (self.downAfter, self.upAfter, self.round) = (downAfter, upAfter, round)
        }
    }

    private struct Opinion: Hashable, Sendable {
        let monitor: String
        var isOptional = false
        /// Whether it only opens the port, which the kernel does for a hung process too.
        var isPortCheck = false
        /// The number of consecutive results in which the server accepted the connection or was known to run, and did not answer.
        var stalls = 0
        /// Whether the server has accepted a connection since it stopped answering.
        var hasAccepted = false
        /// The result that has passed the hysteresis.
        var confirmed = State.unprobed
        var latest = State.unprobed
        /// Whether it has found the node down, and not up since.
        var wasDown = false
        /// The number of consecutive results that equal `latest`.
        var streak = 0
        /// The time of the latest result, or of the first one that found the node unreachable.
        var at = Instant(milliseconds: 0)
    }

    private var opinions = [Opinion(monitor: "")]
    private(set) var state = State.unprobed
    /// The state that the latest results would give without hysteresis.
    private(set) var latest = State.unprobed
    /// Whether it has stalled `downAfter` times; its health is unknown then.
    private(set) var isHung = false
    /// Whether a hang explains its state: it is hung, or it was, and its later results await their confirmation.
    private(set) var isInHang = false

    /// Creates the health of a node with one monitor.
    package init() {}

    /// Creates the health of a node that the previous daemon may have found hung, so that one stall continues the hang.
    init(mayBeHung: Bool) {
        self.isInHang = mayBeHung
    }

    /// `nil` until the node has been probed.
    package var health: Health? { self.state.health }

    /// Takes the node's monitors; the state stays until the new ones have reported.
    mutating func adjust(to monitors: [NodeMonitor]) {
        self.opinions = monitors.map { monitor in
            var opinion = Opinion(monitor: monitor.name)
            if let known = self.opinions.first(where: { $0.monitor == monitor.name }) {
                opinion = known
            }
            opinion.isOptional = monitor.isOptional
            opinion.isPortCheck = if case .tcp = monitor.probe { true } else { false }
            return opinion
        }
        if monitors.isEmpty {
            (self.state, self.latest, self.isHung, self.isInHang) = (.unprobed, .unprobed, false, false)
        }
    }

    /// Whether the node is up, or is for every monitor that found it down while another one is blind.
    var hasRecovered: Bool {
        self.state == .up
            || self.state == .unreadable && self.opinions.contains { $0.confirmed == .up }
                && !self.opinions.contains(where: \.wasDown)
    }

    /// Whether it does not answer although its port is open, which points to its service and not to the network.
    var isStalled: Bool { self.state == .unreachable && self.opinions.contains { $0.stalls > 0 } }

    /// Whether it has accepted a connection since it stopped answering, which a firewall would not let it do.
    var hasAccepted: Bool { self.opinions.contains(where: \.hasAccepted) }

    private func index(of monitor: String) -> Int? {
        self.opinions.count == 1 ? 0 : self.opinions.firstIndex { $0.monitor == monitor }
    }

    /// Returns the state by one monitor alone.
    func state(by monitor: String) -> State {
        guard let index = self.index(of: monitor) else {
            return .unprobed
        }
        return self.opinions[index].confirmed
    }

    /// Records one monitor's result.
    ///
    /// A hung server stops accepting connections once its queue is full, so silence is a stall too if `processRuns`.
    ///
    /// - Returns: The health, and the same value again if this result changed it. A first result of up is not a change.
    package mutating func see(
        _ facts: [String: Fact],
        by monitor: String = "",
        processRuns: Bool = false,
        at moment: Instant,
        _ thresholds: Thresholds
    ) -> (health: Health?, change: Health?) {
        guard let index = self.index(of: monitor) else {
            return (self.state.health, nil)
        }
        let (seen, needed): (State, Int) =
            switch Self.health(in: facts) {
            case .up: (.up, thresholds.upAfter)
            case .down: (.down, thresholds.downAfter)
            case .unknown: (ProbeFailureKind(in: facts).isAnswer ? .unreadable : .unreachable, 1)
            }
        var opinion = self.opinions[index]
        opinion.streak = seen == opinion.latest ? opinion.streak + 1 : 1
        opinion.latest = seen
        opinion.stalls = seen == .unreachable && (facts.isStalled || processRuns) ? opinion.stalls + 1 : 0
        opinion.hasAccepted = seen == .unreachable && (facts.isStalled || opinion.hasAccepted)
        if seen != .unreachable || opinion.streak == 1 {
            opinion.at = moment
        }
        if opinion.confirmed == .unprobed || opinion.streak >= needed {
            opinion.confirmed = seen
            opinion.wasDown = seen == .down || opinion.wasDown && seen != .up
        }
        self.opinions[index] = opinion

        let (before, round) = (self.state, thresholds.round)
        self.isHung =
            self.opinions.contains { !$0.isOptional && $0.stalls >= thresholds.downAfter }
            && !self.opinions.contains { $0.confirmed == .down || $0.latest == .up && !$0.isPortCheck }
        self.latest = self.combined(within: round) { $0.latest }
        switch (self.combined(within: round) { $0.confirmed }, before) {
        case (.unprobed, .down): self.state = .unreadable
        case (.unprobed, _): break
        case (let state, _): self.state = state
        }
        let isOtherFault = !opinion.isOptional && (seen == .unreadable || seen == .unreachable && opinion.stalls == 0)
        self.isInHang = self.isHung || self.isInHang && !isOtherFault && self.state != .up && self.state != .down
        let hasChanged = self.state.health != before.health && !(before == .unprobed && self.state == .up)
        return (self.state.health, hasChanged ? self.state.health : nil)
    }

    /// Combines the monitors' results, and is the one definition of "up".
    ///
    /// A node is down if any monitor finds it down. It is up if one finds it up, and so does every required one.
    private func combined(within round: Milliseconds, _ result: (Opinion) -> State) -> State {
        let all = self.opinions
        if all.count == 1 {
            return result(all[0])
        } else if all.contains(where: { result($0) == .down }) {
            return .down
        } else if all.contains(where: { !$0.isOptional && result($0) == .unprobed }) {
            return .unprobed
        } else if all.contains(where: { result($0) == .up }), all.allSatisfy({ $0.isOptional || result($0) == .up }) {
            return .up
        } else if self.isHung {
            return .unreachable
        }
        // The answer to a slow monitor may be from before the node went silent.
        let silences = all.filter { result($0) == .unreachable }
        let answers = all.filter { result($0) == .up || result($0) == .unreadable }
        return answers.contains { answer in silences.allSatisfy { $0.at <= answer.at + round } }
            ? .unreadable : .unreachable
    }

    /// Describes the reason for a node's health, or returns an empty string if it is serving.
    ///
    /// A node that answers but is not serving has no `problem` fact.
    package static func reason(in facts: [String: Fact]) -> String {
        if case .string(let problem) = facts["problem"], !problem.isEmpty {
            return problem
        }
        guard facts["serving"] != .bool(true) else {
            return ""
        }
        let mode = if case .string(let mode) = facts["mode"], !mode.isEmpty { ", mode \(mode)" } else { "" }
        switch facts["answered"] {
        case .bool(true):
            return facts["serving"] == nil
                ? "it responds but does not report whether it is serving\(mode)"
                : "it responds but is not serving\(mode)"
        case .bool(false): return "connection refused"
        default:
            return facts["serving"] == nil ? "it does not report whether it is serving" : "it is not serving\(mode)"
        }
    }

    package static func health(in facts: [String: Fact]) -> Health {
        switch facts["serving"] {
        case .bool(true): .up
        case .bool(false): .down
        default: .unknown
        }
    }
}
