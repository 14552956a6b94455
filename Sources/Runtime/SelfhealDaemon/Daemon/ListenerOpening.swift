// Selfheal
// SPDX-License-Identifier: Apache-2.0

import HTTPService
import Logging
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine

/// Opens the HTTP listener of a leader or a follower, which both go on without it until it can be opened.
struct ListenerOpening: Sendable {
    enum Attempt {
        /// The server, or `nil` if the configuration has no listener.
        case opened(HTTPServer?)
        case refused(notice: String)
    }

    private static let retryPause = Duration.seconds(1)

    let configuration: @Sendable () -> SelfhealConfiguration
    let logger: Logger
    /// Called with the notice whenever that changes, and with `nil` once the listener is no longer refused.
    let report: @Sendable (String?) -> Void
    let start: @Sendable (SelfhealConfiguration, HTTPSettings, ServerTLS?) async throws -> HTTPServer

    /// Tries once, and reports the result unless it is the `known` notice.
    func attempt(known: String? = nil) async -> Attempt {
        let attempt = await self.open(self.configuration())
        switch attempt {
        case .opened: self.report(nil)
        case .refused(let notice) where notice != known:
            self.logger.log(.error, event: "listening_ended", notice, fields: [])
            self.report(notice)
        case .refused: break
        }
        return attempt
    }

    /// Repeats a refused attempt with the current configuration, until it succeeds or the task is cancelled.
    func server(after first: Attempt) async -> HTTPServer? {
        var attempt = first
        while true {
            switch attempt {
            case .opened(let server): return server
            case .refused(let notice):
                guard (try? await Task.sleep(for: Self.retryPause, clock: .continuous)) != nil else {
                    return nil
                }
                attempt = await self.attempt(known: notice)
            }
        }
    }

    private func open(_ configuration: SelfhealConfiguration) async -> Attempt {
        if let refusal = configuration.listenerRefusal {
            return Self.refused(refusal)
        }
        guard let settings = configuration.http else {
            return .opened(nil)
        }
        var (place, help) = (configuration.places.tls, "correct the file or its path")
        do {
            let tls = try ListenerTLS.load(configuration)
            (place, help) = (configuration.places.listen, "free the port, or write another address")
            let server = try await self.start(configuration, settings, tls)
            let text = "listening on \(settings.address), port \(server.port)\(tls == nil ? "" : ", with TLS")"
            self.logger.log(.info, event: "listening", text, fields: [JSONMember("port", .int(Int64(server.port)))])
            return .opened(server)
        } catch {
            let reason = (error as? EngineError)?.message ?? "\(error)"
            return Self.refused("\(place.map { "\($0.fileAndLine): " } ?? "")\(reason); \(help)")
        }
    }

    private static func refused(_ reason: String) -> Attempt {
        .refused(
            notice: "The HTTP listener is off, so the daemon receives no alerts and serves no API, console or metrics: "
                + "\(reason). Monitoring goes on, and the listener opens when this is corrected."
        )
    }
}
