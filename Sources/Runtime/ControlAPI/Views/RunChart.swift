// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The steps of a run over time, and its loops by element; times are Unix milliseconds.
package struct RunChart: Hashable, Sendable {
    /// The use of a stretch of time; of several at once, the first counts for the run.
    package enum Activity: String, Hashable, Sendable, CaseIterable {
        case work
        /// An approval, a manual step, a pause, or a command in doubt.
        case people
        /// A `pause` or a `wait`.
        case waiting
        /// The time between an engine's last record and the resumption.
        case interrupted
    }

    package struct Span: Hashable, Sendable {
        package var activity: Activity
        package var start: Int64
        package var end: Int64

        package init(_ activity: Activity, start: Int64, end: Int64) {
            self.activity = activity
            self.start = start
            self.end = end
        }
    }

    /// A phase, or a step with all its visits.
    package struct Row: Hashable, Sendable {
        /// A number that stays the same once the run has reached the row.
        package let id: Int
        package var title: String
        package var depth: Int
        /// An outcome, `running` or a reason for waiting; `nil` for a phase, and for a step that only some iterations completed.
        package var state: String?
        /// The answer of a condition, or a count such as `2 of 3 done`.
        package var note: String?
        package var isPhase = false
        /// Whether the following rows are its parts.
        package var isGroup = false
        package var spans: [Span] = []
        /// The work of the visits that failed, which is also among the spans.
        package var faults: [Span] = []
        /// The time during which at least one visit was in progress.
        package var milliseconds: Int64 = 0
        /// Whether the run has not reached it.
        package var isAhead = false
        /// The reason for its latest result, or for waiting.
        package var reason: String?
        /// The name by which its output is requested; `nil` if it has sent no command.
        package var path: String?
        /// The number of its commands, of which `outputs` has those that failed or run, and then the latest.
        package var commandCount = 0
        /// Empty in a closed row with much output.
        package var outputs: [Output] = []

        /// The hosts to which the running step has not yet sent its command, in order.
        package var laterNodes: [String] = []
        /// Whether it is running or has failed, and so shows its output by default.
        package var isOpen = false

        package init(id: Int, title: String, depth: Int) {
            self.id = id
            self.title = title
            self.depth = depth
        }
    }

    /// One command with the end of its output, as printable lines.
    package struct Output: Hashable, Sendable {
        /// Its position among the run's commands.
        package let number: Int
        package var command: CommandDetail
        package var iteration: String?
        package var attempt = 1
        /// Whether the command succeeded, but its step then did not on that target.
        package var isUnverified = false
        /// Whether earlier lines are left out here.
        package var isPartial = false
        /// The amount that the run did not keep, and the key that raises the limit.
        package var cutRemark: String?

        package init(number: Int, command: CommandDetail) {
            self.number = number
            self.command = command
        }
    }

    /// One iteration of a loop.
    package struct Element: Hashable, Sendable {
        package var name: String
        /// The position in the loop, counted from one.
        package var number: Int
        /// `done`, `running`, `failed`, `stopped` or `undone`.
        package var state: String
        /// The state of each of the loop's steps, or `nil` where it has not run.
        package var cells: [Cell?]

        package init(name: String, number: Int, state: String, cells: [Cell?]) {
            self.name = name
            self.number = number
            self.state = state
            self.cells = cells
        }
    }

    package struct Cell: Hashable, Sendable {
        package var state: String
        package var milliseconds: Int64

        package init(state: String, milliseconds: Int64) {
            self.state = state
            self.milliseconds = milliseconds
        }
    }

    /// One visit of a loop that is not inside another.
    package struct Loop: Hashable, Sendable {
        package var title: String
        package var steps: [String] = []
        /// The iterations that began; of a long loop, those that are not done and the latest.
        package var elements: [Element] = []
        /// The number of iterations in each state, also of those that are not listed.
        package var counts: [String: Int] = [:]
        /// The number of iterations that the retried run had completed.
        package var reused = 0
        /// The number of elements, or `nil` if no iteration has begun.
        package var total: Int?

        package init(title: String) {
            self.title = title
        }
    }

    /// The step at which a run went wrong.
    package struct Failure: Hashable, Sendable {
        /// The id of its row.
        package var row: Int
        /// The step's title, with its iteration.
        package var title: String
        package var state: String
        /// The key of its step.
        package var step: String
        package var reason: String?

        package init(row: Int, title: String, state: String, step: String, reason: String?) {
            (self.step, self.reason) = (step, reason)
            self.row = row
            self.title = title
            self.state = state
        }
    }

    package var start: Int64
    /// The run's end, or the present time.
    package var end: Int64
    /// The parts of the time from `start` to `end`, which add up to it.
    package var totals: [Activity: Int64] = [:]
    package var rows: [Row] = []
    /// The numbers of earlier rows and of rows to come that are left out.
    package var omittedRows = 0
    package var omittedLaterRows = 0
    /// Whether the run has ended well, and so has handled every failure of a step.
    package var hasSucceeded = false
    /// The nodes that the run has taken down, and must see serving again before it goes on.
    package var awaitedNodes: [String] = []
    package var loops: [Loop] = []
    package var omittedLoops = 0
    package var failure: Failure?
    /// The undo at which the rollback of an ended run failed.
    package var failedUndo: Failure?
    /// The cluster of each node of the run whose page the caller may read.
    package var clustersByNode: [String: String] = [:]

    package init(start: Int64, end: Int64) {
        self.start = start
        self.end = end
    }
}
