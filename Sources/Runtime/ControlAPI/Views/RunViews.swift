// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A run in a listing; times are Unix milliseconds.
package struct RunEntry: Hashable, Sendable, Codable {
    package var run: String
    package var runbook: String
    package var title: String
    package var state: String
    package var outcome: String?
    package var requestedBy: String
    package var createdAt: Int64
    package var updatedAt: Int64
    package var clusters: [String]
    /// The number of journal records, which grows with every event.
    package var records: Int64
    /// Its parameters and the targets of its commands, if the query asks for details.
    package var parameters: [String: String]?
    package var nodes: [String]?
    /// In a status report, the commands that answer a run that waits, each after its purpose.
    package var commands: [String]?
    /// In a status report, the reason of a pause that ends without an operator.
    package var waitsFor: String?

    package init(
        run: String,
        runbook: String,
        title: String,
        state: String,
        outcome: String? = nil,
        requestedBy: String,
        createdAt: Int64,
        updatedAt: Int64,
        clusters: [String],
        records: Int64
    ) {
        self.run = run
        self.runbook = runbook
        self.title = title
        self.state = state
        self.outcome = outcome
        self.requestedBy = requestedBy
        self.createdAt = createdAt
        self.updatedAt = updatedAt
        self.clusters = clusters
        self.records = records
    }

    private enum CodingKeys: String, CodingKey {
        case run = "run"
        case runbook = "runbook"
        case title = "title"
        case state = "state"
        case outcome = "outcome"
        case requestedBy = "requested_by"
        case createdAt = "created_at"
        case updatedAt = "updated_at"
        case clusters = "clusters"
        case records = "records"
        case parameters = "parameters"
        case nodes = "nodes"
        case commands = "commands"
        case waitsFor = "waits_for"
    }
}

/// Selects a page of runs, newest first.
package struct RunQuery: Hashable, Sendable, Codable {
    package var runbook: String?
    /// A state, an outcome, or `unfinished`.
    package var state: String?
    package var cluster: String?
    /// A part of the runbook's name or title, or at least four characters of the run's id, in any case.
    package var search: String?
    /// A node that a command of the run was meant for, or that one of its parameters names.
    package var node: String?
    /// The first and the last time of creation, each as an age, a date, a UTC time or Unix milliseconds.
    package var since: String?
    package var until: String?
    /// `false` leaves out the runs that a schedule started, and `true` all others.
    package var scheduled: Bool?
    /// Whether each run comes with its parameters and nodes.
    package var details: Bool?
    /// The `next` of the previous page.
    package var before: String?
    package var limit: Int?

    package init(
        runbook: String? = nil,
        state: String? = nil,
        cluster: String? = nil,
        before: String? = nil,
        limit: Int? = nil
    ) {
        self.runbook = runbook
        self.state = state
        self.cluster = cluster
        self.before = before
        self.limit = limit
    }

    /// The message for a listing without runs.
    package var emptyResultText: String {
        [self.runbook, self.state, self.search, self.node, self.since, self.until].contains { $0 != nil }
            ? "no run matches the filters" : "there are no runs yet"
    }

    private enum CodingKeys: String, CodingKey {
        case runbook = "runbook"
        case state = "state"
        case cluster = "cluster"
        case search = "search"
        case node = "node"
        case since = "since"
        case until = "until"
        case scheduled = "scheduled"
        case details = "details"
        case before = "before"
        case limit = "limit"
    }
}

/// A page of runs.
package struct RunPage: Hashable, Sendable, Codable {
    package var runs: [RunEntry]
    /// The `before` of the next page, or `nil` on the last one.
    package var next: String?
    /// The reason that matching runs may be missing from the page, or `nil`.
    package var note: String?

    package init(runs: [RunEntry], next: String? = nil) {
        self.runs = runs
        self.next = next
    }

    /// Returns a page's note for the command line, which has no next page.
    package static func advice(after note: String) -> String {
        "\(note); to search other runs, use --until, --since or --runbook"
    }

    private enum CodingKeys: String, CodingKey {
        case runs = "runs"
        case next = "next"
        case note = "note"
    }
}

/// A run with its pending questions and part of its timeline.
package struct RunDetail: Hashable, Sendable, Codable {
    package var summary: RunEntry
    /// The reason that a trigger started it, with the values at that time.
    package var cause: String?
    package var diagnosis: DiagnosisDetail?
    /// The reason for its outcome.
    package var reason: String?
    /// The git commit of its runbook, and whether the files differed from it, if that is known.
    package var commit: String?
    package var filesDiffer: Bool?
    package var parameters: [String: String]
    /// The latest outcome of each step that was entered, or `running`.
    package var steps: [String: String]
    /// The latest iteration of each loop, such as `zk2 (2 of 3)`; `steps` has no outcomes of earlier ones.
    package var iterations: [String: String]?
    package var gates: [GateDetail]
    package var doubts: [DoubtDetail]
    /// The latest commands, oldest first.
    package var commands: [CommandDetail]
    package var omittedCommands: Int
    package var timeline: [TimelineLine]
    package var timelineLength: Int
    /// The reason that a part of the run is shown only from its records.
    package var problem: String?
    /// Whether an escalation policy has pages left to send, which an acknowledgement cancels.
    package var isPaging = false
    /// The observation that its trigger has resolved, if there has been one.
    package var causeEnded: String?
    /// `true` for a run of `selfheal exec`, and otherwise `nil`.
    package var isAdHoc: Bool?
    package var pause: PauseDetail?
    /// The nodes that an ended run has left stopped, and its steps that were not undone or cleaned up.
    package var leftBehind: [String]?
    /// The result of an ended run on its nodes, such as `undone: web1, web2`.
    package var nodeResults: [String]?
    /// Whether a cancel can undo its steps.
    package var canUndo: Bool?
    /// The description of its runbook.
    package var description: String?
    /// The latest gates that votes have closed, oldest first.
    package var decisions: [GateDecision]?
    /// The run that this one retries.
    package var retryOf: String?
    /// The run that retries this one.
    package var retriedBy: String?
    /// The run as which this outdated request has started again.
    package var restartedAs: String?
    /// `true` while that start is still to come, and otherwise `nil`.
    package var isRestarting: Bool?

    package init(
        summary: RunEntry,
        cause: String? = nil,
        reason: String? = nil,
        parameters: [String: String],
        steps: [String: String],
        gates: [GateDetail],
        doubts: [DoubtDetail],
        commands: [CommandDetail],
        omittedCommands: Int,
        timeline: [TimelineLine],
        timelineLength: Int,
        problem: String? = nil
    ) {
        self.summary = summary
        self.cause = cause
        self.reason = reason
        self.parameters = parameters
        self.steps = steps
        self.gates = gates
        self.doubts = doubts
        self.commands = commands
        self.omittedCommands = omittedCommands
        self.timeline = timeline
        self.timelineLength = timelineLength
        self.problem = problem
    }

    private enum CodingKeys: String, CodingKey {
        case summary = "summary"
        case cause = "cause"
        case diagnosis = "diagnosis"
        case reason = "reason"
        case commit = "commit"
        case filesDiffer = "files_differ"
        case parameters = "parameters"
        case steps = "steps"
        case gates = "gates"
        case iterations = "iterations"
        case doubts = "doubts"
        case commands = "commands"
        case omittedCommands = "omitted_commands"
        case timeline = "timeline"
        case timelineLength = "timeline_length"
        case problem = "problem"
        case causeEnded = "cause_ended"
        case pause = "pause"
        case leftBehind = "left_behind"
        case nodeResults = "node_results"
        case canUndo = "can_undo"
        case description = "description"
        case decisions = "decisions"
        case retryOf = "retry_of"
        case retriedBy = "retried_by"
        case restartedAs = "restarted_as"
        case isRestarting = "is_restarting"
        case isPaging = "is_paging"
        case isAdHoc = "is_ad_hoc"
    }
}

/// The votes that have closed a gate.
package struct GateDecision: Hashable, Sendable, Codable {
    package var step: String
    /// `granted`, `denied`, or the answer to a question.
    package var decision: String
    package var people: [String]
    /// The comment of the last vote.
    package var comment: String

    package init(step: String, decision: String, people: [String], comment: String) {
        (self.step, self.decision, self.people, self.comment) = (step, decision, people, comment)
    }

    private enum CodingKeys: String, CodingKey {
        case step = "step"
        case decision = "decision"
        case people = "people"
        case comment = "comment"
    }
}

/// One line of a run's timeline.
package struct TimelineLine: Hashable, Sendable, Codable {
    /// The position in the timeline, counted from zero.
    package var number: Int
    package var at: Int64
    /// `main`, `detail` or `alarm`.
    package var weight: String
    package var text: String
    /// The key and the expressions of the step that the line introduces, one on each line.
    package var source: String?
    /// The text without the commands and the output that only a terminal shows, if it has any; empty if nothing remains.
    package var pageText: String?

    package init(number: Int, at: Int64, weight: String, text: String, source: String? = nil) {
        self.source = source
        self.number = number
        self.at = at
        self.weight = weight
        self.text = text
    }

    private enum CodingKeys: String, CodingKey {
        case number = "number"
        case at = "at"
        case weight = "weight"
        case source = "source"
        case text = "text"
        case pageText = "page_text"
    }
}

/// One attempt of a command or request on one target.
package struct CommandDetail: Hashable, Sendable, Codable {
    package var step: String
    /// The step's title or id, with its iteration.
    package var title: String?
    package var target: String?
    package var command: String
    /// `running`, `succeeded`, `failed`, `not_sent` or `in_doubt`.
    package var state: String
    package var result: String?
    package var stdout: String
    package var stderr: String

    package init(
        step: String,
        target: String? = nil,
        command: String,
        state: String,
        result: String? = nil,
        stdout: String,
        stderr: String
    ) {
        self.step = step
        self.target = target
        self.command = command
        self.state = state
        self.result = result
        self.stdout = stdout
        self.stderr = stderr
    }

    private enum CodingKeys: String, CodingKey {
        case step = "step"
        case target = "target"
        case command = "command"
        case state = "state"
        case result = "result"
        case title = "title"
        case stdout = "stdout"
        case stderr = "stderr"
    }
}

/// The pause of a run.
package struct PauseDetail: Hashable, Sendable, Codable {
    package var since: Int64
    /// `request`, `freeze`, `restore`, `step`, `question` or `approval`, for each reason.
    package var causes: [String]
    package var reason: String
    /// Whether the command that the run asks about may be skipped.
    package var offersSkip: Bool
    /// `true` if the run continues without an operator, because it only waits for a limit, a lock or another run.
    package var isRoutine: Bool?

    package init(since: Int64, causes: [String], reason: String, offersSkip: Bool) {
        self.since = since
        self.causes = causes
        self.reason = reason
        self.offersSkip = offersSkip
    }

    private enum CodingKeys: String, CodingKey {
        case since = "since"
        case causes = "causes"
        case reason = "reason"
        case offersSkip = "offers_skip"
        case isRoutine = "routine"
    }
}

/// A command that may or may not have taken effect.
package struct DoubtDetail: Hashable, Sendable, Codable {
    package var step: String
    package var target: String?
    package var reason: String

    package init(step: String, target: String? = nil, reason: String) {
        self.step = step
        self.target = target
        self.reason = reason
    }

    private enum CodingKeys: String, CodingKey {
        case step = "step"
        case target = "target"
        case reason = "reason"
    }
}

/// An open gate.
package struct GateDetail: Hashable, Sendable, Codable {
    package var step: String
    package var title: String
    package var message: String
    package var digest: String
    package var approvers: [String]
    package var needed: Int
    package var approvedBy: [String]
    package var deadline: Int64
    package var inputs: [ValueField]
    /// The steps that change something once the gate is approved.
    package var steps: [StepOutline]
    /// The names of the other steps that can change something later, for example behind a further gate.
    package var laterSteps: [String]?
    /// The longest time that the whole run can take, or `nil` if it has no limit.
    package var worstMilliseconds: Int64?
    /// The reason that the caller cannot approve.
    package var obstacle: String?
    /// `approval`, `manual_step` or `failure`.
    package var kind: String?
    /// The answers of a manual step, or those that are offered after a failure.
    package var answers: [String]?
    /// The message without its lists of inputs and hosts.
    package var question: [MessagePart]?
    /// The covered steps that change something, without those that have no node to act on.
    package var changes: [PlannedChange]?
    /// Whether it is the approval to start a triggered run.
    package var isStart: Bool?
    /// The expected changes, and on a second line the result of a denial; the digest does not cover it.
    package var forecast: String?
    /// The dry run from an approval to the next question, as of the time of the request; the digest does not cover it.
    package var preview: RunPreview?
    package var request: RequestDetail

    package init(
        step: String,
        title: String,
        message: String,
        digest: String,
        approvers: [String],
        needed: Int,
        approvedBy: [String],
        deadline: Int64,
        inputs: [ValueField],
        steps: [StepOutline],
        request: RequestDetail,
        laterSteps: [String]? = nil,
        worstMilliseconds: Int64? = nil,
        obstacle: String? = nil
    ) {
        self.step = step
        self.title = title
        self.message = message
        self.digest = digest
        self.approvers = approvers
        self.needed = needed
        self.approvedBy = approvedBy
        self.deadline = deadline
        self.inputs = inputs
        self.steps = steps
        self.request = request
        self.laterSteps = laterSteps
        self.worstMilliseconds = worstMilliseconds
        self.obstacle = obstacle
    }

    private enum CodingKeys: String, CodingKey {
        case step = "step"
        case title = "title"
        case message = "message"
        case digest = "digest"
        case approvers = "approvers"
        case needed = "needed"
        case approvedBy = "approved_by"
        case deadline = "deadline"
        case inputs = "inputs"
        case steps = "steps"
        case laterSteps = "later_steps"
        case worstMilliseconds = "worst_ms"
        case obstacle = "obstacle"
        case kind = "kind"
        case answers = "answers"
        case question = "question"
        case changes = "changes"
        case isStart = "is_start"
        case forecast = "forecast"
        case preview = "preview"
        case request = "request"
    }
}
