// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
import RunVocabulary

/// How bad an outage is, the mildest first.
package enum Harm: String, Hashable, Sendable, Codable, CaseIterable, Comparable {
    /// A node does not answer, or has a symptom that is marked as a fault.
    case degraded = "degraded"
    case down = "down"
    case crashLoop = "crash_loop"
    /// A quorum is lost, a role has no serving node, or a symptom shows that clients are refused.
    case lostService = "lost_service"

    var level: Int { Self.allCases.firstIndex(of: self) ?? 0 }

    package static func < (left: Self, right: Self) -> Bool { left.level < right.level }
}

/// Decides when an observed problem must page.
///
/// It reads nothing about triggers, runs, queues or cooldowns, so none of them can delay a page beyond its time.
struct Outage: Hashable, Sendable, Codable {
    /// The first bad observation, or the end of the latest planned hold.
    private var since: Instant
    /// The time at which the problem opened, or the latest planned hold ended; never before `since`.
    private var confirmedAt: Instant
    /// The present harm, or `nil` while the subject is excused or is serving for the moment.
    private(set) var harm: Harm?
    private var harmSince: Instant
    /// The highest severity that has been sent for it since `since`.
    private(set) var reported: Severity?
    /// The worst harm that a critical notification has named; it is set exactly if `reported` is critical.
    private var pagedHarm: Harm?
    /// Whether it has ever lasted without an excuse.
    private(set) var isUnplanned = false

    init(since: Instant, at moment: Instant) {
        (self.since, self.confirmedAt, self.harmSince) = (since, moment, moment)
    }

    var isPaged: Bool { self.pagedHarm != nil }

    /// Whether it has lost its service some time after it began.
    var hasWorsened: Bool { self.harm == .lostService && self.harmSince > self.confirmedAt + .seconds(1) }

    func deadline(after limit: Milliseconds) -> Instant { self.since + limit }

    /// Whether a notification with this severity would say more than the earlier ones.
    func isNews(_ severity: Severity) -> Bool {
        severity.rank < self.reported?.rank ?? Severity.info.rank || severity == .critical && self.exceedsPage
    }

    private var exceedsPage: Bool {
        self.harm.map { $0 >= .crashLoop && $0 > self.pagedHarm ?? .degraded } ?? false
    }

    /// Records the present harm; a change counts from `moment`.
    mutating func see(_ harm: Harm?, since moment: Instant) {
        self.harmSince = harm == self.harm ? self.harmSince : max(moment, self.confirmedAt)
        self.harm = harm
        // Service that has returned can be lost again.
        if let harm, self.pagedHarm == .lostService, harm < .lostService {
            self.pagedHarm = harm
        }
        self.isUnplanned = self.isUnplanned || harm != nil
    }

    /// Records that a planned hold excuses it now, after which it counts as new.
    mutating func excuse(at moment: Instant) {
        (self.since, self.confirmedAt) = (moment, moment)
        (self.harm, self.reported, self.pagedHarm) = (nil, nil, nil)
    }

    mutating func noteReport(_ severity: Severity) {
        self.reported = severity.rank < self.reported?.rank ?? .max ? severity : self.reported
        if severity == .critical {
            self.pagedHarm = max(self.pagedHarm ?? .degraded, self.harm ?? .degraded)
        }
    }

    /// Returns the time at which it pages, whatever is being done about it.
    ///
    /// `lapse` is the time that it gets after a hold that has left it behind, if that is so.
    func pageTime(reportAfter: Milliseconds, deadline: Milliseconds, lapse: Milliseconds?) -> Instant? {
        guard self.harm != nil else {
            return nil
        }
        var soonest = Soonest()
        soonest.add(self.isPaged ? nil : self.since + min(deadline, lapse ?? deadline))
        soonest.add(self.exceedsPage ? self.harmSince + reportAfter : nil)
        return soonest.moment
    }

    /// Returns the time at which it is reported with a severity if nothing attempts a repair.
    func reportTime(as severity: Severity, after delay: Milliseconds) -> Instant? {
        guard self.harm != nil, severity.rank < self.reported?.rank ?? .max else {
            return nil
        }
        return (self.reported == nil ? self.confirmedAt : self.harmSince) + delay
    }

    private enum CodingKeys: String, CodingKey {
        case since = "since"
        case confirmedAt = "confirmed_at"
        case harm = "harm"
        case harmSince = "harm_since"
        case reported = "reported"
        case pagedHarm = "paged_harm"
        case isUnplanned = "is_unplanned"
    }
}
