// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

/// The runs of an attempt, or the one run that a problem is about.
package struct Work: Hashable, Sendable {
    package struct EndedRun: Hashable, Sendable, Codable {
        package internal(set) var run: RunID
        package internal(set) var outcome: RunOutcome
        package internal(set) var at: Instant
        package internal(set) var hasActed: Bool
        /// Whether it did its job and asked for nothing.
        package internal(set) var isUnremarkable: Bool

        /// Whether it asked a person; `nil` means `false`.
        package internal(set) var hasAsked: Bool?
        /// Whether it ended with a warning or a critical notice; `nil` means `false`.
        package internal(set) var hasWarned: Bool?
        package internal(set) var leftBehind: String?
        /// The reason of an early ending.
        package internal(set) var error: String?
        /// Whether a person has ended it without harm; `nil` means `false`.
        package internal(set) var isDismissed: Bool?
        /// Whether it has only read, and then reported its findings; `nil` means `false`.
        var isDiagnosis: Bool?
        /// Whether its problem had an earlier run, or its webhook job an earlier failure; `nil` means `false`.
        var isRepeat: Bool?
        /// Whether its webhook job has succeeded since; `nil` means `false`.
        var precedesSuccess: Bool?
        /// The nodes that it has changed, if it has failed and undone all of its changes.
        var rolledBackOn: [NodeName]?
        /// `nil` if the run was unremarkable, or if a released version has stored it.
        package internal(set) var left: LeftNodes?
        /// The title of its runbook.
        package internal(set) var title: String?
        /// The requester, the parameters and the overrides.
        package internal(set) var request: String?
        /// The work that a successful run has asked an operator to do, in its own words.
        package internal(set) var task: String?

        /// Whether it may have left a change half done.
        package var hasFailedHalfway: Bool {
            self.hasActed && self.hasFailed
        }

        /// Whether it should have ended its condition; a diagnosis is enough for one that is not urgent.
        package func shouldHaveHelped(isUrgent: Bool) -> Bool {
            self.isDismissed != true && (isUrgent || self.isDiagnosis != true)
        }

        var hasFailed: Bool {
            (self.outcome == .failed || self.outcome == .escalated) && self.isDismissed != true
        }

        /// The run, its outcome and its first error.
        package var text: String {
            "run \(self.run) ended as \(self.outcome.rawValue)" + (self.error.map { ": \($0)" } ?? "")
        }

        private enum CodingKeys: String, CodingKey {
            case run = "run"
            case outcome = "outcome"
            case at = "at"
            case hasActed = "has_acted"
            case isUnremarkable = "is_unremarkable"
            case hasAsked = "has_asked"
            case hasWarned = "has_warned"
            case leftBehind = "left_behind"
            case error = "error"
            case isDismissed = "is_dismissed"
            case isDiagnosis = "is_diagnosis"
            case isRepeat = "is_repeat"
            case precedesSuccess = "precedes_success"
            case rolledBackOn = "rolled_back_on"
            case left = "left"
            case title = "title"
            case request = "request"
            case task = "task"
        }
    }

    /// The due times of a job that have got no run since its last success.
    package struct Drops: Hashable, Sendable, Codable {
        package let count: Int
        package let lastAt: Instant
        /// The latest time, with the reason.
        let last: String
        let reportedAt: Instant
        /// Whether a warning was sent, because no later run covers one of them.
        package let isLoss: Bool
        /// Whether a freeze, a window or a hold has caused every loss; `nil` means `false`.
        var isPlanned: Bool?

        package var needsOperator: Bool { self.isLoss && self.isPlanned != true }

        package var text: String { self.last + (self.count > 1 ? " (\(self.count) times in all)" : "") }

        private enum CodingKeys: String, CodingKey {
            case count = "count"
            case lastAt = "last_at"
            case last = "last"
            case reportedAt = "reported_at"
            case isLoss = "is_loss"
            case isPlanned = "is_planned"
        }
    }

    /// The unfinished runs.
    package internal(set) var runs: [RunID] = []
    /// The latest ended runs, newest last.
    var ended: [EndedRun] = []
    /// The ``digest(_:_:)`` of the latest run.
    var digest: String?
    /// The time at which to check whether the latest run has helped.
    package internal(set) var checkAt: Instant?
    /// The observation that ended its cause; the problem then stays open only for its unfinished runs.
    package internal(set) var resolution: String?
    /// The time of `resolution`, if that was a recovery.
    var recoveredAt: Instant?
    package internal(set) var drops: Drops?

    /// Returns a digest that all runs of a runbook with these parameters share.
    package static func digest(_ runbook: String, _ parameters: [String: Fact]) -> String {
        let values = parameters.sorted { $0.key < $1.key }.flatMap { [JSON.string($0.key), .string($0.value.text)] }
        return ContentDigest(ofCanonical: .array([.string(runbook)] + values)).short
    }
}
