// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlService
import HTTPService
import Logging
import Monitoring
import RunPlan
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import Synchronization
import WebAPI

/// The daemon's HTTP listener.
extension Daemon {
    struct Listener: Sendable {
        let httpRoutes: HTTPRoutes
        let address: String
        var server: HTTPServer
    }

    func listenerOpening(_ httpRoutes: HTTPRoutes) -> ListenerOpening {
        let configuration: @Sendable () -> SelfhealConfiguration = { self.engine.configuration }
        return ListenerOpening(configuration: configuration, logger: self.logger) { notice in
            self.dependencies.reloader?.listenerProblem = notice
            self.health.update { $0.listenerProblem = notice }
            if let notice {
                self.raise(DaemonProblem.listener, .critical, notice)
            } else {
                self.clear(DaemonProblem.listener, "The daemon receives alerts again.")
            }
            // This instance may have paged as a follower.
            self.pages.resolve(.listener, "The instance is now the leader, which reports its listener as a problem.")
        } start: { _, settings, tls in
            self.listenerTLS.current.withLock { $0 = tls }
            return try await self.listen(settings.address, settings.port, httpRoutes)
        }
    }

    private func listen(
        _ address: String,
        _ port: Int,
        _ httpRoutes: HTTPRoutes
    ) async throws(HTTPServerError) -> HTTPServer {
        var (limits, hooks) = (HTTPLimits(), httpRoutes.hooks)
        // Event streams stay open, and must not take the places of alerts and probes.
        limits.connections += ControlService.eventStreamLimit
        hooks.format = { WebAPI.owns($0) ? WebAPI.problem(from: $1) : $1 }
        hooks.middleware = { [network = NetworkGuard()] request, next in
            let start = self.engine.debugControls.begin()
            let answer = await httpRoutes.answer(request, behind: network, by: next)
            if let start {
                self.noteAnswered(request, answer, since: start)
            }
            return answer
        }
        hooks = self.followers?.admitting(to: hooks) ?? hooks
        var tls: (@Sendable () -> ServerTLS)?
        if let first = self.listenerTLS.current.withLock({ $0 }) {
            tls = { [listenerTLS = self.listenerTLS] in listenerTLS.current.withLock { $0 } ?? first }
        }
        return try await HTTPServer.start(
            address: address,
            port: port,
            limits: limits,
            hooks: hooks,
            tls: tls,
            routes: httpRoutes.table
        ) {
            httpRoutes.notFound($0)
        }
    }

    /// The first and the longest delay before reopening the port.
    ///
    /// The delay doubles each time.
    private static let firstPause = Duration.milliseconds(500)
    private static let maxPause = Duration.seconds(60)
    /// The delay is reset after the port has stayed open for this long.
    private static let steadyAfter = Duration.seconds(600)

    /// Reopens the port whenever it closes unexpectedly, until the daemon ends.
    func keepListening(with server: HTTPServer, _ httpRoutes: HTTPRoutes) async {
        let address = self.engine.configuration.http?.address ?? ""
        var listener = Listener(httpRoutes: httpRoutes, address: address, server: server)
        var pause = Self.firstPause
        var opened = ContinuousClock.now
        while true {
            await listener.server.untilClosed()
            guard !Task.isCancelled else {
                break
            }
            if ContinuousClock.now - opened >= Self.steadyAfter {
                pause = Self.firstPause
            }
            let port = listener.server.port
            let text = "the HTTP server stopped listening on \(listener.address), port \(port)"
            self.health.update { $0.listenerProblem = text }
            self.metrics.closed()
            self.log(.error, "listening_ended", "\(text); retrying in \(pause)")
            let old = listener.server
            guard let server = await self.reopen(listener, port, &pause) else {
                break
            }
            await old.stop(grace: .zero)
            listener.server = server
            opened = .now
            self.health.update { $0.listenerProblem = nil }
            self.log(
                .warning,
                "listening",
                "listening again on \(listener.address), port \(port)",
                [JSONMember("port", .int(Int64(port)))]
            )
            self.clear(DaemonProblem.listener, "The daemon receives alerts again.")
        }
        await listener.server.stop()
    }

    /// Retries with backoff until the daemon ends, and notifies operators of the first failed attempt.
    private func reopen(_ listener: Listener, _ port: Int, _ pause: inout Duration) async -> HTTPServer? {
        var hasNotified = false
        while true {
            try? await Task.sleep(for: pause, clock: .continuous)
            guard !Task.isCancelled else {
                return nil
            }
            pause = min(pause * 2, Self.maxPause)
            do {
                return try await self.listen(listener.address, port, listener.httpRoutes)
            } catch {
                self.log(.error, "listening_ended", "\(error); retrying in \(pause)")
                if !hasNotified {
                    hasNotified = true
                    let text = "The daemon cannot receive alerts: \(error). It keeps retrying."
                    self.raise(DaemonProblem.listener, .critical, text)
                }
            }
        }
    }
}
