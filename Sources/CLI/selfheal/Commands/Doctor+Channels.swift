// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import Doctor
import Notifications
import Outbox
import RunPlan
import RunStorage
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import SystemIO

extension ChannelFacts {
    /// The timeout, which equals that of a delivery attempt.
    private static let checkTimeout = OutboxLimits.attemptTimeout.duration

    /// Tests the channels of a configuration without sending a message, and adds their recent failures.
    static func checking(_ configuration: SelfhealConfiguration, within limit: Duration) async -> [ChannelFacts] {
        let checks = await configuration.checkChannels(timeout: min(limit, self.checkTimeout))
        let names = configuration.channels.map(\.name)
        let state = StoreState(configuration: configuration)
        let health = await state.read { try await $0.channelHealth(of: names, at: SystemWallClock().now) } ?? []
        let hasEngine = await state.hasEngine()
        return configuration.channels.map { channel in
            let finding: Finding? =
                switch checks[channel.name] {
                case .passed(let text): Finding(channel.name, .fine, text)
                case .undetermined(let text): Finding(channel.name, .unknown, text)
                case .failed(let text): Finding(channel.name, .wrong, message: text)
                case nil: nil
                }
            let delivery = health.first { $0.name == channel.name }.flatMap { Self.finding(of: $0, hasEngine) }
            let worse = delivery.flatMap { $0.grade >= finding?.grade ?? .fine ? $0 : nil }
            return ChannelFacts(name: channel.name, kind: channel.kind.kindName, check: worse ?? finding)
        }
    }

    private static func finding(of health: ChannelHealth, _ hasEngine: Bool) -> Finding? {
        let remedy = "list the notifications with 'selfheal notify queue'"
        if health.failingSince == nil, health.queued > 0, !hasEngine {
            let text = "no engine is running to deliver \(health.queued.counted("queued notification"))"
            return Finding(health.name, .wrong, text, remedy: "start 'selfheal serve', or \(remedy)")
        }
        return health.warning.map {
            Finding(health.name, health.failingSince == nil ? .note : .wrong, $0, remedy: remedy)
        }
    }
}
