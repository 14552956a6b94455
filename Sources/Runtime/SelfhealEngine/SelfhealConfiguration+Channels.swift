// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Escalations
package import Notifications
import Outbox
import RunPlan
import RunVocabulary
package import SelfhealConfiguration
import SystemIO

extension SelfhealConfiguration {
    /// The channels, with the path of a file made absolute.
    private var channelsByName: [String: ChannelConfiguration] {
        self.channels.reduce(into: [:]) { channels, channel in
            channels[channel.name] =
                if case .file(let path) = channel.kind { .file(path: path.absolutePath) } else { channel.kind }
        }
    }

    /// The channels of the configuration, ready to deliver.
    func directory(over transfer: CurlTransfer) throws(EngineError) -> ChannelDirectory {
        do {
            return try ChannelDirectory(self.channelsByName, transfer: transfer) { SystemWallClock().now.milliseconds }
        } catch {
            let problems = error.problems.map { "channel '\($0.channel)': \($0.message)" }
            throw EngineError(problems.joined(separator: "\n"))
        }
    }

    /// The channels with their delivery rules.
    func outboxChannels(over transfer: CurlTransfer) throws(EngineError) -> OutboxDispatcher.Channels {
        let directory = try self.directory(over: transfer)
        var policies: [String: ChannelPolicy] = [:]
        for channel in self.channels {
            var policy = directory.policy(of: channel.name)
            policy?.fallback = channel.delivery.fallback
            policy?.expiry = channel.delivery.expiry
            policy?.groupAbove = channel.groupAbove
            policies[channel.name] = policy
        }
        let selectors = Dictionary(self.channels.map { ($0.name, $0.delivery.selector) }) { $1 }
        let clusters = self.clusters.map(\.clusterName)
        return OutboxDispatcher.Channels(policies: policies) { row, state in
            guard selectors[row.channel]?.selects(row, among: clusters) ?? true else {
                return DeliveryAttempt(.skipped, remark: "not sent: the channel does not select it")
            }
            return await directory.attempt(row, state: state, from: Deployment.name(of: self))
        }
    }

    /// Tests each channel without sending a message; a channel whose settings are invalid fails.
    package func checkChannels(timeout: Duration) async -> [String: ChannelCheck] {
        let transfer = CurlTransfer()
        var valid = self.channelsByName
        var checks: [String: ChannelCheck] = [:]
        while !valid.isEmpty {
            do {
                let directory = try ChannelDirectory(valid, transfer: transfer) { SystemWallClock().now.milliseconds }
                checks.merge(await directory.check(timeout: timeout)) { $1 }
                valid = [:]
            } catch {
                for problem in error.problems {
                    (checks[problem.channel], valid[problem.channel]) = (.failed(problem.message), nil)
                }
            }
        }
        await transfer.shutdown()
        return checks
    }
}

extension NoticeSelector {
    /// A policy's pages, a fallback's copies and the like were addressed to the channel on purpose.
    fileprivate func selects(_ row: OutboxRow, among clusters: [String]) -> Bool {
        let message = row.message
        return ![.run, .daemon].contains(row.origin) || row.fallbackOf != nil || message.kind.isFollowUp
            || self.selects(
                message.severity,
                from: message.source.flatMap(NoticeSource.init(rawValue:)),
                in: clusters.first { $0 == message.cluster }
            )
    }
}
