// Selfheal
// SPDX-License-Identifier: Apache-2.0

import PostgresClient
import RunStorage
import Synchronization

/// Finds the primary among a URL's hosts.
final class PrimaryFinder: Sendable {
    /// The time after which the next of several hosts is tried, unless the URL has a `connect_timeout`.
    private static let hostTimeout = Duration.seconds(3)

    let url: PostgresURL
    /// The host to try first: the last that worked, or the one after a failed one.
    private let preferred = Atomic(0)

    init(_ url: PostgresURL) {
        self.url = url
    }

    var host: Int { self.preferred.load(ordering: .relaxed) }

    func connect(by deadline: ContinuousClock.Instant) async throws(StoreError) -> ConnectionPool.Entry {
        let (hosts, first) = (self.url.hosts, self.host)
        var problems: [String] = []
        var code = StoreError.Code.unreachable
        for index in hosts.indices.map({ (first + $0) % hosts.count }) {
            let timeout = self.url.connectTimeout ?? (hosts.count > 1 ? Self.hostTimeout : nil)
            do {
                let end = timeout.map { min(deadline, .now + $0) } ?? deadline
                let connection = try await PostgresConnection.open(hosts[index].options, by: end)
                self.preferred.store(index, ordering: .relaxed)
                return ConnectionPool.Entry(connection: connection, host: index)
            } catch {
                problems.append((hosts.count > 1 ? "\(hosts[index].name): " : "") + error.message)
                code = code == .unreachable ? StoreError.Code(error) : code
                guard !Task.isCancelled else {
                    break
                }
                self.preferred.store((index + 1) % hosts.count, ordering: .relaxed)
                guard .now < deadline else {
                    break
                }
            }
        }
        let help =
            hosts.contains { $0.options.isVerifiedByDefault }
            ? "; the password is sent only to a verified server, so the URL needs 'sslrootcert=FILE', or 'sslmode=prefer' to accept the risk"
            : ""
        throw StoreError(
            code,
            "cannot connect to the store \(self.url.name): \(problems.joined(separator: "; ")); "
                + "check the server and 'store.postgres'\(help)"
        )
    }
}

/// A few connections to the primary, which are opened on demand and discarded after any failure.
final class ConnectionPool: Sendable {
    struct Entry {
        let connection: PostgresConnection
        let host: Int
    }

    private struct State {
        var idle: [Entry] = []
        var busy = 0
        /// The callers that wait for a connection, by ticket; each leaves at its deadline.
        var waiting: [(ticket: Int, turn: AsyncStream<Void>.Continuation)] = []
        var tickets = 0
        var isClosed = false
    }

    private static let size = 4

    private let finder: PrimaryFinder
    private let state = Mutex(State())

    init(_ finder: PrimaryFinder) {
        self.finder = finder
    }

    func pipeline(
        _ statements: [(String, [String?])],
        by deadline: ContinuousClock.Instant
    ) async throws(StoreError) -> [[PostgresConnection.Row]] {
        try await self.enter(by: deadline)
        defer { self.leave() }
        let entry = try await self.entry(by: deadline)
        do {
            let results = try await entry.connection.pipeline(statements, by: deadline)
            self.state.withLock { $0.idle += $0.isClosed ? [] : [entry] }
            return results
        } catch {
            let failure = StoreError(error, at: self.finder.url.name)
            if failure.code == .unreachable, !Task.isCancelled {
                // The other connections lead to the same server, and each would cost another timeout.
                self.state.withLock { $0.idle = [] }
            }
            throw failure
        }
    }

    func close() {
        self.state.withLock { state in
            state.isClosed = true
            state.idle = []
        }
    }

    private func entry(by deadline: ContinuousClock.Instant) async throws(StoreError) -> Entry {
        guard !self.state.withLock(\.isClosed) else {
            throw .closed(self.finder.url.name)
        }
        while let entry = self.state.withLock({ $0.idle.popLast() }) {
            if entry.host == self.finder.host, entry.connection.isQuiet {
                return entry
            }
        }
        return try await self.finder.connect(by: deadline)
    }

    /// Waits until fewer than ``size`` connections are in use.
    private func enter(by deadline: ContinuousClock.Instant) async throws(StoreError) {
        let place = self.state.withLock { state -> (Int, AsyncStream<Void>, AsyncStream<Void>.Continuation)? in
            guard state.busy == Self.size else {
                state.busy += 1
                return nil
            }
            let (wait, turn) = AsyncStream<Void>.makeStream()
            state.tickets += 1
            state.waiting.append((state.tickets, turn))
            return (state.tickets, wait, turn)
        }
        guard let (ticket, wait, turn) = place else {
            return
        }
        let timer = Task {
            try await Task.sleep(until: deadline)
            turn.finish()
        }
        defer { timer.cancel() }
        for await _ in wait {}
        let gaveUp = self.state.withLock { state in
            // Tickets are served in order, so an earlier one than the first has had its turn.
            guard let first = state.waiting.first, first.ticket <= ticket else {
                return false
            }
            state.waiting.removeAll { $0.ticket == ticket }
            return true
        }
        if gaveUp {
            throw StoreError(.unreachable, "the store \(self.finder.url.name) did not answer in time")
        }
    }

    private func leave() {
        let next = self.state.withLock { state -> AsyncStream<Void>.Continuation? in
            guard !state.waiting.isEmpty else {
                state.busy -= 1
                return nil
            }
            return state.waiting.removeFirst().turn
        }
        next?.finish()
    }
}
