// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A request for the output of a command that changes nothing; a `nil` run is the newest that the caller may read.
package enum ReadRequest: Hashable, Sendable, Codable {
    case runList(RunQuery, width: Int? = nil, isJSON: Bool)
    case timeline(run: String?, isBrief: Bool, isAbsolute: Bool, showsExpressions: Bool, width: Int, isJSON: Bool)
    /// All that was kept of the output of a step, which `step` names by its path, id or title.
    case output(run: String?, step: String)
    case runReport(run: String?, isJSON: Bool)
    /// A test file that reproduces a run.
    case runTest(run: String?, isJSON: Bool)
    /// The statistics of a period, whose length is a duration such as `30d`.
    case periodReport(length: String, isJSON: Bool)
    /// `target` is a node, `role:NAME` or a run, or `nil` for every node that fails.
    case diagnosis(target: String?, isFresh: Bool, showsFacts: Bool, isJSON: Bool)
    /// The runbooks that the caller has read from the project, filtered and with their newest runs.
    case catalogue([RunbookEntry], CatalogueQuery, isJSON: Bool)
    /// The ``StoreCounts`` as JSON.
    case storeCounts
    /// The ``DaemonSetup`` as JSON, which only the control socket offers.
    case setup
    /// The ``DryRunResult`` as JSON; the order contains a plan, so only the control socket offers it.
    indirect case dryRun(ManualRunOrder, DryRunOptions)
}

package struct DryRunOptions: Hashable, Sendable, Codable {
    /// The width for which reasons are shortened.
    package var width: Int
    package var showsExpressions: Bool
    /// Whether it executes the commands and requests that only read.
    package var runsReads: Bool

    package init(width: Int = 200, showsExpressions: Bool = false, runsReads: Bool = false) {
        (self.width, self.showsExpressions, self.runsReads) = (width, showsExpressions, runsReads)
    }
}

/// The output of a command that changes nothing.
package struct Document: Hashable, Sendable, Codable {
    /// Plain text, Markdown, YAML or JSON, as requested.
    package var text: String
    /// Remarks for the operator that are not part of the text.
    package var notes: [String]
    /// Whether a diagnosis found a failing node or a cause.
    package var hasFindings = false
    /// The reason that the text is incomplete, or `nil`.
    package var problem: String?

    package init(_ text: String, notes: [String] = [], problem: String? = nil) {
        self.text = text
        self.notes = notes
        self.problem = problem
    }

    private enum CodingKeys: String, CodingKey {
        case text = "text"
        case notes = "notes"
        case hasFindings = "has_findings"
        case problem = "problem"
    }
}

/// The contents of an engine's store, for `doctor` as another user.
package struct StoreCounts: Hashable, Sendable, Codable {
    package var schema: Int
    package var runs: Int
    package var unfinished: Int
    /// The ended runs with a command in doubt.
    package var inDoubt: Int
    /// A description of the active freezes.
    package var freeze: String?

    package init(schema: Int, runs: Int, unfinished: Int, inDoubt: Int, freeze: String?) {
        self.schema = schema
        self.runs = runs
        self.unfinished = unfinished
        self.inDoubt = inDoubt
        self.freeze = freeze
    }
}
