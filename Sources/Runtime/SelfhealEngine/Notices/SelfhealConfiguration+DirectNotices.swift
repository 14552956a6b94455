// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Monitoring
import Notifications
import Outbox
package import ProblemTracking
import RunPlan
package import RunVocabulary
package import SelfhealConfiguration
import SystemIO
import WatchSettings

/// Sends notices without a store.
extension SelfhealConfiguration {
    /// The pauses between the attempts to send one notice.
    private static let directPauses: [Milliseconds] = [.seconds(1), .seconds(5), .seconds(15), .seconds(60)]

    /// The channels that are notified of a takeover by a standby.
    package var takeoverChannels: [String] {
        self.takeover.channels.isEmpty ? self.daemonChannels : self.takeover.channels
    }

    /// Sends a notice on each channel, and returns a description of each failure.
    ///
    /// For a resolution, `deployment` is the name in the key of its alert, or `nil` if an earlier version has opened that.
    package func sendDirectly(
        _ notice: IncidentNotice,
        on names: [String],
        isResolution: Bool,
        under deployment: String? = nil,
        clock: any WallClock = SystemWallClock()
    ) async -> [String] {
        let transfer = CurlTransfer()
        var message = self.noticeRoutes.message(of: notice, at: clock.now)
        message.kind = isResolution ? .resolved : message.kind
        var failures: [String] = []
        do {
            let channels = try self.outboxChannels(over: transfer)
            let paged = SentMessages(pagedBy: deployment).state
            await withTaskGroup(of: String?.self) { [message] group in
                for name in names {
                    let kind = self.channels.first { $0.name == name }?.kind
                    let state: String? = if isResolution, case .pagerDuty? = kind { paged } else { nil }
                    var message = message
                    if case .slackApp? = kind {
                        // Without a store, the post that a resolution would update is not known.
                        message.kind = .message
                    }
                    let row = OutboxRow(message, to: name, origin: .daemon)
                    group.addTask { await Self.send(row, state, through: channels, clock: clock) }
                }
                for await case let failure? in group {
                    failures.append(failure)
                }
            }
        } catch {
            failures.append(error.message)
        }
        await transfer.shutdown()
        return failures
    }

    private static func send(
        _ row: OutboxRow,
        _ state: String?,
        through channels: OutboxDispatcher.Channels,
        clock: any WallClock
    ) async -> String? {
        var pauses = self.directPauses[...]
        while true {
            switch await channels.attempt(row, state).outcome {
            case .accepted, .skipped: return nil
            case .rejected(let problem): return "channel '\(row.channel)' rejected a page: \(problem)"
            case .failed(let problem), .limited(let problem, _):
                guard let pause = pauses.popFirst() else {
                    return "a page on channel '\(row.channel)' failed: \(problem)"
                }
                await clock.sleep(for: pause)
            }
        }
    }
}
