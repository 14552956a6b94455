// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// Records who has taken nodes out of service, or has silenced a runbook, why and until when.
///
/// A hold *lapses* when it expires or its run ends. It then stays on the nodes that are still down.
package struct Hold: Hashable, Sendable, Codable {
    package var nodes: Set<NodeName>
    /// The silenced runbook of a hold without nodes.
    package var runbook: String?
    /// The only cluster in which the runbook is silenced, or `nil` for all.
    package var cluster: String?
    package var by: PersonName
    /// The run that has taken the nodes down, or `nil` for an operator's hold.
    package var run: RunID?
    /// The operator's reason, or the name of the run's runbook.
    package var reason: String
    package var since: Instant
    /// The expiry of an operator's hold, or the end of the run; `nil` while the run is unfinished.
    package var until: Instant?
    /// The ``Node/identity`` of its nodes by name, with which it follows a node that is renamed.
    var identities: [String: String]?

    /// Whether its run declares that it stops a whole role on purpose; `nil` means `false`.
    var isFullStop: Bool?
    /// Whether its run meant to leave its nodes stopped or drained; `nil` means `false`.
    package internal(set) var isIntended: Bool?
    /// Whether its nodes are the mirrors of the direction that is not in use; the failover's readiness check watches those.
    package internal(set) var isStandby: Bool?
    /// Whether it records nodes that its ended run has left drained; `nil` means `false`.
    ///
    /// Such a hold keeps no run from its nodes, and does not end when they are seen up.
    package internal(set) var isDrain: Bool?
    /// The time at which an unfinished run has claimed each of its nodes, by name.
    var claimTimes: [String: Instant]?
    /// The `deadline` of its run's runbook, after which it no longer excuses a node.
    var runDeadline: Milliseconds?

    /// The time for which an intended stop excuses its nodes, so that a forgotten one pages at the same hour next day.
    private static let intendedExcuse = Milliseconds.minutes(24 * 60)

    package init(nodes: Set<NodeName>, by: PersonName, reason: String, since: Instant, until: Instant?) {
        self.nodes = nodes
        self.by = by
        self.reason = reason
        self.since = since
        self.until = until
    }

    package func isActive(at moment: Instant) -> Bool {
        self.until.map { self.run == nil && moment < $0 } ?? true
    }

    /// Returns the end of an intended stop's excuse, or `nil` if it has none at that moment.
    func endOfExcuse(after moment: Instant) -> Instant? {
        guard self.isIntended == true, let end = self.until.map({ $0 + Self.intendedExcuse }) else {
            return nil
        }
        return moment < end ? end : nil
    }

    /// Returns the time at which its run has claimed a node.
    func claimTime(of node: NodeName) -> Instant {
        guard let time = self.claimTimes?[node.text] else {
            return self.since
        }
        return time
    }

    /// Describes the hold, or its effect on one of its nodes.
    package func text(for node: NodeName? = nil, at moment: Instant) -> String {
        let nodes = node.map { [$0] } ?? self.nodes.sorted()
        let subject = self.runbook.map { "'\($0)'" } ?? nodes.abbreviatedList
        let (present, past) = nodes.count > 1 ? ("are", "were") : ("is", "was")
        let excuse = self.endOfExcuse(after: moment)
        let end =
            (excuse ?? self.until).map { CivilDateTime(unixMilliseconds: $0.milliseconds).rfc3339.prefix(19) + "Z" }
            ?? ""
        if let run = self.run, self.isDrain == true {
            return "\(subject) \(past) left drained by run \(run) of '\(self.reason)'"
                + (self.isIntended == true ? " (on purpose)" : "")
        }
        if let run = self.run {
            let verb = self.until == nil ? "\(present) held" : "\(past) left down"
            return "\(subject) \(verb) by run \(run) of '\(self.reason)'"
                + (self.isStandby == true
                    ? " (on purpose)" : excuse == nil ? "" : " (on purpose, and excused until \(end))")
        }
        let verb = "\(self.isActive(at: moment) ? present : past) \(self.runbook == nil ? "held" : "silenced")"
        return "\(subject) \(verb) by \(self.by) until \(end) (\(self.reason))"
    }

    /// Returns the command with which an operator releases a node.
    static func release(of node: NodeName) -> String {
        "selfheal maintenance end \(node)"
    }

    private enum CodingKeys: String, CodingKey {
        case nodes = "nodes"
        case runbook = "runbook"
        case cluster = "cluster"
        case by = "by"
        case run = "run"
        case reason = "reason"
        case since = "since"
        case until = "until"
        case identities = "identities"
        case isFullStop = "is_full_stop"
        case isIntended = "is_intended"
        case isStandby = "is_standby"
        case isDrain = "is_drain"
        case claimTimes = "claim_times"
        case runDeadline = "run_deadline"
    }
}
