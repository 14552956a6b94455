// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Outbox
import RunPlan
package import RunVocabulary

/// Something that is wrong with one subject; only the ``ProblemMachine`` creates and changes it.
package struct Problem: Hashable, Sendable {
    enum Kind: Hashable, Sendable {
        /// Probes show it, and only they end it.
        case outage(Outage)
        /// A trigger asks for runs.
        case attempt(Attempt, Work)
        /// A run that no trigger has asked for, or the work that a run has left.
        case run(Work)
        /// The daemon has trouble of its own, or is frozen.
        case daemon
    }

    /// The reason that no run is working on a problem.
    package struct Obstacle: Hashable, Sendable, Codable {
        package enum Kind: String, Hashable, Sendable, Codable {
            /// The start waits for another run, or for a known time.
            case delayed = "delayed"
            /// The start waits for something without a known end, such as a freeze.
            case blocked = "blocked"
            case refused = "refused"
            /// The runbook has `autonomy: observe`.
            case observed = "observed"
            /// No runbook handles it.
            case unhandled = "unhandled"
            case flapping = "flapping"
            /// A run has ended without fixing it, and a later successful run would.
            case unfixed = "unfixed"
            /// A run has left a command in doubt.
            case doubt = "doubt"
            /// A run has asked for something that only an operator can confirm.
            case task = "task"

            package var isWait: Bool { self == .delayed || self == .blocked }
        }

        package internal(set) var kind: Kind
        package internal(set) var text: String
        package internal(set) var since: Instant
        /// The time of the latest notification about it.
        package internal(set) var reportedAt: Instant?
        /// Whether the start waits for a freeze, a window or a hold; `nil` means `false`.
        package internal(set) var isPlanned: Bool?

        private enum CodingKeys: String, CodingKey {
            case kind = "kind"
            case text = "text"
            case since = "since"
            case reportedAt = "reported_at"
            case isPlanned = "is_planned"
        }
    }

    /// A notification that the rate limit has not let through yet.
    struct UnsentNotice: Hashable, Sendable, Codable {
        var severity: Severity
        var message: String
        /// The channels that must not get it, because it reports their failure.
        var avoiding: [String] = []
        var wasSuppressed = false
        /// The run whose request to start is already paging for the same problem.
        var askingRun: RunID?
        var purpose: OutboxMessage.Purpose?

        private enum CodingKeys: String, CodingKey {
            case severity = "severity"
            case message = "message"
            case avoiding = "avoiding"
            case wasSuppressed = "was_suppressed"
            case askingRun = "asking_run"
            case purpose = "purpose"
        }
    }

    /// The notifications about a problem.
    package struct Pages: Hashable, Sendable {
        var unsent: UnsentNotice?
        /// The severity for which it is being escalated.
        var escalation: Severity?
        /// The id that its pages tell operators to acknowledge.
        package internal(set) var id: String?
        /// Whether a critical notification has named it.
        var wasCritical = false

        package var isUnsent: Bool { self.unsent != nil }
    }

    package internal(set) var key: Key
    /// The key of its pages and threads, which problems that began together share.
    package internal(set) var incident: String
    /// The first bad observation.
    package let since: Instant
    package internal(set) var severity: Severity
    package internal(set) var summary: String
    /// The failing nodes that it is about.
    package internal(set) var nodes: [NodeName] = []
    /// The case never changes, and the setters below do nothing for a problem of another kind.
    private(set) var kind: Kind
    package internal(set) var obstacle: Obstacle?
    package internal(set) var pages = Pages()

    package internal(set) var outage: Outage? {
        get { if case .outage(let outage) = self.kind { outage } else { nil } }
        set {
            if case .outage = self.kind, let newValue {
                self.kind = .outage(newValue)
            }
        }
    }

    package internal(set) var attempt: Attempt? {
        get { if case .attempt(let attempt, _) = self.kind { attempt } else { nil } }
        set {
            if case .attempt(_, let work) = self.kind, let newValue {
                self.kind = .attempt(newValue, work)
            }
        }
    }

    /// Its runs; an outage and a problem of the daemon have none of their own.
    package internal(set) var work: Work {
        get {
            switch self.kind {
            case .attempt(_, let work), .run(let work): work
            case .outage, .daemon: Work()
            }
        }
        set {
            switch self.kind {
            case .attempt(let attempt, _): self.kind = .attempt(attempt, newValue)
            case .run: self.kind = .run(newValue)
            case .outage, .daemon: break
            }
        }
    }

    /// The ended runs whose pages last as long as it does, newest last.
    package var endedRuns: [Work.EndedRun] {
        if case .outage(let outage) = self.kind { outage.failedRuns } else { self.work.ended }
    }

    /// Whether the end of its cause can be observed.
    var isObservable: Bool {
        switch self.key.source {
        case .node, .symptom, .trigger, .alert, .daemon, .freeze: true
        case .webhook, .schedule, .run: false
        }
    }

    package var isReported: Bool { self.obstacle?.reportedAt != nil }

    /// The failed run and the dropped times of a job since its last success, which a later wait or run does not hide.
    package var jobTrouble: String? {
        guard self.key.source == .schedule else {
            return nil
        }
        let failure =
            self.obstacle?.kind == .unfixed
            ? self.obstacle?.text : self.endedRuns.last?.text
        let texts = [failure, self.work.drops?.text].compactMap { $0 }
        return texts.isEmpty ? nil : texts.joined(separator: "; ")
    }

    /// The work that it leaves for an operator, if there is any.
    package var openWork: String? {
        if let trouble = self.jobTrouble {
            return "\(self.summary): \(trouble)"
        }
        guard let obstacle = self.obstacle, obstacle.kind != .delayed, self.outage?.isExcused != true else {
            return self.outage?.harm == nil ? nil : self.summary
        }
        return obstacle.text.isEmpty ? self.summary : "\(self.summary): \(self.history ?? obstacle.text)"
    }

    /// The ending of the run that has left it, or `nil` if it is another kind of problem.
    package var history: String? {
        guard self.key.source == .run, let obstacle = self.obstacle else {
            return nil
        }
        // Released versions stored the run's own sentences about the present.
        let isReleased = self.endedRuns.last.map { $0.left == nil } == true
        return isReleased && obstacle.kind != .doubt ? RunRemarks.quoting(obstacle.text) : obstacle.text
    }

    /// Whether its run retries or repeats the ended run of another problem.
    package func continues(_ other: Problem) -> Bool {
        self.key != other.key && self.key.runbook == other.key.runbook && !other.endedRuns.isEmpty
            && (self.incident == other.incident || self.work.digest != nil && self.work.digest == other.work.digest)
    }

    /// Whether it is left by a run that tried the repair of an attempt once more.
    package func repeats(_ attempt: Problem) -> Bool {
        let changed = self.endedRuns.last?.left?.changed ?? []
        return self.key.source == .run && self.key.runbook == attempt.key.runbook
            && (self.continues(attempt) || attempt.nodes.contains(where: changed.contains))
    }

    /// Whether only an observation closes it.
    package var isProbed: Bool { self.outage != nil || self.key.source == .trigger }

    /// The outages that it attempts to end.
    package var outageKeys: [Key] {
        guard let attempt = self.attempt else {
            return []
        }
        return self.nodes.map { Key(node: $0) } + attempt.symptoms
    }

    /// The time from which its deadline counts: the first bad observation, or the end of its latest excuse.
    package var clockStart: Instant {
        if case .ended(let end)? = self.outage?.excuse { end } else { self.since }
    }
}
