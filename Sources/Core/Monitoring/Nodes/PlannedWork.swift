// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// A hold on a node, or a maintenance window for all runbooks.
///
/// ```
///     active ──ends or lapses──▶ grace period ──the node is seen up, or the period is over──▶ gone
/// ```
///
/// It still counts in the grace period, because the node's health then reflects the time of the work.
struct PlannedWork: Hashable, Sendable, Codable {
    enum Kind: String, Hashable, Sendable, Codable {
        case hold = "hold"
        case window = "window"
    }

    /// The part of a run's hold.
    struct Claim: Hashable, Sendable, Codable {
        let run: RunID
        let at: Instant
        /// The end of its excuse; the hold lasts as long as the run.
        let until: Instant
        let isFullStop: Bool

        private enum CodingKeys: String, CodingKey {
            case run = "run"
            case at = "at"
            case until = "until"
            case isFullStop = "is_full_stop"
        }
    }

    /// The time for which a run without a `deadline` excuses a node.
    private static let runExcuse = Milliseconds.minutes(60)

    let kind: Kind
    let claim: Claim?
    private(set) var text: String
    /// `nil` while the work is active.
    private(set) var graceEnd: Instant?

    init(window text: String) {
        (self.kind, self.claim, self.text) = (.window, nil, text)
    }

    init(_ hold: Hold, on node: NodeName, at moment: Instant) {
        (self.kind, self.text) = (.hold, hold.text(for: node, at: moment))
        self.claim = hold.run.map { run in
            let start = hold.claimTime(of: node)
            return Claim(
                run: run,
                at: start,
                until: start + (hold.runDeadline ?? Self.runExcuse),
                isFullStop: hold.isFullStop == true
            )
        }
    }

    var isActiveClaim: Bool { self.claim != nil && self.graceEnd == nil }

    func isContinued(by other: Self) -> Bool {
        self.kind == other.kind && self.claim?.run == other.claim?.run
    }

    /// Returns the work in its grace period, or `nil` after it.
    func ended(on node: NodeName, grace: Milliseconds, at moment: Instant) -> Self? {
        if let end = self.graceEnd {
            return moment < end ? self : nil
        }
        var ended = self
        ended.graceEnd = moment + grace
        ended.text =
            switch self.kind {
            case .hold: "the hold on \(node) has just ended, and it is being probed again"
            case .window: "the maintenance window has just ended, and \(node) is being probed again"
            }
        return ended
    }

    /// Decides whether a failure is excused, and is the only rule for that.
    ///
    /// A run that has found the node failing only attempts a repair. Only a declared full stop excuses a lost quorum.
    func excuses(failureSince start: Instant, losingQuorum: Bool, at moment: Instant) -> Bool {
        guard let claim = self.claim else {
            return !losingQuorum
        }
        return claim.at <= start && moment < claim.until && (claim.isFullStop || !losingQuorum)
    }

    private enum CodingKeys: String, CodingKey {
        case kind = "kind"
        case claim = "claim"
        case text = "text"
        case graceEnd = "grace_end"
    }
}
