// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import Outbox
package import ProblemTracking
package import RunCore
import RunPlan
import SelfhealConfiguration
import Synchronization

/// An observer of a run that adds notices for `watch.channels` to the run's transactions.
package protocol RunNoticeSource: Sendable {
    /// Returns the notice that an event causes; it is called before the event is journaled.
    func notice(after event: RunEvent, causing effects: [RunEffect]) -> MonitorNotice?
    /// Whether the operator who started the run sees its progress now.
    var isFollowed: Bool { get }
}

/// Adds the notifications of one run to its transactions, under the current configuration.
final class RunNotices: Sendable {
    /// `nil` if no engine is running, in which case the next one delivers the rows.
    let dispatcher: OutboxDispatcher?
    private let configuration: @Sendable () -> SelfhealConfiguration
    private let source: (any RunNoticeSource)?
    private let messages: Mutex<RunMessages>

    init(
        binding: RunBinding,
        configuration: @escaping @Sendable () -> SelfhealConfiguration,
        dispatcher: OutboxDispatcher?,
        source: (any RunNoticeSource)? = nil
    ) {
        self.configuration = configuration
        self.dispatcher = dispatcher
        self.source = source
        self.messages = Mutex(RunMessages(of: binding, routes: configuration().noticeRoutes))
    }

    func add(_ event: RunEvent, causing effects: [RunEffect], to changes: inout OutboxChanges) {
        let failure = self.source?.notice(after: event, causing: effects)
        self.messages.withLock { messages in
            if failure != nil || effects.contains(where: \.mayNotify) {
                messages.routes = self.configuration().noticeRoutes
                messages.routes.hasFollowUps = self.dispatcher?.channels.withFollowUps.isEmpty != true
            }
            // Without a daemon, the command that drives a run shows it.
            let isFollowed = self.source?.isFollowed ?? true
            messages.add(event, causing: effects, failure: failure, isFollowed: isFollowed, to: &changes)
        }
    }
}

extension RunEffect {
    fileprivate var mayNotify: Bool {
        switch self {
        case .notify, .openGate, .closeGate, .finish, .note(.cleanupStopped), .note(.paused): true
        case .observe, .probe, .act, .inquire, .stop, .note: false
        }
    }
}
