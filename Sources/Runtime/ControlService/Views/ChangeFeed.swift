// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import Monitoring
import RunVocabulary
import SelfhealEngine

/// Tells all connected clients about changes.
///
/// One task compares snapshots while there are clients, so their number does not affect the store or the runs.
actor ChangeFeed {
    struct Snapshot: Sendable {
        var runs: [RunEntry]
        var health: [String: HealthModel.Health]
        var freezes: Freezes
        var holds: [Hold]
    }

    /// Returns the present rights of each caller, or `nil` for one whose access has ended.
    typealias Identify = @Sendable ([Principal]) async throws -> [Principal?]

    /// The number of unread batches after which a client is disconnected.
    private static let backlog = 40
    private static let interval = Duration.milliseconds(250)
    /// Clients are served in groups with a pause between them, so that an alert never waits behind the writes to all of them.
    private static let groupSize = 4
    private static let groupPause = Duration.milliseconds(2)

    private struct Client {
        var principal: Principal
        let stream: AsyncStream<[EncodedChange]>.Continuation
    }

    private struct Item {
        let change: EncodedChange
        /// The resource that a client must be allowed to read, or `nil` for any.
        let resource: String?
        var clusters: [String] = []

        func isVisible(to principal: Principal) -> Bool {
            self.resource.map { principal.may(.read, on: $0, inEach: self.clusters) } ?? true
        }
    }

    private var clients: [Int: Client] = [:]
    private var nextClient = 0
    private var isPolling = false

    /// `read` takes the ids of the runs that were unfinished, so that their ends are included.
    func subscribe(
        _ principal: Principal,
        read: @escaping @Sendable (_ following: [String]) async throws -> Snapshot,
        identify: @escaping Identify
    ) async throws -> AsyncStream<[EncodedChange]> {
        let first = self.isPolling ? nil : try await read([])
        guard self.clients.count < ControlService.eventStreamLimit else {
            throw ControlFailure(
                .unavailable,
                "\(ControlService.eventStreamLimit) event streams are open, which is the limit; try again later"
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
            Task { await self.poll(after: first, read, identify) }
        }
        return stream
    }

    private func remove(_ client: Int) {
        self.clients[client] = nil
    }

    private func poll(
        after first: Snapshot,
        _ read: @Sendable ([String]) async throws -> Snapshot,
        _ identify: Identify
    ) async {
        var old = first
        while !self.clients.isEmpty {
            try? await Task.sleep(for: Self.interval, clock: .continuous)
            guard let new = try? await read(old.runs.filter { $0.outcome == nil }.map(\.run)),
                (try? await self.checkAccess(identify)) != nil
            else {
                // Clients reconnect, and then get the store's error.
                break
            }
            let known = Set(old.runs)
            var changes = new.runs.filter { !known.contains($0) }.map {
                Item(change: EncodedChange(Change(kind: "run", run: $0)), resource: $0.runbook, clusters: $0.clusters)
            }
            if new.health != old.health {
                changes.append(
                    Item(change: EncodedChange(Change(kind: "nodes")), resource: ControlService.nodesResource)
                )
            }
            if new.freezes != old.freezes {
                changes.append(Item(change: EncodedChange(Change(kind: "freezes")), resource: nil))
            }
            if new.holds != old.holds {
                changes.append(Item(change: EncodedChange(Change(kind: "holds")), resource: nil))
            }
            await self.send(changes)
            old = new
        }
        for client in self.clients.values {
            client.stream.finish()
        }
        self.isPolling = false
    }

    /// Disconnects the clients whose access has ended, and gives the others their present permissions.
    private func checkAccess(_ identify: Identify) async throws {
        let clients = Array(self.clients)
        for ((number, client), current) in zip(clients, try await identify(clients.map(\.value.principal))) {
            if let current, current.may(.read, on: nil) {
                self.clients[number]?.principal = current
            } else {
                self.clients[number] = nil
                client.stream.finish()
            }
        }
    }

    private func send(_ changes: [Item]) async {
        for (index, client) in self.clients.values.enumerated() where !changes.isEmpty {
            let batch = changes.filter { $0.isVisible(to: client.principal) }.map(\.change)
            if !batch.isEmpty, case .dropped = client.stream.yield(batch) {
                client.stream.finish()
            }
            if (index + 1).isMultiple(of: Self.groupSize) {
                try? await Task.sleep(for: Self.groupPause, clock: .continuous)
            }
        }
    }
}
