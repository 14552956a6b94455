// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
package import Notifications
import Outbox
import RunPlan
package import RunVocabulary
package import SelfhealConfiguration
import SystemIO

extension SelfhealConfiguration {
    private static let testTimeout = Duration.seconds(15)

    /// Sends a test message on one channel, without a store or a daemon.
    package func sendTest(
        on channel: Channel,
        to recipients: [String],
        by sender: PersonName
    ) async throws(EngineError) -> [TestDelivery] {
        let now = SystemWallClock().now.milliseconds
        let id = "selfheal-test-\(now)"
        // PagerDuty gets nothing below its 'min_severity', and the test should page like a real alert.
        let severity: Severity = if case .pagerDuty = channel.kind { .critical } else { .info }
        var notice = OutboxMessage(
            id: id,
            incident: id,
            runbook: "selfheal",
            title: "Test of channel \(channel.name)",
            severity: severity,
            text: "No action is needed. \(sender) sent this with 'selfheal notify test'.",
            at: Instant(milliseconds: now)
        )
        (notice.cluster, notice.link, notice.recipients) = (
            self.inventory.clusterName, self.http?.publicURL, recipients
        )
        var alone = self
        alone.channels = [channel]
        let transfer = CurlTransfer()
        do throws(EngineError) {
            let results = try await alone.directory(over: transfer).test(
                channel.name,
                with: notice,
                timeout: Self.testTimeout
            )
            await transfer.shutdown()
            return results
        } catch {
            await transfer.shutdown()
            throw error
        }
    }
}
