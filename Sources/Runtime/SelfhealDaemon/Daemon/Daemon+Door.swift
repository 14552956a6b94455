// Selfheal
// SPDX-License-Identifier: Apache-2.0

import HTTPService
import Logging
import Monitoring
import RunPlan
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine

/// The daemon's HTTP listener.
extension Daemon {
    struct Listener: Sendable {
        let desk: HTTPRoutes
        let address: String
        var server: HTTPServer
    }

    func openDoor(_ desk: HTTPRoutes?) async throws(EngineError) -> Listener? {
        guard let desk, let settings = self.engine.configuration.http else {
            return nil
        }
        do {
            let server = try await Self.listen(settings.address, settings.port, desk)
            self.log(.info, "listening", "listening on \(settings.address), port \(server.port)")
            return Listener(desk: desk, address: settings.address, server: server)
        } catch {
            throw EngineError("the HTTP server cannot start: \(error)")
        }
    }

    private static func listen(
        _ address: String,
        _ port: Int,
        _ desk: HTTPRoutes
    ) async throws(HTTPServerError) -> HTTPServer {
        try await HTTPServer.start(address: address, port: port, hooks: desk.hooks, routes: desk.table) {
            desk.notFound($0)
        }
    }

    /// The first and the longest delay before reopening the port.
    ///
    /// The delay doubles each time.
    private static let firstPause = Duration.milliseconds(500)
    private static let longestPause = Duration.seconds(60)
    /// The delay is reset after the port has stayed open for this long.
    private static let steadyAfter = Duration.seconds(600)

    /// Reopens the port whenever it closes unexpectedly, until the daemon ends.
    func attend(_ door: Listener) async {
        var door = door
        var pause = Self.firstPause
        var opened = ContinuousClock.now
        while true {
            await door.server.untilClosed()
            guard !Task.isCancelled else {
                break
            }
            if ContinuousClock.now - opened >= Self.steadyAfter {
                pause = Self.firstPause
            }
            let port = door.server.port
            let text = "the HTTP server stopped listening on \(door.address), port \(port)"
            self.pulse.update { $0.deafness = text }
            self.metrics.closed()
            self.log(.error, "listening_ended", "\(text); retrying in \(pause)")
            let old = door.server
            guard let server = await self.reopen(door, port, &pause) else {
                break
            }
            await old.stop(grace: .zero)
            door.server = server
            opened = .now
            self.pulse.update { $0.deafness = nil }
            self.log(.warning, "listening", "listening again on \(door.address), port \(port)")
        }
        await door.server.stop()
    }

    /// Retries with backoff until the daemon ends, and notifies operators of the first failed attempt.
    private func reopen(_ door: Listener, _ port: Int, _ pause: inout Duration) async -> HTTPServer? {
        var hasTold = false
        while true {
            try? await Task.sleep(for: pause, clock: .continuous)
            guard !Task.isCancelled else {
                return nil
            }
            pause = min(pause * 2, Self.longestPause)
            do {
                return try await Self.listen(door.address, port, door.desk)
            } catch {
                self.log(.error, "listening_ended", "\(error); retrying in \(pause)")
                if !hasTold {
                    hasTold = true
                    let text = "The daemon cannot receive alerts: \(error). It keeps retrying."
                    await self.tell(MonitorNotice(severity: .critical, runbook: nil, message: text))
                }
            }
        }
    }
}
