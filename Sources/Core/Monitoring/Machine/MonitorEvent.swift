// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunCore
package import RunPlan
package import RunVocabulary

/// What the world told the watch.
package enum MonitorEvent: Hashable, Sendable {
    case began(at: Instant)
    case clockReached(at: Instant)
    /// The machine's clock is so far ahead of the moments in these events now, or behind them.
    case clockWasSet(ahead: Milliseconds, at: Instant)
    /// One look has been answered, by the monitor of this name: one report for each of its nodes.
    case looked([ProbeReport], by: String = "", at: Instant)
    /// These are on disk, and nobody has acted upon them.
    case alerted([AcceptedAlert], at: Instant)
    /// The sender has repeated these alerts, which were accepted before.
    case repeated([Alert], at: Instant)
    /// What they told of is over, which is on disk.
    case resolved([Alert], at: Instant)
    /// A run that the watch asked for was written down and begins.
    case runBegan(RunID, runbook: String, subject: String?, at: Instant)
    case startFailed(runbook: String, subject: String?, reason: String, at: Instant)
    /// The run asks people, or has its answer.
    case runWaits(RunID, Bool, at: Instant)
    /// The run waits for a person to settle something, in words for people.
    case runDoubts(RunID, String, at: Instant)
    /// Without an outcome it stopped where it was, and a person has to look; of one that was cancelled or not needed it is said whether it had acted.
    case runEnded(RunID, RunOutcome?, hasActed: Bool = false, hasLeftDoubt: Bool = false, at: Instant)
    /// People have settled all that a run had left in doubt when it ended.
    case runSettled(RunID, at: Instant)
    /// A person wants a run of a runbook; *anyway* means beside another that has not ended.
    case asked(RunID, runbook: String, by: PersonName, isAnyway: Bool, locks: [String] = [], at: Instant)
    /// How much the cluster has to do.
    case loadRead(LoadReading)
    case froze(Freeze, at: Instant)
    case thawed(by: PersonName, at: Instant)

    package var moment: Instant {
        switch self {
        case .began(let at), .clockReached(let at), .looked(_, _, let at), .alerted(_, let at),
            .repeated(_, let at), .resolved(_, let at), .runBegan(_, _, _, let at), .startFailed(_, _, _, let at),
            .runWaits(_, _, let at),
            .runDoubts(_, _, let at),
            .runEnded(_, _, _, _, let at), .runSettled(_, let at), .clockWasSet(_, let at),
            .asked(_, _, _, _, _, let at), .froze(_, let at),
            .thawed(_, let at):
            at
        case .loadRead(let reading): reading.at
        }
    }
}

/// What the watch wants done.
package enum MonitorEffect: Hashable, Sendable {
    /// Look at the node by the monitor of this name, and answer with ``MonitorEvent/looked(_:by:at:)``.
    case look(NodeName, by: String = "")
    /// Answered with ``MonitorEvent/runBegan(_:runbook:subject:at:)`` or ``MonitorEvent/startFailed(runbook:subject:reason:at:)``.
    indirect case start(Launch)
    /// The run that a person asked for begins; its end is told by ``MonitorEvent/runEnded(_:_:at:)``.
    case carryOut(RunID)
    /// It does not, and why.
    case decline(RunID, String)
    /// Write these down, each once, and answer with ``MonitorEvent/alerted(_:at:)``.
    case accept([RunRequest])
    /// Write down what became of these alerts; no run comes of them.
    case answer([Int64], String)
    indirect case tell(MonitorNotice)
    indirect case note(MonitorLogEvent)
    /// A runbook's decision is another than before.
    indirect case decided(Decision)
}

/// Something that asks for a runbook, and is not on disk yet.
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
    /// The condition and since when it holds, in words.
    package var reason: String
    /// The alert that it answers, if one does: the run and its answer are written down together, or neither is.
    package var alert: AcceptedAlert?

    /// What it is about, which whoever reports its beginning says again; nothing when that is all of its runbook.
    package var subject: String?

    package init(
        plan: Plan,
        parameters: [String: Fact],
        reason: String,
        alert: AcceptedAlert? = nil,
        subject: String? = nil
    ) {
        self.plan = plan
        self.parameters = parameters
        self.reason = reason
        self.alert = alert
        self.subject = subject
    }
}

package struct MonitorNotice: Hashable, Sendable {
    package var severity: Severity
    /// What it is about; nothing when it is the watch as a whole.
    package var runbook: String?
    package var message: String

    package init(severity: Severity, runbook: String?, message: String) {
        self.severity = severity
        self.runbook = runbook
        self.message = message
    }
}

/// For the log.
package enum MonitorLogEvent: Hashable, Sendable {
    case health(NodeName, HealthModel.Health, problem: String)
    case blind(unseen: Int, of: Int)
    case sighted
    /// It changes too often to be believed, with the numbers; or does not any more.
    case flapping(NodeName, String)
    case steady(NodeName)
    /// What the run was started for is over, in words: the run is to be told.
    case cleared(RunID, String)
    /// The alert of a run resolved before the run was approved; the daemon cancels the run with this reason.
    case withdrawn(RunID, String)
    /// These waiting alerts were not repeated in time; the store accepts them again if they are.
    case expired([Int64], runbook: String, String)
    /// Times came while nobody watched.
    case missed(runbook: String, String)
    case frozen(Freeze)
    case thawed(by: PersonName)
    /// People were not told this, because there was too much to tell.
    case untold(MonitorNotice)
}

/// Nothing is started or sent until somebody lifts it.
package struct Freeze: Hashable, Sendable, Codable {
    package var by: PersonName
    package var because: String
    package var since: Instant

    package init(by: PersonName, because: String, since: Instant) {
        self.by = by
        self.because = because
        self.since = since
    }

    package var text: String {
        "frozen by \(self.by): \(self.because)"
    }

    private enum CodingKeys: String, CodingKey {
        case by = "by"
        case because = "because"
        case since = "since"
    }
}

/// Why a runbook did or did not start.
package struct Decision: Hashable, Sendable, Codable {
    package enum Kind: String, Hashable, Sendable, Codable {
        /// Nothing asks for it.
        case quiet = "quiet"
        /// Whether something asks for it cannot be told.
        case unknown = "unknown"
        /// Its condition holds, and not for long enough yet.
        case holding = "holding"
        case started = "started"
        /// It would start if something else were not so; it is looked at again.
        case held = "held"
        /// It does not start this time.
        case refused = "refused"
        /// `autonomy: observe`.
        case observed = "observed"

        /// Whether nothing has fired.
        var isIdle: Bool {
            switch self {
            case .quiet, .unknown, .holding: true
            case .started, .held, .refused, .observed: false
            }
        }
    }

    package var runbook: String
    package var kind: Kind
    package var at: Instant
    /// In words, with the numbers.
    package var reason: String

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
    }
}

/// A run that a trigger or a person started, in this life or an earlier one.
package struct KnownRun: Hashable, Sendable {
    package var run: RunID
    package var runbook: String
    package var began: Instant
    package var ended: Instant?
    package var outcome: RunOutcome?
    package var isWaiting = false
    /// Whether it has changed something although it was cancelled or not needed.
    package var hasActed = false
    /// Whether it has ended with something in doubt, and whether people have settled that since.
    package var hasLeftDoubt = false
    var isSettled = false
    /// What it was given, for as long as people are asked whether it may begin.
    package var parameters: [String: Fact] = [:]
    /// What it is about, for a runbook that an alert started: what the runbook got from the alert.
    package var subject: String?
    /// The subject of the alert that it answers.
    package var alert: String?
    /// What it has locked, until it has ended.
    package var locks: [String] = []
    /// Whether people are still asked if it may begin at all: before that it has locked nothing.
    package var isAsked = false
    /// Whether a condition started it, rather than an alert or a time.
    package var isForCondition = false
    /// Who asked for it; nothing when a trigger did.
    package var person: PersonName?
    /// Whether it began in an earlier life, and is gone on with.
    package var isTakenUp = false
    /// Whether people know that it waits in doubt.
    var isDoubtTold = false
    /// Whether it was told that what it was started for is over.
    var wasTold = false
    /// People are agreeing that it begins: until then it has a place, although it still waits.
    var placeKeptUntil: Instant?
    /// People agreed while there was no place; and until when the next free one waits for them to do so again.
    var wantsPlace = false
    var placeOfferedUntil: Instant?
    /// When its alert began, as its sender says, if that is known.
    package var alertBegan = ""
    /// The other firing alerts that this run answers: the start time of each, by its subject.
    var twins: [String: String] = [:]
    /// The text of its alert, once that has resolved.
    var resolvedAlert: String?
    /// Whether the daemon was asked to cancel it.
    var isWithdrawn = false

    package init(run: RunID, runbook: String, began: Instant, ended: Instant? = nil, outcome: RunOutcome? = nil) {
        self.run = run
        self.runbook = runbook
        self.began = began
        self.ended = ended
        self.outcome = outcome
    }

    /// The moment that pauses and limits count from.
    var last: Instant {
        self.ended ?? self.began
    }
}
