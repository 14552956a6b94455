// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
package import RunVocabulary

/// Something that is wrong, which runs attempt to fix.
package struct Problem: Hashable, Sendable, Codable {
    package enum Source: String, Hashable, Sendable, Codable {
        /// A node is down, unreachable, flapping or in a crash loop.
        case node = "node"
        /// A monitor reports a symptom that is marked as a fault.
        case symptom = "symptom"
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

        init(node: NodeName) {
            self.init(.node, node.text)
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
        /// The run whose request to start is already paging for the same problem.
        var askingRun: RunID?

        private enum CodingKeys: String, CodingKey {
            case severity = "severity"
            case message = "message"
            case avoiding = "avoiding"
            case wasSuppressed = "was_suppressed"
            case askingRun = "asking_run"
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

        /// Whether it asked a person; `nil` means `false`.
        var hasAsked: Bool?
        var leftBehind: String?

        /// Whether it may have left a change half done.
        var hasFailedHalfway: Bool { self.hasActed && (self.outcome == .failed || self.outcome == .escalated) }

        private enum CodingKeys: String, CodingKey {
            case run = "run"
            case outcome = "outcome"
            case at = "at"
            case hasActed = "has_acted"
            case isUnremarkable = "is_unremarkable"
            case hasAsked = "has_asked"
            case leftBehind = "left_behind"
        }
    }

    /// The monitors' word on a symptom.
    struct Finding: Hashable, Sendable, Codable {
        let symptom: String
        /// Whether any node may report it, as for a connector or a partition.
        let isShared: Bool
        /// The nodes whose latest known result has it.
        var reporters: [NodeName] = []
        /// The time since which no node has it.
        var clearedAt: Instant?
        /// Whether only a previous daemon has seen it.
        var isStale = false

        private enum CodingKeys: String, CodingKey {
            case symptom = "symptom"
            case isShared = "is_shared"
            case reporters = "reporters"
            case clearedAt = "cleared_at"
            case isStale = "is_stale"
        }
    }

    package internal(set) var key: Key
    /// The key of its pages and threads, which problems that began together share.
    package internal(set) var incident: String
    package let since: Instant
    var severity: Severity
    var summary: String
    /// The clock of a node's or a symptom's problem.
    var outage: Outage?
    /// The subject and the harm of an outage in a few words, and the service that is lost with it.
    var headline: String?
    var lostService: String?
    /// The ``Node/identity`` of its node, with which it follows a rename.
    var identity: String?
    var finding: Finding?
    /// The problems of the symptoms for which its condition has fired.
    var symptoms: [Key]?
    /// The severity for which it is being escalated, and the id that those pages tell operators to acknowledge.
    var escalation: Severity?
    var pageID: String?
    /// Whether a planned hold excused it at the latest review; `nil` means `false`.
    var isExcused: Bool?
    /// Whether a critical notification has named it; `nil` means `false`.
    var wasPaged: Bool?
    /// The failing nodes that it is about.
    var nodes: [NodeName] = []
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
    /// The observation that ended its cause; it then stays open only for its unfinished runs.
    var resolution: String?
    /// The time of `resolution`, if that was a recovery.
    var recoveredAt: Instant?

    /// These are unused, but a daemon of version 0.2.0 needs them to read the problems at a takeover.
    var recoveredNodes: [NodeName] = []
    var wasCovered = false

    /// Whether the end of its cause can be observed.
    var isObservable: Bool {
        switch self.key.source {
        case .node, .symptom, .trigger, .alert, .daemon, .freeze: true
        case .webhook, .schedule, .run: false
        }
    }

    /// Returns a digest that all runs of a runbook with these parameters share.
    static func attempt(_ runbook: String, _ parameters: [String: Fact]) -> String {
        let values = parameters.sorted { $0.key < $1.key }.flatMap { [JSON.string($0.key), .string($0.value.text)] }
        return ContentDigest(ofCanonical: .array([.string(runbook)] + values)).short
    }

    var isReported: Bool { self.obstacle?.reportedAt != nil }

    /// The work that it leaves for an operator, if there is any.
    package var openWork: String? {
        guard let obstacle = self.obstacle, obstacle.kind != .delayed, self.isExcused == nil else {
            return self.outage?.harm == nil ? nil : self.summary
        }
        return obstacle.text.isEmpty ? self.summary : "\(self.summary): \(obstacle.text)"
    }

    /// Whether only an observation closes it.
    var isProbed: Bool { self.outage != nil || self.key.source == .trigger }

    /// The outages that it attempts to end.
    var outageKeys: [Key] {
        self.outage == nil ? self.nodes.map { Key(node: $0) } + (self.symptoms ?? []) : []
    }

    private enum CodingKeys: String, CodingKey {
        case key = "key"
        case incident = "incident"
        case since = "since"
        case severity = "severity"
        case summary = "summary"
        case nodes = "nodes"
        case outage = "outage"
        case headline = "headline"
        case lostService = "lost_service"
        case identity = "identity"
        case finding = "finding"
        case symptoms = "symptoms"
        case escalation = "escalation"
        case pageID = "page_id"
        case isExcused = "is_excused"
        case wasPaged = "was_paged"
        case firingSince = "firing_since"
        case runs = "runs"
        case endedRuns = "ended_runs"
        case attempt = "attempt"
        case signal = "signal"
        case obstacle = "obstacle"
        case unsent = "unsent"
        case checkAt = "check_at"
        case resolution = "resolution"
        case recoveredAt = "recovered_at"
        case recoveredNodes = "recovered_nodes"
        case wasCovered = "was_covered"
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
    /// The incidents whose own escalations end.
    package var calmedIncidents: [String] = []
    package var closed: [ClosedProblem] = []

    var isEmpty: Bool {
        self.snapshot == nil && self.notices.isEmpty && self.suppressed.isEmpty && self.resolutions.isEmpty
            && self.endedEscalations.isEmpty && self.calmedIncidents.isEmpty && self.closed.isEmpty
    }
}
