// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
package import RunVocabulary

/// Something that is wrong, which runs attempt to fix.
package struct Problem: Hashable, Sendable, Codable {
    package enum Source: String, Hashable, Sendable, Codable {
        /// A node is down, unreachable or flapping.
        case node = "node"
        /// A condition has fired, or cannot be evaluated.
        case trigger = "trigger"
        case alert = "alert"
        case webhook = "webhook"
        case schedule = "schedule"
        /// A run has left something for an operator.
        case run = "run"
        case daemon = "daemon"
        /// Everything is frozen, and the engine may have paged about that.
        case freeze = "freeze"
    }

    /// The identity of a problem within its cluster.
    package struct Key: Hashable, Sendable, Codable {
        package var source: Source
        package var runbook: String?
        package var subject: String

        init(_ source: Source, runbook: String? = nil, _ subject: String) {
            self.source = source
            self.runbook = runbook
            self.subject = subject
        }

        var text: String { "\(self.source.rawValue) \(self.runbook ?? "") \(self.subject)" }

        private enum CodingKeys: String, CodingKey {
            case source = "source"
            case runbook = "runbook"
            case subject = "subject"
        }
    }

    /// The reason that no run is working on a problem.
    struct Obstacle: Hashable, Sendable, Codable {
        enum Kind: String, Hashable, Sendable, Codable {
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

            var isWait: Bool { self == .delayed || self == .blocked }
        }

        var kind: Kind
        var text: String
        var since: Instant
        /// The time of the latest notification about it.
        var reportedAt: Instant?

        private enum CodingKeys: String, CodingKey {
            case kind = "kind"
            case text = "text"
            case since = "since"
            case reportedAt = "reported_at"
        }
    }

    /// A notification that the rate limit has not let through yet.
    struct UnsentNotice: Hashable, Sendable, Codable {
        var severity: Severity
        var message: String
        /// The channels that must not get it, because it reports their failure.
        var avoiding: [String] = []
        var wasSuppressed = false

        private enum CodingKeys: String, CodingKey {
            case severity = "severity"
            case message = "message"
            case avoiding = "avoiding"
            case wasSuppressed = "was_suppressed"
        }
    }

    /// The latest notification from the sender of an alert, webhook or schedule.
    struct Signal: Hashable, Sendable, Codable {
        var name: String
        /// The labels of a webhook, with which its recovery is recognized.
        var labels: [String: String]
        var began: String
        var lastSeen: Instant
        /// The time after `lastSeen` at which the problem closes, if it does.
        var lifetime: Milliseconds?

        private enum CodingKeys: String, CodingKey {
            case name = "name"
            case labels = "labels"
            case began = "began"
            case lastSeen = "last_seen"
            case lifetime = "lifetime"
        }
    }

    struct EndedRun: Hashable, Sendable, Codable {
        var run: RunID
        var outcome: RunOutcome
        var at: Instant
        var hasActed: Bool
        /// Whether it did its job and asked for nothing.
        var isUnremarkable: Bool

        /// Whether it may have left a change half done.
        var hasFailedHalfway: Bool { self.hasActed && (self.outcome == .failed || self.outcome == .escalated) }

        private enum CodingKeys: String, CodingKey {
            case run = "run"
            case outcome = "outcome"
            case at = "at"
            case hasActed = "has_acted"
            case isUnremarkable = "is_unremarkable"
        }
    }

    package let key: Key
    /// The key of its pages and threads, which problems that began together share.
    package let incident: String
    package let since: Instant
    var severity: Severity
    var summary: String
    /// The nodes whose failure it explains.
    var nodes: [NodeName] = []
    /// Those of `nodes` that have been up since, so that a new failure needs its own report.
    var recoveredNodes: [NodeName] = []
    /// The start of the latest firing of its condition.
    var firingSince: Instant?
    /// The unfinished runs.
    package internal(set) var runs: [RunID] = []
    /// The latest ended runs, newest last.
    var endedRuns: [EndedRun] = []
    /// A digest of the latest run's runbook and parameters, which a later attempt at the same thing shares.
    var attempt: String?
    var signal: Signal?
    var obstacle: Obstacle?
    var unsent: UnsentNotice?
    /// The time at which to check whether it needs a notification.
    var checkAt: Instant?
    /// Whether a node's failure was explained by something else at the last check.
    var wasCovered = false
    /// The observation that ended its cause; it then stays open only for its unfinished runs.
    var resolution: String?
    /// The time of `resolution`, if that was a recovery.
    var recoveredAt: Instant?

    /// Whether the end of its cause can be observed.
    var isObservable: Bool {
        switch self.key.source {
        case .node, .trigger, .alert, .daemon, .freeze: true
        case .webhook, .schedule, .run: false
        }
    }

    /// Returns a digest that all runs of a runbook with these parameters share.
    static func attempt(_ runbook: String, _ parameters: [String: Fact]) -> String {
        let values = parameters.sorted { $0.key < $1.key }.flatMap { [JSON.string($0.key), .string($0.value.text)] }
        return ContentDigest(ofCanonical: .array([.string(runbook)] + values)).short
    }

    var isReported: Bool { self.obstacle?.reportedAt != nil }

    private enum CodingKeys: String, CodingKey {
        case key = "key"
        case incident = "incident"
        case since = "since"
        case severity = "severity"
        case summary = "summary"
        case nodes = "nodes"
        case recoveredNodes = "recovered_nodes"
        case firingSince = "firing_since"
        case runs = "runs"
        case endedRuns = "ended_runs"
        case attempt = "attempt"
        case signal = "signal"
        case obstacle = "obstacle"
        case unsent = "unsent"
        case checkAt = "check_at"
        case wasCovered = "was_covered"
        case resolution = "resolution"
        case recoveredAt = "recovered_at"
    }
}

/// The notifications and changes of problems that one event caused, which must be stored in one transaction.
package struct ProblemUpdate: Hashable, Sendable {
    package struct Resolution: Hashable, Sendable {
        package let incident: String
        package let text: String
    }

    /// The problems to store, or `nil` to keep the stored ones.
    package var snapshot: ProblemSnapshot?
    package var notices: [MonitorNotice] = []
    /// The notices over the rate limit; a summary lists the critical ones.
    package var suppressed: [MonitorNotice] = []
    /// The incidents whose last problem has closed.
    package var resolutions: [Resolution] = []
    /// The failed runs whose escalations end.
    package var endedEscalations: [RunID] = []
    package var closed: [ClosedProblem] = []

    var isEmpty: Bool {
        self.snapshot == nil && self.notices.isEmpty && self.suppressed.isEmpty && self.resolutions.isEmpty
            && self.endedEscalations.isEmpty && self.closed.isEmpty
    }
}
