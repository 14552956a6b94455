// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
import RunPlan
package import RunVocabulary

/// How bad an outage is, the mildest first.
package enum Harm: String, Hashable, Sendable, Codable, CaseIterable, Comparable {
    /// A node does not answer, cannot be read, or has a symptom that is marked as a fault.
    case degraded = "degraded"
    case down = "down"
    case crashLoop = "crash_loop"
    /// A quorum is lost, a role has no serving node, or a symptom shows that clients are refused.
    case lostService = "lost_service"

    package var level: Int { Self.allCases.prefix { $0 != self }.count }

    package static func < (left: Self, right: Self) -> Bool { left.level < right.level }
}

/// A failure that probes show, with what operators have been told about it.
package struct Outage: Hashable, Sendable {
    package enum Subject: Hashable, Sendable {
        /// A node, with the ``Node/identity`` by which it follows a rename.
        case node(identity: String?)
        case symptom(Finding)
        /// The monitors that one cause keeps from reading their nodes.
        case blindness
    }

    /// The monitors' word on a symptom.
    package struct Finding: Hashable, Sendable, Codable {
        package let symptom: String
        /// Whether any node may report it, as for a connector or a partition.
        package let isShared: Bool
        /// The nodes whose latest known result has it.
        package internal(set) var reporters: [NodeName] = []
        /// The time since which no node has it.
        package internal(set) var clearedAt: Instant?
        /// Whether only a previous daemon has seen it.
        package internal(set) var isStale = false

        private enum CodingKeys: String, CodingKey {
            case symptom = "symptom"
            case isShared = "is_shared"
            case reporters = "reporters"
            case clearedAt = "cleared_at"
            case isStale = "is_stale"
        }
    }

    enum Excuse: Hashable, Sendable {
        case never
        /// Planned work excused it at the latest review.
        case active
        case ended(Instant)
    }

    /// The gravest notification since its latest excuse, the mildest first.
    enum Report: Hashable, Sendable, Comparable {
        case unreported
        case warned
        case paged(Harm)
    }

    package internal(set) var subject: Subject
    /// The present harm, or `nil` while the subject is excused or is serving for the moment.
    package internal(set) var harm: Harm?
    var excuse = Excuse.never
    var report = Report.unreported
    /// Whether it has ever lasted without an excuse.
    var isUnplanned = false
    /// Whether it has lost its service after a run or a notification of its incident.
    var hasWorsened = false
    /// Whether it began together with outages that have already been reported.
    var sharesAlert = false
    /// The subject and the harm in a few words, and the service that is lost with it.
    var headline: String
    var lostService: String?
    /// The failed runs of closed attempts, whose pages stand in for its own.
    var failedRuns: [Work.EndedRun] = []

    package internal(set) var finding: Finding? {
        get { if case .symptom(let finding) = self.subject { finding } else { nil } }
        set {
            if let newValue {
                self.subject = .symptom(newValue)
            }
        }
    }

    var isExcused: Bool { self.excuse == .active }

    package var isPaged: Bool { self.report > .warned }

    /// Whether a notification with this severity, or a higher one, has been sent.
    func isReported(as severity: Severity) -> Bool {
        switch severity {
        case .info: true
        case .warning: self.report != .unreported
        case .critical: self.isPaged
        }
    }

    /// Whether a notification with this severity would say more than the earlier ones.
    func isNews(_ severity: Severity) -> Bool {
        !self.isReported(as: severity) || severity == .critical && self.exceedsPage
    }

    /// Whether it has a crash loop or lost service that no page has named.
    var exceedsPage: Bool {
        guard let harm = self.harm else {
            return false
        }
        return harm >= .crashLoop && self.report < .paged(harm)
    }

    /// Takes the present state of its subject; after an excuse it counts as new.
    mutating func see(_ sighting: Sighting, at moment: Instant) {
        (self.headline, self.lostService) = (sighting.headline, sighting.lostService)
        guard sighting.excuse == nil else {
            (self.excuse, self.harm, self.report) = (.active, nil, .unreported)
            return
        }
        if self.isExcused {
            self.excuse = .ended(moment)
        }
        self.harm = sighting.harm
        if let harm = sighting.harm {
            self.isUnplanned = true
            // Service that was seen to return can be lost again.
            self.report = self.report == .paged(.lostService) && !sighting.mayHideLoss ? .paged(harm) : self.report
        }
    }

    mutating func noteReport(_ severity: Severity) {
        switch (severity, self.harm) {
        case (.info, _): break
        case (.warning, _): self.report = max(self.report, .warned)
        case (.critical, nil): self.report = max(self.report, .paged(.degraded))
        case (.critical, let harm?): self.report = max(self.report, .paged(harm))
        }
    }
}
