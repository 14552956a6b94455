// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Doctor
import Notifications
import RunPlan
import SelfhealConfiguration
import SelfhealEngine

extension ChannelFacts {
    /// The timeout, which equals that of a delivery attempt.
    private static let checkTimeout = NotificationService.Policy().attemptTimeout

    /// Tests the channels of a configuration without sending a message.
    static func checking(_ configuration: SelfhealConfiguration, within limit: Duration) async -> [ChannelFacts] {
        let checks = await configuration.checkChannels(timeout: min(limit, self.checkTimeout))
        return configuration.channels.map { channel in
            let finding: Finding? =
                switch checks[channel.name] {
                case .passed(let text): Finding(channel.name, .fine, text)
                case .undetermined(let text): Finding(channel.name, .unknown, text)
                case .failed(let text): Finding(channel.name, .wrong, message: text)
                case nil: nil
                }
            return ChannelFacts(name: channel.name, kind: channel.kind.kindName, check: finding)
        }
    }
}
