// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunActions
package import RunPlan
package import RunVocabulary

/// One reason that a run sends no further command.
package struct Pause: Hashable, Sendable {
    package var cause: PauseCause
    /// The operator who requested it.
    package var by: PersonName?
    package var reason: String
    /// Whether the question may be answered with "skip".
    package var offersSkip = false
    /// The risks to data that its reason states, which an operator accepts by continuing the run.
    package var risks: [DataRisk.ID] = []
    /// Whether the run ends because it would affect nodes that its approval does not cover.
    package var needsNewApproval = false
    /// Whether the question is about the path that a retry takes, so that no answer sends a command.
    var isAboutPath = false
    /// The work with which the run would go on although its reason has changed.
    var next: String?
    /// The time at which the question is withdrawn without an answer, or a job stops waiting.
    var expiresAt: Instant?

    package init(_ cause: PauseCause, by: PersonName? = nil, reason: String) {
        self.cause = cause
        self.by = by
        self.reason = reason
    }

    package var text: String {
        self.by.map { "requested by \($0)" + (self.reason.isEmpty ? "" : ": \(self.reason)") } ?? self.reason
    }

    /// Whether it concerns one command, and so does not hold up a command that the operator has already released.
    var isAboutOneCommand: Bool {
        self.cause == .step || self.cause == .question || self.cause == .drain
    }

    /// Whether it asks an operator for a decision, which needs the permission to start the run.
    package var isQuestion: Bool {
        [.question, .changed, .unconfirmed, .drain].contains(self.cause)
    }
}

/// The end of a pause.
package struct Continuation: Hashable, Sendable {
    package enum Kind: String, Hashable, Sendable {
        /// An operator continues the run, which sends the commands that it asked about.
        case resume = "resume"
        /// An operator continues the run, which skips the commands that it asked about.
        case skip = "skip"
        /// An operator accepts the nodes that the run waits for, as they are; all pauses remain.
        case accept = "accept"
        /// The freeze that paused the run was lifted; other pauses remain.
        case unfreeze = "unfreeze"
        /// The holds or the drains that paused the run have ended; other pauses remain.
        case release = "release"
        /// The limit that paused the run has passed; other pauses remain.
        case limit = "limit"
        /// The run has taken back the locks that it had yielded; other pauses remain.
        case lock = "lock"
        /// The run's trigger is confirmed after an outage; all pauses remain.
        case trigger = "trigger"

        /// Whether an operator has asked for it.
        package var isManual: Bool {
            self == .resume || self == .skip
        }

        func lifts(_ cause: PauseCause) -> Bool {
            switch self {
            case .resume, .skip: cause != .freeze
            case .unfreeze: cause == .freeze
            case .release: cause == .hold || cause == .drain
            case .limit: cause == .limit
            case .lock: cause == .lock
            case .trigger, .accept: false
            }
        }
    }

    package var kind: Kind
    package var by: PersonName

    package init(_ kind: Kind, by: PersonName) {
        self.kind = kind
        self.by = by
    }

    package var text: String {
        switch self.kind {
        case .resume: "continued by \(self.by)"
        case .skip: "continued by \(self.by), who skips the command"
        case .accept: "\(self.by) accepts the awaited nodes as they are"
        case .unfreeze: "the freeze was lifted"
        case .release: "the hold has ended"
        case .limit: "the limit has passed"
        case .lock: "it has taken its lock back"
        case .trigger: "the trigger is confirmed by \(self.by)"
        }
    }
}

/// The state of a paused run, as operators see it.
package struct PauseReport: Hashable, Sendable {
    package enum Occasion: Hashable, Sendable {
        /// The last of the pauses has just been added.
        case began
        /// The reminder with this number, counted from one, is due.
        case reminder(Int)
        /// The state is repeated for a new engine or a query.
        case repeated
    }

    package let pauses: [Pause]
    package let since: Instant
    /// The nodes that the run has out of service.
    package let stopped: [NodeName]
    package let occasion: Occasion

    /// Whether a freeze is the only reason, so that the run continues without being named.
    package var isOnlyFrozen: Bool {
        self.pauses.allSatisfy { $0.cause == .freeze }
    }

    /// Whether it continues without an operator, and has no node out of service meanwhile.
    package var isHarmlessWait: Bool {
        self.stopped.isEmpty && self.pauses.allSatisfy { [.freeze, .hold, .lock, .limit].contains($0.cause) }
    }

    /// Whether it only waits for a limit or a lock, or as a job for another run.
    package var isRoutine: Bool {
        self.pauses.allSatisfy { $0.cause.isRoutine || $0.cause == .hold && $0.expiresAt != nil }
    }

    /// Whether something that the run had checked no longer holds.
    package var hasLostReason: Bool {
        self.pauses.contains { $0.cause == .changed }
    }

    /// Whether the run asks about commands that may all be skipped.
    package var offersSkip: Bool {
        let questions = self.pauses.filter(\.isAboutOneCommand)
        return !questions.isEmpty && questions.allSatisfy(\.offersSkip)
    }

    /// Whether continuing sends a command that the run asks about.
    package var asksToSend: Bool {
        self.pauses.contains { $0.isAboutOneCommand && !$0.isAboutPath }
    }

    /// The reasons, and the nodes that stay out of service meanwhile.
    package var text: String {
        self.pauses.map(\.text).joined(separator: "; ")
            + (self.stopped.isEmpty ? "" : ". Out of service: \(self.stopped.abbreviatedList)")
    }

    /// Returns the commands that continue the run.
    package func remedy(for run: RunID) -> String {
        guard !self.pauses.allSatisfy({ $0.cause == .limit }) else {
            return "It continues when the limit has passed. To stop: selfheal cancel \(run)"
        }
        guard !self.pauses.allSatisfy({ $0.cause == .lock }) else {
            return "It continues when the lock is free. To stop: selfheal cancel \(run)"
        }
        guard !self.isRoutine else {
            return "It continues when the other run has moved on. To stop: selfheal cancel \(run)"
        }
        guard !self.pauses.contains(where: { $0.cause == .obsolete }) else {
            return "The run ends without a change"
        }
        guard !self.isOnlyFrozen else {
            return "It continues when the freeze is lifted"
        }
        guard !self.pauses.allSatisfy({ $0.cause == .hold || $0.cause == .freeze }) else {
            return "It continues when the node is released, or after a lapsed hold with: selfheal resume \(run). "
                + "To stop: selfheal cancel \(run)"
        }
        guard !self.pauses.contains(where: { $0.cause == .changed || $0.cause == .unconfirmed }) else {
            let next = self.pauses.compactMap(\.next).first.map { " with \($0)" } ?? ""
            return "To stop: selfheal cancel \(run). To go on anyway\(next): selfheal resume \(run)"
        }
        guard self.pauses.contains(where: { $0.cause == .question || $0.cause == .drain }) else {
            return "To continue: selfheal resume \(run)"
        }
        guard self.asksToSend else {
            return "If so: selfheal resume \(run). To stop: selfheal cancel \(run)"
        }
        let skip = self.offersSkip ? ". To skip it: selfheal resume \(run) --skip" : ""
        return "To send it: selfheal resume \(run)\(skip). To stop: selfheal cancel \(run)"
    }
}

// MARK: - Journal format

extension Pause {
    func write(to writer: inout JSONWriter) {
        writer.field("cause", self.cause.rawValue)
        if let person = self.by {
            writer.field("by", person.text)
        }
        writer.field("because", self.reason)
    }

    init(_ reader: RecordReader) throws(ReplayError) {
        let name = try reader.text("cause")
        guard let cause = PauseCause(rawValue: name) else {
            throw ReplayError("unknown cause of a pause '\(name)'")
        }
        self.init(cause, by: reader.optionalText("by").map { PersonName($0) }, reason: try reader.text("because"))
    }
}

extension Continuation {
    func write(to writer: inout JSONWriter) {
        writer.field("kind", self.kind.rawValue)
        writer.field("by", self.by.text)
    }

    init(_ reader: RecordReader) throws(ReplayError) {
        let name = try reader.text("kind")
        guard let kind = Kind(rawValue: name) else {
            throw ReplayError("unknown end of a pause '\(name)'")
        }
        self.init(kind, by: PersonName(try reader.text("by")))
    }
}
