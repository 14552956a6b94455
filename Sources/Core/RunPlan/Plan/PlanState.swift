// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// One step: its action, guards, limits and routes.
package struct PlanState: Hashable, Sendable, Codable {
    /// The source of a state whose name the author did not choose.
    package enum Origin: String, Hashable, Sendable, Codable {
        /// A step without an `id`.
        case unnamed = "unnamed"
        /// The `finish` behind `escalate`, which the author did not write as a step.
        case implied = "implied"
    }

    package var step: StepName
    package var title: String?
    package var place: Place
    package var action: PlanAction
    /// The step is skipped if this is false, and refused if it is unknown.
    package var when: Expression?
    /// The step is refused unless this is true.
    ///
    /// It is evaluated with fresh facts immediately before the action on each target.
    package var require: Expression?
    package var retry: Retry?
    package var deadline: Milliseconds?
    /// A timeout computed from parameters or earlier steps, which overrides the action's own.
    package var timeout: Expression?
    /// A computed pause between the iterations of its loop.
    package var pause: Expression?
    /// The step's undo, which runs only if the runbook fails and has undo enabled.
    package var undo: RegionID?
    /// The step's cleanup, which runs when its list is left.
    package var cleanup: RegionID?
    /// The questions that replace the routes of some outcomes, or `nil` if there are none.
    package var asks: [FailureQuestion]?
    /// The maximum number of visits in one pass through its region.
    ///
    /// A backward jump needs more than one.
    package var maxVisits = 1
    package var routes: Routes
    package var outputs: [StepOutput]?
    /// The number of bytes kept of each text of each target, or `nil` for the default.
    package var maxOutput: Int?
    /// The entries of `uses`, which ``KafkaTools`` interprets, or `nil` if there are none.
    package var uses: [String]?
    /// The nodes that its action takes out of service without stopping them.
    package var drains: Expression?
    /// The nodes that its action puts back into service.
    package var returns: Expression?
    /// The titles of the groups around it in its own region, outermost first, or `nil` if there are none.
    package var phases: [String]?
    /// `nil` for a step with an `id`.
    package var origin: Origin?
    /// The severity with which a `finish` is reported, or `nil` for that of its outcome.
    package var severity: Severity?
    /// `true` for a `finish` that undoes the earlier steps; otherwise `nil`.
    package var rollsBack: Bool?

    package init(step: StepName, place: Place, action: PlanAction, routes: Routes) {
        self.step = step
        self.place = place
        self.action = action
        self.routes = routes
    }

    private enum CodingKeys: String, CodingKey {
        case step = "step"
        case title = "title"
        case place = "place"
        case action = "action"
        case when = "when"
        case require = "require"
        case retry = "retry"
        case deadline = "deadline"
        case timeout = "timeout"
        case pause = "pause"
        case undo = "undo"
        case cleanup = "cleanup"
        case asks = "asks"
        case maxVisits = "maxVisits"
        case routes = "routes"
        case outputs = "outputs"
        case maxOutput = "maxOutput"
        case uses = "uses"
        case drains = "drains"
        case returns = "returns"
        case phases = "phases"
        case origin = "origin"
        case severity = "severity"
        case rollsBack = "rollsBack"
    }
}

/// The destination of each outcome of a state.
///
/// `skipped` follows the route of `succeeded`. `cancelled` has no route, because it ends the run. Without `inDoubt`,
/// the run waits for an operator.
package struct Routes: Hashable, Sendable, Codable {
    package var succeeded: Destination
    package var failed: Destination
    package var timedOut: Destination
    package var refused: Destination
    package var inDoubt: Destination?

    package init(succeeded: Destination, otherwise: Destination) {
        self.succeeded = succeeded
        self.failed = otherwise
        self.timedOut = otherwise
        self.refused = otherwise
    }

    package func destination(of outcome: Outcome) -> Destination {
        switch outcome {
        case .succeeded, .skipped: self.succeeded
        case .failed: self.failed
        case .timedOut: self.timedOut
        case .refused: self.refused
        case .inDoubt: self.inDoubt ?? .fail
        case .cancelled: .fail
        }
    }

    private enum CodingKeys: String, CodingKey {
        case succeeded = "succeeded"
        case failed = "failed"
        case timedOut = "timedOut"
        case refused = "refused"
        case inDoubt = "inDoubt"
    }
}

package enum Destination: Hashable, Sendable {
    /// Another state of the same region.
    case state(Int)
    /// The end of the region.
    case end
    /// The run fails: `on_failure`, then `finally`.
    case fail
}

extension Destination: Codable {
    package init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        if let index = try? container.decode(Int.self) {
            self = .state(index)
            return
        }
        switch try container.decode(String.self) {
        case "end": self = .end
        case "fail": self = .fail
        case let other:
            throw DecodingError.dataCorruptedError(
                in: container,
                debugDescription: "unknown destination '\(other)'"
            )
        }
    }

    package func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        switch self {
        case .state(let index): try container.encode(index)
        case .end: try container.encode("end")
        case .fail: try container.encode("fail")
        }
    }
}

/// A line and column of the runbook, both counted from one.
package struct Place: Hashable, Sendable, Codable {
    package let line: Int
    package let column: Int

    package init(line: Int, column: Int) {
        self.line = line
        self.column = column
    }

    private enum CodingKeys: String, CodingKey {
        case line = "line"
        case column = "column"
    }
}

package struct Retry: Hashable, Sendable, Codable {
    package enum Backoff: String, Hashable, Sendable, Codable, CaseIterable {
        case fixed = "fixed"
        case exponential = "exponential"
    }

    /// The total number of attempts, including the first.
    package var attempts: Int
    package var backoff: Backoff
    package var initial: Milliseconds
    package var max: Milliseconds
    package var jitter: Bool
    /// No attempt begins later than this after the first one.
    package var within: Milliseconds?

    package init(attempts: Int, backoff: Backoff, initial: Milliseconds, max: Milliseconds, jitter: Bool) {
        self.attempts = attempts
        self.backoff = backoff
        self.initial = initial
        self.max = max
        self.jitter = jitter
    }

    /// The longest wait before attempt `number`, counted from one; jitter only shortens it.
    package func wait(before number: Int) -> Milliseconds {
        switch self.backoff {
        case .fixed: return self.initial
        case .exponential:
            let doublings = Swift.min(Swift.max(number - 2, 0), 30)
            return Swift.min(self.initial * (1 << doublings), self.max)
        }
    }

    private enum CodingKeys: String, CodingKey {
        case attempts = "attempts"
        case backoff = "backoff"
        case initial = "initial"
        case max = "max"
        case jitter = "jitter"
        case within = "within"
    }
}
