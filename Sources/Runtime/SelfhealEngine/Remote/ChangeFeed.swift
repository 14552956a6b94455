// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import Monitoring
import RunVocabulary

/// Tells all connected clients about changes.
///
/// One task compares snapshots while there are clients, so their number does not affect the store or the runs.
actor ChangeFeed {
    struct Snapshot: Sendable {
        var runs: [RunEntry]
        var health: [String: HealthModel.Health]
        var freezes: Freezes
    }

    /// The number of unread batches after which a client is disconnected.
    private static let backlog = 40
    private static let interval = Duration.milliseconds(250)
    /// Clients are served in groups with a pause between them, so that an alert never waits behind the writes to all of them.
    private static let groupSize = 4
    private static let groupPause = Duration.milliseconds(2)

    private struct Client {
        let principal: Principal
        let stream: AsyncStream<[EncodedChange]>.Continuation
    }

    private var clients: [Int: Client] = [:]
    private var nextClient = 0
    private var isPolling = false

    /// `read` takes the ids of the runs that were unfinished, so that their ends are included.
    func subscribe(
        _ principal: Principal,
        read: @escaping @Sendable (_ following: [String]) async throws -> Snapshot
    ) async throws -> AsyncStream<[EncodedChange]> {
        let first = self.isPolling ? nil : try await read([])
        guard self.clients.count < Engine.eventStreamLimit else {
            throw ControlFailure(
                .unavailable,
                "\(Engine.eventStreamLimit) event streams are open, which is the limit; try again later"
            )
        }
        let (stream, continuation) = AsyncStream<[EncodedChange]>.makeStream(
            bufferingPolicy: .bufferingOldest(Self.backlog)
        )
        let number = self.nextClient
        self.nextClient += 1
        self.clients[number] = Client(principal: principal, stream: continuation)
        continuation.onTermination = { _ in Task { await self.remove(number) } }
        if let first, !self.isPolling {
            self.isPolling = true
            Task { await self.poll(after: first, read) }
        }
        return stream
    }

    private func remove(_ client: Int) {
        self.clients[client] = nil
    }

    private func poll(after first: Snapshot, _ read: @Sendable ([String]) async throws -> Snapshot) async {
        var old = first
        while !self.clients.isEmpty {
            try? await Task.sleep(for: Self.interval, clock: .continuous)
            guard let new = try? await read(old.runs.filter { $0.outcome == nil }.map(\.run)) else {
                // Clients reconnect, and then get the store's error.
                break
            }
            let known = Set(old.runs)
            var changes: [(change: EncodedChange, resource: String?)] = new.runs.filter { !known.contains($0) }.map {
                (EncodedChange(Change(kind: "run", run: $0)), $0.runbook)
            }
            if new.health != old.health {
                changes.append((EncodedChange(Change(kind: "nodes")), Engine.nodesResource))
            }
            if new.freezes != old.freezes {
                changes.append((EncodedChange(Change(kind: "freezes")), nil))
            }
            await self.send(changes)
            old = new
        }
        for client in self.clients.values {
            client.stream.finish()
        }
        self.isPolling = false
    }

    private func send(_ changes: [(change: EncodedChange, resource: String?)]) async {
        for (index, client) in self.clients.values.enumerated() where !changes.isEmpty {
            let batch = changes.filter { client.principal.may(.read, on: $0.resource) }.map(\.change)
            if !batch.isEmpty, case .dropped = client.stream.yield(batch) {
                client.stream.finish()
            }
            if (index + 1).isMultiple(of: Self.groupSize) {
                try? await Task.sleep(for: Self.groupPause, clock: .continuous)
            }
        }
    }
}
