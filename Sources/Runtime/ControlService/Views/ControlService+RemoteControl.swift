// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import Monitoring
import RunPlan
import RunStorage
package import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine

/// Signs in remote callers, and reports the state of the clusters.
extension ControlService: RemoteControl {
    package static let eventStreamLimit = 256
    /// The resource of the permission to see the nodes and their health.
    static let nodesResource = "nodes"
    /// The number of recent runs that the change feed compares, besides the unfinished ones.
    private static let followedRuns = 100

    package func principal(ofToken token: Secret<String>) async throws(ControlFailure) -> Principal? {
        try await ControlFailure.describing {
            try await self.credentials.principal(of: token, .token, in: self.configuration)
        }
    }

    package func principal(ofSession session: Secret<String>) async throws(ControlFailure) -> Principal? {
        try await ControlFailure.describing {
            try await self.credentials.principal(of: session, .session, in: self.configuration)
        }
    }

    package func startSession(withLink code: Secret<String>) async throws(ControlFailure) -> Session? {
        try await ControlFailure.describing {
            try await self.credentials.startSession(withLink: code, for: self.configuration.sessionLifetime)
        }
    }

    package func endSession(_ session: Secret<String>) async throws(ControlFailure) {
        _ = try await ControlFailure.describing { try await self.credentials.remove(session, .session) }
    }

    package func freezes(as principal: Principal) async throws(ControlFailure) -> [FreezeStatus] {
        try principal.require(.read, on: nil)
        return try await ControlFailure.describing { try await self.engine.activeFreezes() }.list.map {
            FreezeStatus(
                cluster: $0.cluster,
                by: $0.by.text,
                reason: $0.because,
                since: $0.since.milliseconds
            )
        }
    }

    package func channels(as principal: Principal) async throws(ControlFailure) -> [ChannelHealth] {
        try principal.require(.read, on: nil)
        return try await ControlFailure.describing { try await self.engine.channelHealth() }
    }

    package func changes(as principal: Principal) async throws(ControlFailure) -> AsyncStream<[EncodedChange]> {
        try principal.require(.read, on: nil)
        return try await ControlFailure.describing {
            try await self.changeFeed.subscribe(
                principal,
                read: { try await self.snapshot(following: $0) },
                identify: { try await self.credentials.current($0, in: self.configuration) }
            )
        }
    }

    private func snapshot(following ids: [String]) async throws -> ChangeFeed.Snapshot {
        var summaries = try await self.store.runs(.latest(Self.followedRuns))
        var seen = Set(summaries.map(\.id))
        summaries += try await self.store.runs(.unfinished).filter { seen.insert($0.id).inserted }
        for id in ids where !seen.contains(id) {
            summaries += try await self.store.runs(.identifierPrefix(id))
        }
        var runs: [RunEntry] = []
        for summary in summaries {
            runs.append(try await self.entry(of: summary))
        }
        return ChangeFeed.Snapshot(
            runs: runs,
            health: self.engine.daemon?.nodeHealth ?? [:],
            freezes: try await self.engine.activeFreezes(),
            holds: try await self.engine.holds.withDrains()
        )
    }
}
