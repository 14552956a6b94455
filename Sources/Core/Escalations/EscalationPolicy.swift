// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

/// Who is paged, and when, while an approval request, a failed run or a problem has no answer.
package struct EscalationPolicy: Hashable, Sendable {
    package enum Event: String, Hashable, Sendable, CaseIterable {
        /// A gate has opened.
        case approval
        /// A run has ended as `failed` or `escalated`.
        case failure
        /// The daemon has reported a problem.
        case problem
    }

    package enum Recipient: Hashable, Sendable {
        /// The people who may vote at the gate; none for other events.
        case approvers
        case everyone
        case people(Approver)
        /// An address that belongs to no configured person.
        case address(Medium, String)
    }

    package struct Level: Hashable, Sendable {
        /// The time from the event to this level's first page.
        package var after: Milliseconds
        package var recipients: [Recipient] = []
        /// The channels that reach the recipients; if empty, the first channel of each medium does.
        package var via: [String] = []
        /// The channels that are paged at their own addresses.
        package var channels: [String] = []
        package var remindEvery: Milliseconds?
        package var reminders = EscalationPolicy.defaultReminders

        package init(after: Milliseconds) {
            self.after = after
        }

        /// The times of the first page and of the reminders.
        var times: [Milliseconds] {
            guard let every = self.remindEvery else {
                return [self.after]
            }
            return (0...self.reminders).map { Milliseconds(self.after.count + Int64($0) * every.count) }
        }
    }

    package static let policyLimit = 100
    package static let levelLimit = 10
    package static let reminderLimit = 100
    package static let defaultReminders = 12
    /// The longest delay of a level, and the longest interval of reminders.
    package static let delayLimit = Milliseconds.minutes(7 * 24 * 60)

    package var name: String
    /// The names of the runbooks that it covers, or `nil` for all.
    package var runbooks: [String]?
    package var events = Set(Event.allCases)
    /// Without a minimum severity, it covers every gate and failure, but only critical problems.
    package var selector = NoticeSelector()
    /// The levels, in the order of their times.
    package var levels: [Level]

    package init(name: String, levels: [Level]) {
        self.name = name
        self.levels = levels
    }

    /// The properties of an event that policies select by.
    package struct Subject: Hashable, Sendable {
        let runbook: String?
        let severity: Severity
        let source: NoticeSource?
        let cluster: String?

        package init(runbook: String?, severity: Severity, source: NoticeSource?, cluster: String?) {
            (self.runbook, self.severity, self.source, self.cluster) = (runbook, severity, source, cluster)
        }

        package init(of binding: RunBinding, _ severity: Severity = .critical) {
            self.init(
                runbook: binding.plan.runbook,
                severity: severity,
                source: NoticeSource(of: binding),
                cluster: binding.inventory.members == nil ? binding.inventory.clusterName : nil
            )
        }
    }

    package func covers(_ event: Event, of runbook: String?) -> Bool {
        self.events.contains(event) && self.runbooks.map { runbook.map($0.contains) ?? false } ?? true
    }

    package func covers(_ event: Event, _ subject: Subject) -> Bool {
        self.covers(event, of: subject.runbook)
            && (subject.severity == .critical || self.selector.minSeverity != nil)
            && self.selector.selects(subject.severity, from: subject.source, in: subject.cluster)
    }
}
