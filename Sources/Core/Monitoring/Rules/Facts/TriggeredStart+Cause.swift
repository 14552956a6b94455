// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

extension TriggeredStart {
    /// The trigger firing that requests a start.
    struct Cause: Hashable, Sendable {
        /// The subject, if the trigger passes parameters.
        ///
        /// Different subjects do not block each other. A cause without parameters concerns the whole runbook.
        var subject: String?
        var cooldown: Milliseconds?
        var limit: Int?
        var limitWindow: Milliseconds?
        /// The parameters for the run, which may select its nodes.
        var given: [String: Fact]
        /// The texts of the parameters that tell one subject from another, which excludes constants.
        private let identity: [String: String]
        /// Whether its trigger has `for_each`.
        private(set) var isForEachNode = false
        private(set) var isCondition = false
        private(set) var isWebhook = false
        private(set) var origin = Rules.Origin.repair
        /// `nil` if its trigger has no `objection`.
        var evidence: Evidence?
        /// The condition that has fired, or `nil` for any other cause.
        private(set) var firing: WatchedRunbook.Firing?

        /// Creates the cause of a run that exists, or of a forecast.
        init(_ origin: Rules.Origin, given: [String: Fact]) {
            (self.origin, self.given, self.identity) = (origin, given, [:])
        }

        init(_ firing: WatchedRunbook.Firing) {
            let trigger = firing.trigger
            self.subject = firing.subject
            self.given = firing.parameters
            let constants = (trigger.parameters ?? []).filter(\.value.cel.freeNames.isEmpty).map(\.name)
            self.identity = firing.parameters.filter { !constants.contains($0.key) }.mapValues(\.text)
            self.isForEachNode = trigger.forEach != nil
            (self.isCondition, self.firing) = (true, firing)
            self.cooldown = trigger.cooldown
            self.limit = trigger.limit
            self.limitWindow = trigger.limitWindow
        }

        init(_ waiting: AlertQueue.Waiting) {
            let trigger = waiting.trigger
            self.subject = waiting.concern
            self.given = waiting.values.mapValues(Fact.string)
            self.identity = waiting.values
            self.origin = trigger.isJob ? .job : .repair
            self.isWebhook = trigger.kind == .webhook
            self.cooldown = trigger.cooldown
            self.limit = trigger.limit
            self.limitWindow = trigger.limitWindow
        }

        /// Whether a run counts for this cause's cooldown, circuit breaker and check for unfinished runs.
        ///
        /// A manual run has no subject, so its parameters are compared. It may list several values, separated by commas.
        func concerns(_ run: KnownRun) -> Bool {
            guard self.subject != nil, run.person != nil else {
                return self.concerns(subject: run.subject)
            }
            return self.identity.allSatisfy { name, value in
                run.parameters[name].map {
                    $0.text == value || $0.text.split(separator: ",").contains { $0.drop { $0 == " " } == value }
                }
                    ?? true
            }
        }

        /// Whether a triggered run with this subject has the same cause.
        func concerns(subject: String?) -> Bool {
            self.subject == nil || subject == nil || subject == self.subject
        }
    }
}
