// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Monitoring
import Outbox
package import ProblemTracking
import RunCore
import RunPlan
import SelfhealConfiguration
import Synchronization

/// The daemon's observer of a run.
package protocol RunNoticeSource: Sendable {
    var driver: NoticeRoutes.Driver { get }

    /// Takes a notice for `watch.channels` that is being stored with the run's journal.
    func didQueue(_ notice: IncidentNotice)
}

/// Adds the notifications of one run to its transactions, under the current configuration.
final class RunNotices: Sendable {
    /// `nil` if no engine is running, in which case the next one delivers the rows.
    let dispatcher: OutboxDispatcher?
    private let configuration: @Sendable () -> SelfhealConfiguration
    private let source: (any RunNoticeSource)?
    private let state: Mutex<(run: RunIncident, routes: NoticeRoutes)>

    init(
        of run: RunIncident,
        configuration: @escaping @Sendable () -> SelfhealConfiguration,
        dispatcher: OutboxDispatcher?,
        source: (any RunNoticeSource)? = nil
    ) {
        self.configuration = configuration
        self.dispatcher = dispatcher
        self.source = source
        self.state = Mutex((run, configuration().noticeRoutes))
    }

    func add(_ event: RunEvent, causing effects: [RunEffect], to changes: inout OutboxChanges) {
        let notices = self.state.withLock { state in
            if effects.contains(where: \.mayNotify) {
                state.routes = self.configuration().noticeRoutes
                state.routes.hasFollowUps = self.dispatcher?.channels.policies.isEmpty != true
            }
            let routes = state.routes
            return routes.add(event, causing: effects, of: &state.run, daemon: self.source?.driver, to: &changes)
        }
        for notice in notices {
            self.source?.didQueue(notice)
        }
    }
}

extension RunEffect {
    fileprivate var mayNotify: Bool {
        switch self {
        case .notify, .openGate, .closeGate, .finish, .note(.cleanupStopped), .note(.paused), .note(.slow): true
        case .observe, .probe, .act, .inquire, .stop, .note: false
        }
    }
}
