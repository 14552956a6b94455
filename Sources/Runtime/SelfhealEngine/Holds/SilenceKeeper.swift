// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
package import Monitoring
package import RunStorage
import RunVocabulary
package import SelfhealConfiguration
import Synchronization

/// Keeps Alertmanager's silences up to date, without ever delaying a run.
package final class SilenceKeeper: Sendable {
    private struct Listener {
        let recover: @Sendable ([Alert]) async throws -> Void
    }

    private struct State {
        var task: Task<Void, Never>?
        /// The retries that are left for the last change.
        var pauses: ArraySlice<Milliseconds> = []
        var failure: String?
        var silenced = SilencedAlerts()
        var listener: Listener?
    }

    /// The pauses between the attempts after a change; further attempts wait for the next renewal.
    private static let retryPauses: [Milliseconds] = [.seconds(1), .seconds(4), .seconds(15), .seconds(40)]
    /// The time between two checks of the alerts that the silences cover.
    private static let alertInterval = Milliseconds.seconds(15)
    /// The key under which all attempts take turns.
    private static let turn: RunID = "silences"

    private let holds: HoldStore
    private let store: any Store
    private let state = Mutex(State())
    private let turns = RunTurns()
    /// The changes that arrive during an attempt share the next one.
    private let wakeUps = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))

    /// Creates a keeper that uses the clock of `holds`.
    package init(_ holds: HoldStore, of store: any Store) {
        self.holds = holds
        self.store = store
    }

    /// The reason that the last attempt failed, or `nil`.
    package var failure: String? {
        self.state.withLock { $0.failure }
    }

    /// Whether a silence covers an alert, so that an attempt may find a recovery.
    package var isWatchingAlerts: Bool {
        self.state.withLock { !$0.silenced.isEmpty }
    }

    /// Calls `body` with the recoveries that the silences have kept Alertmanager from sending.
    package func reportRecoveries(to body: @escaping @Sendable ([Alert]) async throws -> Void) {
        self.state.withLock { $0.listener = Listener(recover: body) }
    }

    /// Makes one attempt now, and returns the reason if it fails.
    @discardableResult
    package func update(under configuration: SelfhealConfiguration) async -> String? {
        await self.turns.takingTurn(in: Self.turn) {
            let failure = await self.attempt(under: configuration).map {
                "the silences in Alertmanager do not match the holds: \($0)"
            }
            self.state.withLock { $0.failure = failure }
            return failure
        }
    }

    /// Updates the silences in the background: now, after a failure, and whenever they need renewal.
    func keep(under configuration: @escaping @Sendable () -> SelfhealConfiguration?) {
        guard configuration()?.alertmanager != nil else {
            return self.state.withLock { $0.failure = nil }
        }
        self.state.withLock { state in
            state.pauses = Self.retryPauses[...]
            state.task = state.task ?? Task { await self.work(under: configuration) }
        }
        self.wakeUps.continuation.yield()
    }

    /// Ends the background work, after a last attempt if one is due.
    func stop() async {
        self.wakeUps.continuation.finish()
        await self.state.withLock { $0.task }?.value
        self.state.withLock { $0.listener = nil }
    }

    private func work(under configuration: @Sendable () -> SelfhealConfiguration?) async {
        var timer: Task<Void, Never>?
        for await _ in self.wakeUps.stream {
            timer?.cancel()
            guard let current = configuration() else {
                break
            }
            let hasFailed = await self.update(under: current) != nil
            let retry = hasFailed ? self.state.withLock { $0.pauses.popFirst() } : nil
            let pause = retry ?? (self.isWatchingAlerts ? Self.alertInterval : nil)
            timer = Task { [clock = self.holds.clock, wakeUps = self.wakeUps.continuation] in
                if await clock.sleep(for: pause ?? AlertmanagerSilences.renewal) {
                    wakeUps.yield()
                }
            }
        }
        timer?.cancel()
    }

    private func attempt(under configuration: SelfhealConfiguration) async -> String? {
        guard let settings = configuration.alertmanager else {
            return nil
        }
        let transfer = CurlTransfer()
        var failure: String?
        do {
            let author = "selfheal \(try await StoredIncarnations.family(of: self.store))"
            let server = AlertmanagerSilences(settings: settings, author: author, transfer: transfer)
            let silences = try await server.update(
                to: try await self.holds.current(),
                in: configuration.spanningInventory,
                at: self.holds.clock.now
            )
            try await self.findRecoveries(under: silences, on: server)
        } catch {
            failure = (error as? AlertmanagerSilences.Failure)?.text ?? EngineError(describing: error).message
        }
        await transfer.shutdown()
        return failure
    }

    private func findRecoveries(under silences: Set<String>, on server: AlertmanagerSilences) async throws {
        var silenced = self.state.withLock { $0.silenced }
        guard let listener = self.state.withLock({ $0.listener }), !silences.isEmpty || !silenced.isEmpty else {
            return
        }
        let (firing, serverStart) = try await server.firingAlerts()
        let now = self.holds.clock.now
        let ended = silenced.update(firing: firing, serverStart: serverStart, silences: silences, at: now)
        if !ended.isEmpty {
            var message = try AlertReader.alertmanager(JSON.array(ended).bytes, at: now)
            repeat {
                try await listener.recover(message.alerts)
            } while message.advance(wanting: { _ in true })
        }
        self.state.withLock { [silenced] in $0.silenced = silenced }
    }
}
