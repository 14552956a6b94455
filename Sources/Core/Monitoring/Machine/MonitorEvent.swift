// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
package import ProblemTracking
package import RunActions
package import RunCore
package import RunPlan
package import RunVocabulary

/// An input to the monitor's state machine.
package enum MonitorEvent: Hashable, Sendable {
    case began(at: Instant)
    case clockReached(at: Instant)
    /// The wall clock now has this offset from the times in these events.
    case clockWasSet(ahead: Milliseconds, at: Instant)
    /// A probe by the named monitor finished, with one report for each of its nodes.
    case healthChecked([ProbeReport], by: String = "", at: Instant)
    /// The `service` probe of a node has these results.
    indirect case inspected(NodeName, [String: Fact], at: Instant)
    /// These alerts are persisted and not yet handled.
    case alerted([AcceptedAlert], at: Instant)
    /// The sender has repeated these alerts, which were accepted before.
    case repeated([Alert], at: Instant)
    /// These alerts have resolved, and the resolution is persisted.
    case resolved([Alert], at: Instant)
    /// A requested run was persisted and is starting.
    case runBegan(RunID, runbook: String, subject: String?, at: Instant)
    case startFailed(runbook: String, subject: String?, reason: String, at: Instant)
    /// The run started or stopped waiting for approval.
    case runWaits(RunID, Bool, at: Instant)
    /// These are now the locks that the run has yielded.
    case runYields(RunID, locks: [String], at: Instant)
    /// The run waits for an operator to resolve a command in doubt, described by the message.
    indirect case runInDoubt(RunID, Briefing, at: Instant)
    /// The run ended.
    ///
    /// A `nil` outcome means that it was interrupted and needs an operator.
    indirect case runEnded(RunID, RunOutcome?, RunRemarks = RunRemarks(), hasLeftDoubt: Bool = false, at: Instant)
    /// The run has sent a command that changes this node.
    case runChanged(RunID, NodeName, at: Instant)
    /// These are now all the holds.
    case holdsChanged([Hold], at: Instant)
    /// Operators have resolved everything that an ended run left in doubt.
    case runSettled(RunID, at: Instant)
    /// An operator requests a run.
    ///
    /// `isAnyway` allows it while another run of the runbook is active, and `isRequest` beside requests with other values.
    case asked(
        RunID,
        runbook: String,
        by: PersonName,
        isAnyway: Bool,
        locks: [String] = [],
        parameters: [String: Fact] = [:],
        incident: String? = nil,
        isRequest: Bool = false,
        at: Instant
    )
    /// The load queries returned.
    case loadRead(LoadReading)
    case froze(Freeze, at: Instant)
    case thawed(by: PersonName, at: Instant)
    /// The daemon has a problem of its own; `avoiding` are the channels whose failure it is.
    indirect case raised(String, Severity, message: String, avoiding: [String] = [], at: Instant)
    /// The daemon does not have the named problem.
    case cleared(String, message: String, at: Instant)

    package var moment: Instant {
        switch self {
        case .began(let at), .clockReached(let at), .healthChecked(_, _, let at), .alerted(_, let at),
            .repeated(_, let at), .resolved(_, let at), .runBegan(_, _, _, let at), .startFailed(_, _, _, let at),
            .runWaits(_, _, let at), .runYields(_, _, let at),
            .runInDoubt(_, _, let at),
            .runEnded(_, _, _, _, let at), .runSettled(_, let at), .clockWasSet(_, let at),
            .holdsChanged(_, let at), .inspected(_, _, let at), .runChanged(_, _, let at), .raised(_, _, _, _, let at),
            .cleared(_, _, let at),
            .asked(_, _, _, _, _, _, _, _, let at), .froze(_, let at),
            .thawed(_, let at):
            at
        case .loadRead(let reading): reading.at
        }
    }
}

/// An output of the monitor's state machine, for the daemon to execute.
package enum MonitorEffect: Hashable, Sendable {
    /// Probe the node with the named monitor, and reply with ``MonitorEvent/looked(_:by:at:)``.
    case healthCheck(NodeName, by: String = "")
    /// Ask the service manager of a node that is down, and reply with ``MonitorEvent/inspected(_:_:at:)``, if at all.
    case inspect(NodeName, isForRepair: Bool)
    /// Start a run, and reply with ``MonitorEvent/runBegan(_:runbook:subject:at:)`` or
    /// ``MonitorEvent/startFailed(runbook:subject:reason:at:)``.
    indirect case start(Launch)
    /// Execute the run that an operator requested, and report its end with ``MonitorEvent/runEnded(_:_:at:)``.
    case execute(RunID)
    /// Decline the run that an operator requested, with this reason.
    case decline(RunID, String)
    /// Persist these requests without duplicates, and reply with ``MonitorEvent/alerted(_:at:)``.
    case accept([RunRequest])
    /// Persist the reason that these alerts start no run.
    case answer([Int64], String)
    /// Store the problems and queue the notifications in one transaction, after all earlier updates.
    indirect case record(ProblemUpdate)
    /// Store the records of the nodes, in place of the earlier ones.
    case store(StoredNodes)
    indirect case note(MonitorLogEvent)
    /// A runbook's decision changed.
    indirect case decided(Decision)
}

/// A request to run a runbook that is not persisted yet.
package struct RunRequest: Hashable, Sendable {
    package var runbook: String
    package var alert: Alert

    package init(runbook: String, alert: Alert) {
        self.runbook = runbook
        self.alert = alert
    }
}

/// A run to be started.
package struct Launch: Hashable, Sendable {
    package var plan: Plan
    package var parameters: [String: Fact]
    /// A description of the condition and how long it has been true.
    package var reason: String
    /// The alert that the run handles, if any.
    ///
    /// The run and the alert's answer are persisted atomically.
    package var alert: AcceptedAlert?

    /// The run's subject, or `nil` for the whole runbook.
    ///
    /// The event that reports the start must repeat it.
    package var subject: String?
    /// Whether a schedule or the webhook of a job has requested it.
    package var isJob = false
    /// The incident of its problem, under which its notifications are sent.
    package var incident: String?
    /// The nodes that it leaves to the runs whose lock it borrows, or that a job finds stopped on purpose.
    package var leftOut: [NodeName] = []
    /// The subject and the harm that it is started for, in a few words.
    package var headline: String?
    /// Set if it needs no approval because of its trigger's evidence.
    package var onEvidence: RunBinding.EvidenceStart?
    /// `nil` unless a condition has fired.
    package var triggerFacts: [String: [String: Fact]]?
    /// The reasons that it needs an approval.
    package var startReasons: String?

    package init(
        plan: Plan,
        parameters: [String: Fact],
        reason: String,
        alert: AcceptedAlert? = nil,
        subject: String? = nil,
        incident: String? = nil
    ) {
        self.incident = incident
        self.plan = plan
        self.parameters = parameters
        self.reason = reason
        self.alert = alert
        self.subject = subject
    }
}

/// An event for the log.
package enum MonitorLogEvent: Hashable, Sendable {
    case health(NodeName, HealthModel.Health, problem: String)
    case blind(unseen: Int, of: Int)
    case sighted
    /// The node is flapping, with a description that includes the counts.
    case flapping(NodeName, String)
    case steady(NodeName)
    /// The run's trigger has resolved.
    ///
    /// The daemon passes this description to the run.
    case cleared(RunID, String)
    /// The cause of a run ended before the run was approved; the daemon cancels the run with this reason.
    case withdrawn(RunID, String)
    /// These waiting alerts were not repeated in time; the store accepts them again if they are.
    case expired([Int64], runbook: String, String)
    /// Cron occurrences were missed while the daemon was not running.
    case missed(runbook: String, String)
    /// These nodes have recovered since their holds lapsed; the daemon removes those holds.
    case backInService([NodeName])
    case frozen(Freeze)
    case thawed(by: PersonName)
    /// The rate limit suppressed this notification.
    case notificationSuppressed(IncidentNotice)
}

/// A freeze, which blocks all starts and actions until an operator lifts it.
package struct Freeze: Hashable, Sendable, Codable {
    package var by: PersonName
    package var because: String
    package var since: Instant
    /// The name of the frozen cluster, or `nil` if the freeze applies to all.
    package var cluster: String?
    /// The homes of the clusters that had nodes when one was frozen; any other may be that one under a new name.
    package var knownClusters: [String]?

    package init(by: PersonName, because: String, since: Instant, cluster: String? = nil) {
        self.cluster = cluster
        self.by = by
        self.because = because
        self.since = since
    }

    package var text: String {
        "frozen by \(self.by)\(self.cluster.map { " for cluster \($0)" } ?? ""): \(self.because)"
    }

    /// The command that lifts the freeze.
    package var remedy: String {
        "selfheal unfreeze\(self.cluster.map { " --cluster \($0)" } ?? "")"
    }

    private enum CodingKeys: String, CodingKey {
        case by = "by"
        case because = "because"
        case since = "since"
        case cluster = "cluster"
        case knownClusters = "known_clusters"
    }
}

/// The reason that a runbook did or did not start.
package struct Decision: Hashable, Sendable, Codable {
    package enum Kind: String, Hashable, Sendable, Codable {
        /// No trigger is active.
        case quiet = "quiet"
        /// The state of a trigger is unknown.
        case unknown = "unknown"
        /// The condition is true, but not yet for long enough.
        case holding = "holding"
        case started = "started"
        /// The start is delayed and will be reevaluated.
        case held = "held"
        /// This firing starts no run.
        case refused = "refused"
        /// The runbook would have started, but has `autonomy: observe`.
        case observed = "observed"

        /// The word that people see; JSON has the raw value.
        package var word: String {
            switch self {
            case .holding: "pending"
            case .held: "delayed"
            case .quiet, .unknown, .started, .refused, .observed: self.rawValue
            }
        }

        /// Whether nothing has fired.
        var isIdle: Bool {
            switch self {
            case .quiet, .unknown, .holding: true
            case .started, .held, .refused, .observed: false
            }
        }
    }

    /// The end of the reason of every decision that is ``Kind/observed``.
    package static let observationText = "'autonomy: observe' only notifies, so no run was started"

    package var runbook: String
    package var kind: Kind
    package var at: Instant
    /// A human-readable explanation, including the values.
    package var reason: String
    /// The name of the rule that has delayed or refused the start, or asked for an approval.
    var rule: String?

    package init(runbook: String, kind: Kind, at: Instant, reason: String) {
        self.runbook = runbook
        self.kind = kind
        self.at = at
        self.reason = reason
    }

    private enum CodingKeys: String, CodingKey {
        case runbook = "runbook"
        case kind = "kind"
        case at = "at"
        case reason = "reason"
        case rule = "rule"
    }
}

/// A triggered or manual run, started by this daemon or a previous one.
package struct KnownRun: Hashable, Sendable {
    package var run: RunID
    package var runbook: String
    package var began: Instant
    package var ended: Instant?
    package var outcome: RunOutcome?
    package var isWaiting = false
    /// The remarks of an ended run; after a restart, only those that a rule needs are known.
    package var remarks = RunRemarks()
    /// The incident of a triggered run or a retry, if it is not the run's id.
    package var incident: String?
    /// Whether the run ended with a command in doubt, and whether an operator has resolved it since.
    package var hasLeftDoubt = false
    var isSettled = false
    /// The parameters of a manual run, or of one that waits for approval to start.
    package var parameters: [String: Fact] = [:]
    /// The subject of an alert-triggered run, derived from the parameters that the alert supplied.
    package var subject: String?
    /// The alert that it handles.
    package var alert: Alert?
    /// The locks that it holds until it ends.
    package var locks: [String] = []
    /// Those of its locks that it has yielded.
    var yielded: [String] = []
    /// The nodes that it has changed.
    var changedNodes: Set<NodeName> = []
    /// Whether the run still waits for approval to start.
    ///
    /// It holds no locks until then.
    package var isAsked = false
    /// The question about its start, if this daemon has asked it.
    var question: OpenQuestion?
    /// Whether a condition started it, and not an alert or a schedule.
    package var isForCondition = false
    package var isJob = false
    /// The operator who requested it, or `nil` if a trigger started it.
    package var person: PersonName?
    /// Whether it is a manual run that takes turns with the other requests of its runbook.
    package var isRequest = false
    /// Whether the run was resumed after a daemon restart.
    package var isResumed = false
    /// Whether operators were notified that it is in doubt.
    var isDoubtNotified = false
    /// Whether its cause was observed to be over.
    var isCauseOver = false
    /// The time until which a concurrency slot is reserved while the approval to start is being recorded.
    var slotReservedUntil: Instant?
    /// Whether the run was approved while no slot was free, and until when a freed slot is held for a new approval.
    var needsSlot = false
    var slotOfferedUntil: Instant?

    package init(run: RunID, runbook: String, began: Instant, ended: Instant? = nil, outcome: RunOutcome? = nil) {
        self.run = run
        self.runbook = runbook
        self.began = began
        self.ended = ended
        self.outcome = outcome
    }

    var origin: Rules.Origin {
        if self.person != nil { .manual } else if self.isJob { .job } else { .repair }
    }

    /// Whether it has yielded a lock, and the lock's `sharing` lets another run take it.
    func yields(_ lock: PlanLock) -> Bool {
        lock.sharing != nil && self.yielded.contains(lock.name)
    }

    /// Whether it is known to have changed anything.
    var hasActed: Bool {
        self.remarks.hasActed
    }

    /// The time from which cooldowns and limits are measured.
    var last: Instant {
        self.ended ?? self.began
    }
}
