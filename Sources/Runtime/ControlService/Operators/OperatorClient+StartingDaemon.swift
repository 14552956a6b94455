// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import SelfhealEngine
import SocketAPI

/// A daemon locks its store before it accepts requests, both at its start and when it restarts as a follower.
extension OperatorClient {
    private static let pollInterval = Duration.milliseconds(100)

    /// Waits up to the time limit while a daemon holds the store but does not accept requests.
    ///
    /// - Returns: Whether a daemon held the store, so that a request which found the store locked is worth repeating.
    package func waitForDaemon() async -> Bool {
        let state = StoreState(configuration: self.configuration)
        guard state.isHeldByDaemon else {
            return false
        }
        let deadline = ContinuousClock.now + self.timeLimit
        var isReported = false
        while state.isHeldByDaemon, await !self.isDaemonReady(), ContinuousClock.now < deadline, !Task.isCancelled {
            if !isReported {
                self.onDelay("the daemon is not ready yet; waiting up to \(self.timeLimit.components.seconds) seconds")
                isReported = true
            }
            try? await Task.sleep(for: Self.pollInterval, clock: .continuous)
        }
        return true
    }

    /// Sends a request to the running engine, or calls `useStore` if there is none.
    func deliver(
        _ request: some Encodable & Sendable,
        otherwise useStore: () async throws(EngineError) -> OperatorAnswer
    ) async throws(EngineError) -> OperatorAnswer {
        if let answer = try await self.ask(request) {
            return answer
        }
        do {
            return try await useStore()
        } catch {
            guard error.isHeld, await self.waitForDaemon() else {
                throw error
            }
        }
        if let answer = try await self.ask(request) {
            return answer
        }
        return try await useStore()
    }

    /// Only a daemon that has started answers the `why` request, or checks the permission for it.
    private func isDaemonReady() async -> Bool {
        let answer = try? await self.ask(DaemonRequest.why(runbook: nil))
        return answer?.isDone == true || answer?.failure?.kind == .forbidden
    }
}
