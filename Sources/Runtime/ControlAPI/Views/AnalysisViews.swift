// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A runbook's state machine.
package struct StepGraph: Hashable, Sendable, Codable {
    /// The steps and ends, in the order of the runbook.
    package var nodes: [GraphNode]
    package var edges: [GraphEdge]

    package init(nodes: [GraphNode], edges: [GraphEdge]) {
        self.nodes = nodes
        self.edges = edges
    }

    private enum CodingKeys: String, CodingKey {
        case nodes = "nodes"
        case edges = "edges"
    }
}

/// A step or an end in a graph.
package struct GraphNode: Hashable, Sendable, Codable {
    package var id: String
    package var name: String
    package var title: String?
    /// The verb, the effect of a command that changes something, or `end`.
    package var kind: String
    package var isMutating: Bool
    /// The number of enclosing loops and branches.
    package var depth: Int
    /// The runbook's name, `on_failure` or `finally`.
    package var section: String
    /// The titles of the groups around it, outermost first.
    package var phases: [String]?
    /// Its condition, undo, cleanup, questions and escalations.
    package var remarks: [String]?

    package init(
        id: String,
        name: String,
        title: String? = nil,
        kind: String,
        isMutating: Bool,
        depth: Int,
        section: String,
        phases: [String]? = nil,
        remarks: [String]? = nil
    ) {
        self.phases = phases
        self.remarks = remarks
        self.id = id
        self.name = name
        self.title = title
        self.kind = kind
        self.isMutating = isMutating
        self.depth = depth
        self.section = section
    }

    private enum CodingKeys: String, CodingKey {
        case id = "id"
        case name = "name"
        case title = "title"
        case kind = "kind"
        case isMutating = "is_mutating"
        case depth = "depth"
        case section = "section"
        case phases = "phases"
        case remarks = "remarks"
    }
}

/// A transition in a graph.
package struct GraphEdge: Hashable, Sendable, Codable {
    package var from: String
    package var to: String
    package var label: String
    package var isFailure: Bool

    package init(from: String, to: String, label: String, isFailure: Bool) {
        self.from = from
        self.to = to
        self.label = label
        self.isFailure = isFailure
    }

    private enum CodingKeys: String, CodingKey {
        case from = "from"
        case to = "to"
        case label = "label"
        case isFailure = "is_failure"
    }
}

/// The verifier's verdicts on a runbook, for one cluster and set of parameters.
package struct PropertyReport: Hashable, Sendable, Codable {
    /// Whether the verifier has not finished yet.
    package var isPending: Bool
    /// The bounds of the search, or the reason that there was none.
    package var note: String
    package var properties: [PropertyVerdict]

    package init(isPending: Bool, note: String, properties: [PropertyVerdict]) {
        self.isPending = isPending
        self.note = note
        self.properties = properties
    }

    private enum CodingKeys: String, CodingKey {
        case isPending = "is_pending"
        case note = "note"
        case properties = "properties"
    }
}

/// The verdict on one property.
package struct PropertyVerdict: Hashable, Sendable, Codable {
    package var property: String
    /// `proved`, `partly_proved`, `vacuous`, `not_applicable`, `violated` or `not_checked`.
    package var verdict: String
    package var reason: String?

    package init(property: String, verdict: String, reason: String? = nil) {
        self.property = property
        self.verdict = verdict
        self.reason = reason
    }

    private enum CodingKeys: String, CodingKey {
        case property = "property"
        case verdict = "verdict"
        case reason = "reason"
    }
}

/// A request to simulate a runbook.
package struct SimulationOptions: Hashable, Sendable, Codable {
    package var cluster: String?
    package var parameters: [String: String]?
    /// The text of a scenario file.
    ///
    /// By default the nodes that are down now are killed, and approvers approve.
    package var scenario: String?
    /// The number of seeds.
    package var runs: Int?

    package init(cluster: String? = nil, parameters: [String: String]? = nil, scenario: String? = nil, runs: Int? = nil)
    {
        self.cluster = cluster
        self.parameters = parameters
        self.scenario = scenario
        self.runs = runs
    }

    private enum CodingKeys: String, CodingKey {
        case cluster = "cluster"
        case parameters = "parameters"
        case scenario = "scenario"
        case runs = "runs"
    }
}

/// The distribution of a runbook's simulated outcomes and times.
package struct SimulationSummary: Hashable, Sendable, Codable {
    /// The text of the scenario that was used.
    package var scenario: String
    /// The number of simulations, which is lower than requested if the time limit was reached.
    package var runs: Int
    package var succeeded: Int
    package var harmed: Int
    /// The percentiles of the time to recovery, or `nil` if no simulation succeeded.
    package var p50Milliseconds: Int64?
    package var p95Milliseconds: Int64?
    package var maxMilliseconds: Int64?
    package var histogram: [HistogramBucket]
    /// The most frequent paths.
    package var paths: [SimulatedPath]
    package var assumptions: [String]

    package init(
        scenario: String,
        runs: Int,
        succeeded: Int,
        harmed: Int,
        p50Milliseconds: Int64? = nil,
        p95Milliseconds: Int64? = nil,
        maxMilliseconds: Int64? = nil,
        histogram: [HistogramBucket],
        paths: [SimulatedPath],
        assumptions: [String]
    ) {
        self.scenario = scenario
        self.runs = runs
        self.succeeded = succeeded
        self.harmed = harmed
        self.p50Milliseconds = p50Milliseconds
        self.p95Milliseconds = p95Milliseconds
        self.maxMilliseconds = maxMilliseconds
        self.histogram = histogram
        self.paths = paths
        self.assumptions = assumptions
    }

    private enum CodingKeys: String, CodingKey {
        case scenario = "scenario"
        case runs = "runs"
        case succeeded = "succeeded"
        case harmed = "harmed"
        case p50Milliseconds = "p50_ms"
        case p95Milliseconds = "p95_ms"
        case maxMilliseconds = "max_ms"
        case histogram = "histogram"
        case paths = "paths"
        case assumptions = "assumptions"
    }
}

/// The number of simulations whose time is between this bucket's start and the next one's.
package struct HistogramBucket: Hashable, Sendable, Codable {
    package var fromMilliseconds: Int64
    package var count: Int

    package init(fromMilliseconds: Int64, count: Int) {
        self.fromMilliseconds = fromMilliseconds
        self.count = count
    }

    private enum CodingKeys: String, CodingKey {
        case fromMilliseconds = "from_ms"
        case count = "count"
    }
}

/// A path that some simulations took.
package struct SimulatedPath: Hashable, Sendable, Codable {
    package var steps: [String]
    package var ending: String
    package var count: Int
    /// The reason for the first failure on this path, or `nil` if every simulation on it succeeded.
    package var reason: String?

    package init(steps: [String], ending: String, count: Int, reason: String? = nil) {
        self.reason = reason
        self.steps = steps
        self.ending = ending
        self.count = count
    }

    private enum CodingKeys: String, CodingKey {
        case steps = "steps"
        case ending = "ending"
        case count = "count"
        case reason = "reason"
    }
}
