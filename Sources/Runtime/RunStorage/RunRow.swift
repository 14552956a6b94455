// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A run's immutable fields and latest state, without its plan and source.
///
/// Everything but `state`, `outcome` and `updatedAt` is fixed when the run is created.
package struct RunSummary: Hashable, Sendable {
    package var id: String
    /// The runbook's name.
    package var runbook: String
    package var title: String
    package var planDigest: String
    /// The operator or trigger that requested the run.
    package var requestedBy: String
    /// Milliseconds UTC.
    package var createdAt: Int64
    /// JSON text.
    package var parameters: String
    /// The names of the locks the run takes; a name contains no line break.
    package var locks: [String]
    package var state: String
    /// The run's outcome, or `nil` while it is unfinished.
    ///
    /// Recovery selects runs by this field.
    package var outcome: String?
    /// Milliseconds UTC.
    package var updatedAt: Int64
    /// How many records the run has; set by the store.
    package var recordCount: Int64 = 0

    package init(
        id: String,
        runbook: String,
        title: String,
        planDigest: String,
        requestedBy: String,
        createdAt: Int64,
        parameters: String,
        locks: [String],
        state: String,
        outcome: String? = nil,
        updatedAt: Int64
    ) {
        self.id = id
        self.runbook = runbook
        self.title = title
        self.planDigest = planDigest
        self.requestedBy = requestedBy
        self.createdAt = createdAt
        self.parameters = parameters
        self.locks = locks
        self.state = state
        self.outcome = outcome
        self.updatedAt = updatedAt
    }
}

extension RunSummary {
    /// Decodes a run from the columns of its row.
    package init(text: (_ column: String) -> String?, number: (_ column: String) -> Int64?) {
        self.init(
            id: text("id") ?? "",
            runbook: text("runbook") ?? "",
            title: text("title") ?? "",
            planDigest: text("plan_digest") ?? "",
            requestedBy: text("requested_by") ?? "",
            createdAt: number("created_at") ?? 0,
            parameters: text("parameters") ?? "",
            locks: (text("locks") ?? "").split(separator: "\n").map(String.init),
            state: text("state") ?? "",
            outcome: text("outcome"),
            updatedAt: number("updated_at") ?? 0
        )
        self.recordCount = number("sequence") ?? 0
    }
}

/// A run with the exact plan it is pinned to and the text that plan was compiled from.
package struct RunRow: Hashable, Sendable {
    package var summary: RunSummary
    /// The run's binding as canonical JSON, without the inventory.
    package var plan: [UInt8]
    /// The runbook's source text.
    package var source: String
    /// The inventory at the start of the run, or `nil` for runs of earlier versions, whose plan contains it.
    package var inventory: SharedText?

    package init(summary: RunSummary, plan: [UInt8], source: String, inventory: SharedText? = nil) {
        self.summary = summary
        self.plan = plan
        self.source = source
        self.inventory = inventory
    }
}

/// A text that many runs share and that the store keeps only once.
package struct SharedText: Hashable, Sendable {
    /// The digest of the body, which identifies it.
    package var digest: String
    package var body: String

    package init(digest: String, body: String) {
        self.digest = digest
        self.body = body
    }
}

/// A change to a run's state, written together with the records that caused it.
package struct RunUpdate: Hashable, Sendable {
    package var run: String
    package var state: String
    package var outcome: String?
    /// Milliseconds UTC.
    package var updatedAt: Int64

    package init(run: String, state: String, outcome: String?, updatedAt: Int64) {
        self.run = run
        self.state = state
        self.outcome = outcome
        self.updatedAt = updatedAt
    }
}

/// Selects the runs for a listing.
package enum RunFilter: Hashable, Sendable {
    /// The `state` of a page that stands for every run without an outcome.
    package static let unfinishedState = "unfinished"
    /// The states of runs without an outcome.
    package static let unfinishedStates = [
        "running", "waiting_for_lock", "waiting_for_approval", "waiting_for_answer", "in_doubt", "paused", "stopped",
    ]

    /// Every run without an outcome, oldest first.
    case unfinished
    /// Every run in this state, oldest first.
    case inState(String)
    /// The newest runs, newest first; at most ``JournalLimits/runsPerListing``.
    case latest(Int)
    /// Runs whose identifier has this prefix, newest first; at most ``JournalLimits/runsPerListing``.
    case identifierPrefix(String)
    /// Runs that have records but no decisions for the first one, newest first.
    ///
    /// Only runs that were created before the run `before` are listed, unless that run has been pruned.
    case withoutDecisions(before: String?, limit: Int)
    /// Runs that were created before a run, newest first; `state` is a state or an outcome.
    ///
    /// `created` is a period in Unix milliseconds. `text` is a part of one of its ``searchedColumns(for:)``.
    /// The search ignores the case of ASCII letters.
    case page(
        before: String?,
        runbooks: [String]?,
        state: String?,
        created: Range<Int64>? = nil,
        text: String? = nil,
        limit: Int
    )

    /// Returns the columns in which a text is sought; a short one would be found in many ids by chance.
    package static func searchedColumns(for text: String) -> [String] {
        ["runbook", "title"] + (text.count >= 4 ? ["id"] : [])
    }

    /// Returns the SQL pattern for values that contain a text, with a backslash as its escape character.
    package static func pattern(containing text: String) -> String {
        "%" + text.map { "%_\\".contains($0) ? "\\\($0)" : String($0) }.joined() + "%"
    }
}
