// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A runbook that the daemon has loaded.
package struct RunbookEntry: Hashable, Sendable, Codable {
    package var name: String
    package var title: String
    package var severity: String
    /// The response to a trigger, or `manual` for a runbook that only operators start.
    package var autonomy: String
    /// The clusters that a start may name.
    package var clusters: [String]
    package var mayStart: Bool
    /// The directory of its file below the one that all runbooks share, or `built-in`.
    package var group: String?
    /// Its schedules with their time zones, and the next time that one is due, if the daemon watches it.
    package var schedules: [String]?
    package var nextRunAt: Int64?
    /// That time in the zone of its schedule, with the name of the zone.
    package var nextRunText: String?
    /// The due times that got no run since the last success of their schedules.
    package var skippedTimes: Int?
    /// Its newest run, in a list of runbooks.
    package var lastRun: RunEntry?

    package init(name: String, title: String, severity: String, autonomy: String, clusters: [String], mayStart: Bool) {
        self.name = name
        self.title = title
        self.severity = severity
        self.autonomy = autonomy
        self.clusters = clusters
        self.mayStart = mayStart
    }

    private enum CodingKeys: String, CodingKey {
        case name = "name"
        case title = "title"
        case severity = "severity"
        case autonomy = "autonomy"
        case clusters = "clusters"
        case mayStart = "may_start"
        case group = "group"
        case schedules = "schedules"
        case nextRunAt = "next_run_at"
        case nextRunText = "next_run_text"
        case skippedTimes = "skipped_times"
        case lastRun = "last_run"
    }
}

/// A runbook with its text and parameters.
package struct RunbookDetail: Hashable, Sendable, Codable {
    package var summary: RunbookEntry
    package var digest: String
    package var source: String
    package var parameters: [ValueField]
    /// Prose with paragraphs and Markdown links.
    package var description: String?

    package init(summary: RunbookEntry, digest: String, source: String, parameters: [ValueField]) {
        self.summary = summary
        self.digest = digest
        self.source = source
        self.parameters = parameters
    }

    private enum CodingKeys: String, CodingKey {
        case summary = "summary"
        case digest = "digest"
        case source = "source"
        case description = "description"
        case parameters = "parameters"
    }
}

/// A parameter of a runbook, or an input of a gate.
package struct ValueField: Hashable, Sendable, Codable {
    package var name: String
    /// The type as a runbook writes it.
    package var type: String
    /// The choices of an enum.
    package var values: [String]
    /// Describes the valid values, such as `a whole number`.
    package var expectation: String
    package var defaultText: String?
    package var description: String?
    /// The value of the earlier approvals, which later ones must repeat.
    package var agreed: String?
    /// `true` if the configuration has fixed the parameter at its default.
    package var isFixed: Bool?

    package init(
        name: String,
        type: String,
        values: [String],
        expectation: String,
        defaultText: String? = nil,
        description: String? = nil,
        agreed: String? = nil
    ) {
        self.name = name
        self.type = type
        self.values = values
        self.expectation = expectation
        self.defaultText = defaultText
        self.description = description
        self.agreed = agreed
    }

    private enum CodingKeys: String, CodingKey {
        case name = "name"
        case type = "type"
        case values = "values"
        case expectation = "expectation"
        case defaultText = "default"
        case description = "description"
        case agreed = "agreed"
        case isFixed = "fixed"
    }
}

/// One command, wait, approval or notification of a job.
package struct JobEntry: Hashable, Sendable, Codable {
    package var kind: String
    package var text: String
    /// The conditions that are decided only during the run, outermost first.
    package var conditions: [String]
    /// The text as a terminal shows it, below the conditions that begin with it.
    package var shown: String

    package init(kind: String, text: String, conditions: [String], shown: String) {
        (self.kind, self.text, self.conditions, self.shown) = (kind, text, conditions, shown)
    }
}

/// A runbook's steps and commands for one cluster and set of parameters.
package struct PlanOutline: Hashable, Sendable, Codable {
    package var runbook: String
    package var digest: String
    package var bestMilliseconds: Int64
    /// `nil` if the run has no time limit.
    package var worstMilliseconds: Int64?
    package var steps: [StepOutline]
    /// The description of the runbook.
    package var description: String?
    /// The nodes that a step can change.
    package var hosts: [String]?
    /// The digest of the runbook, parameters and nodes, with which the same caller can start exactly this plan.
    package var confirmation: String?
    /// The steps of a successful run, from a dry run that contacts no host.
    package var job: [JobEntry]?
    /// The way in which that job ends.
    package var ending: String?
    /// The lines of an outline by phases, or `nil` if the runbook has too few for one.
    package var phases: [String]?

    package init(
        runbook: String,
        digest: String,
        bestMilliseconds: Int64,
        worstMilliseconds: Int64? = nil,
        steps: [StepOutline]
    ) {
        self.runbook = runbook
        self.digest = digest
        self.bestMilliseconds = bestMilliseconds
        self.worstMilliseconds = worstMilliseconds
        self.steps = steps
    }

    private enum CodingKeys: String, CodingKey {
        case runbook = "runbook"
        case digest = "digest"
        case bestMilliseconds = "best_ms"
        case worstMilliseconds = "worst_ms"
        case steps = "steps"
        case description = "description"
        case hosts = "hosts"
        case confirmation = "confirmation"
        case phases = "phases"
    }
}

/// One step of a plan.
package struct StepOutline: Hashable, Sendable, Codable {
    package var step: String
    package var verb: String
    package var title: String?
    /// The effect of its command or request.
    package var effect: String?
    /// Whether it can lose data and has no undo.
    package var irreversible: Bool
    package var region: String
    package var depth: Int
    package var heading: String
    /// The targets, commands and routes, as `selfheal plan` prints them.
    package var lines: [String]
    /// The heading of the phase that begins with this step.
    package var phase: String?
    /// Its conditions as they are evaluated, such as `until: result.serving`.
    package var expressions: [String]?
    /// Among the steps of a gate: `certain`, `conditional`, or `idle` if it has no node to act on.
    package var prospect: String?

    package init(
        step: String,
        verb: String,
        title: String? = nil,
        effect: String? = nil,
        irreversible: Bool,
        region: String,
        depth: Int,
        heading: String,
        lines: [String]
    ) {
        self.step = step
        self.verb = verb
        self.title = title
        self.effect = effect
        self.irreversible = irreversible
        self.region = region
        self.depth = depth
        self.heading = heading
        self.lines = lines
    }

    private enum CodingKeys: String, CodingKey {
        case step = "step"
        case verb = "verb"
        case title = "title"
        case effect = "effect"
        case irreversible = "irreversible"
        case region = "region"
        case depth = "depth"
        case heading = "heading"
        case lines = "lines"
        case phase = "phase"
        case expressions = "expressions"
        case prospect = "prospect"
    }
}

/// The values with which a runbook is planned or started.
package struct RunOptions: Hashable, Sendable, Codable {
    package var cluster: String?
    package var parameters: [String: String]?
    /// Whether to start even if another run is unfinished or has a command in doubt.
    package var force: Bool?
    /// Whether to leave out the nodes that are held.
    package var skipHeld: Bool?
    /// The names of nodes to leave out.
    package var exclude: [String]?
    /// Whether the run pauses before each command.
    package var step: Bool?
    /// The `confirmation` of a plan; the start is refused if that plan has changed.
    package var confirmation: String?

    package init(cluster: String? = nil, parameters: [String: String]? = nil, force: Bool? = nil) {
        self.cluster = cluster
        self.parameters = parameters
        self.force = force
    }

    private enum CodingKeys: String, CodingKey {
        case cluster = "cluster"
        case parameters = "parameters"
        case force = "force"
        case skipHeld = "skip_held"
        case exclude = "exclude"
        case confirmation = "confirmation"
        case step = "step"
    }
}

/// The filters of a list of runbooks.
package struct CatalogueQuery: Hashable, Sendable, Codable {
    /// Words that must all be in a runbook's name, title or group, in any case.
    package var search: String?
    package var cluster: String?

    package init(search: String? = nil, cluster: String? = nil) {
        (self.search, self.cluster) = (search, cluster)
    }
}

/// The output of a dry run that the daemon has made.
package struct DryRunResult: Hashable, Sendable, Codable {
    package struct Line: Hashable, Sendable, Codable {
        package var text: String
        /// Whether it is an observation or a decision, and no part of the job.
        package var progress: Bool

        package init(text: String, progress: Bool) {
            (self.text, self.progress) = (text, progress)
        }
    }

    package var lines: [Line]
    package var summary: [String]
    /// The text of the document that `selfheal run --dry-run --format json` prints.
    package var json: String
    package var preview: RunPreview

    package init(lines: [Line], summary: [String], json: String, preview: RunPreview) {
        (self.lines, self.summary, self.json, self.preview) = (lines, summary, json, preview)
    }
}
