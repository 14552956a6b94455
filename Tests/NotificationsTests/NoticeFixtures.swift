// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Foundation
import Outbox
import RunVocabulary

@testable import Notifications

extension OutboxMessage {
    /// Returns a notice as a run would create it, dated 21 November 2026, 03:14:15.926.
    static func sample(
        id: String = "r-7/notify/1",
        title: String = "Restore a quorum",
        message: String = "Two of three members are down.",
        cluster: String = "shop"
    ) -> OutboxMessage {
        var notice = OutboxMessage(
            id: id,
            incident: "r-7",
            runbook: "zookeeper_quorum_loss",
            title: title,
            severity: .critical,
            text: "",
            at: Instant(milliseconds: 1_795_230_855_926)
        )
        (notice.run, notice.step, notice.text, notice.cluster) = ("r-7", "hand_over", message, cluster)
        return notice
    }
}

/// Calls the body with a libcurl driver and a temporary directory, and cleans up both.
func withWorld(_ body: (_ transfer: CurlTransfer, _ directory: String) async throws -> Void) async throws {
    let directory = FileManager.default.temporaryDirectory.appending(path: "selfheal-\(UUID().uuidString)").path
    try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(atPath: directory) }
    let transfer = CurlTransfer()
    do {
        try await body(transfer, directory)
        await transfer.shutdown()
    } catch {
        await transfer.shutdown()
        throw error
    }
}
