// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
package import RunVocabulary

/// One message of an escalation.
package struct Page: Hashable, Sendable {
    /// The time since the event.
    package var after: Milliseconds
    package var policy: String
    /// The level's number, starting at 1.
    package var level: Int
    /// The reminder's number, or 0 for the level's first page.
    package var reminder: Int
    package var destination: Destination
    /// Whether the policy sends it with the event, and not because an answer is late.
    package var isFirst = false

    /// The page's place in its policy, such as `policy sre, level 2, reminder 1`.
    package var stage: String {
        "policy \(self.policy), level \(self.level)" + (self.reminder == 0 ? "" : ", reminder \(self.reminder)")
    }
}

/// Computes the pages for a gate, a failed run or a problem.
///
/// An escalation is a schedule that is fixed when it starts. The engine stores the pages in its outbox and cancels them
/// at an answer; the simulator shows the pages that come before the answer.
package struct EscalationRules: Hashable, Sendable {
    /// The maximum number of reminders of one escalation, over all destinations.
    ///
    /// The latest are left out. The first page of a level never is.
    package static let reminderLimit = 2_000

    package var policies: [EscalationPolicy]
    package var directory: ContactDirectory
    /// The pagers and the SMS channels.
    package var wakingChannels: Set<String> = []
    /// The time for which a person's own question wakes no one.
    package var patience = Milliseconds.zero

    package init(policies: [EscalationPolicy] = [], directory: ContactDirectory = ContactDirectory()) {
        self.policies = policies
        self.directory = directory
    }

    /// Returns the pages of a problem, without those of the policies that already page for an event of its run.
    package func pages(
        forProblem subject: EscalationPolicy.Subject,
        besides event: EscalationPolicy.Event?,
        notified channels: [String]
    ) -> [Page] {
        let policies = self.policies.filter { policy in
            policy.covers(.problem, subject) && event.map { policy.covers($0, subject) } != true
        }
        return self.pages(of: policies, notified: channels)
    }

    /// A time and an address, which get one page even if several levels or policies name them.
    private struct Slot: Hashable {
        let after: Milliseconds
        let channel: String
        let address: String?
    }

    /// `notified` are the channels that the event itself notifies, and that therefore get no page at the same time.
    package func pages(of policies: [EscalationPolicy], approvers: [Contact] = [], notified: [String] = []) -> [Page] {
        var pages: [Page] = []
        for policy in policies {
            for (index, level) in policy.levels.enumerated() {
                let destinations = self.directory.destinations(of: level, approvers: approvers)
                for (reminder, time) in level.times.enumerated() {
                    pages += destinations.map {
                        Page(
                            after: time,
                            policy: policy.name,
                            level: index + 1,
                            reminder: reminder,
                            destination: $0,
                            isFirst: time == .zero
                        )
                    }
                }
            }
        }
        var (taken, reminders) = (Set(notified.map { Slot(after: .zero, channel: $0, address: nil) }), 0)
        // The sort is stable, so pages of the same time keep the order of the configuration.
        return pages.sorted { ($0.after, min($0.reminder, 1)) < ($1.after, min($1.reminder, 1)) }.filter { page in
            let slot = Slot(after: page.after, channel: page.destination.channel, address: page.destination.address)
            guard taken.insert(slot).inserted else {
                return false
            }
            reminders += min(page.reminder, 1)
            return page.reminder == 0 || reminders <= Self.reminderLimit
        }
    }
}

extension Page {
    /// Creates the page of a question that an approver gets without a policy.
    package init(toApprover destination: Destination) {
        self.init(after: .zero, policy: "(approvers)", level: 1, reminder: 0, destination: destination, isFirst: true)
    }
}
