// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import ControlService
import ControlSocket
import HTTPService
package import Logging
import Monitoring
import Peers
import RunPlan
import RunVocabulary
package import SelfhealConfiguration
import SelfhealEngine
import SocketAPI
import Synchronization
import WatchSettings
import WebAPI

/// An instance that is not the leader: it runs the leader's probes, and forwards requests to the leader.
///
/// It answers only `/health`, `/ready` and `/metrics` itself.
package final class Follower: Sendable {
    private struct Forwarding {
        var answered = 0
        var failed = 0
        /// The last logged failure, or `nil` if a request has succeeded since.
        var problem: String?
    }

    /// The time that pending answers get when the follower stops.
    private static let grace = Duration.milliseconds(100)

    private let configuration: @Sendable () -> SelfhealConfiguration
    private let configurationPath: String
    private let view: @Sendable () -> InstanceView
    private let logger: Logger
    private let reportListener: @Sendable (String?) -> Void
    private let gate: PeerGate
    private let service = ProbeService()
    private let answers = SharedAnswers()
    private let network = NetworkGuard()
    private let forwarding = Mutex(Forwarding())

    /// `reportListener` gets the notice of an HTTP listener that cannot be opened, and `nil` once it is open.
    package init(
        configuration: @escaping @Sendable () -> SelfhealConfiguration,
        configurationPath: String,
        view: @escaping @Sendable () -> InstanceView,
        logger: Logger,
        reportListener: @escaping @Sendable (String?) -> Void = { _ in }
    ) {
        self.reportListener = reportListener
        self.configuration = configuration
        self.configurationPath = configurationPath
        self.view = view
        self.logger = logger
        self.gate = PeerGate(view: view)
    }

    /// Serves until the task is cancelled, and frees the port and the control socket before it returns.
    ///
    /// The caller must hold the lock of `store.directory`, because any control socket in it is replaced.
    ///
    /// - Throws: ``EngineError`` if the control socket cannot be opened, or if the HTTP listener closes.
    package func run() async throws {
        let configuration = self.configuration()
        let forwarder = Forwarder(configuration: self.configuration, view: self.view) { self.forwarded(problem: $0) }
        var (probes, socket, server): (FollowerProbes?, ControlServer?, HTTPServer?)
        var failure: EngineError?
        do {
            let own = try FollowerProbes(configuration)
            probes = own
            socket = try self.openSocket(in: configuration.storeDirectory, forwarder)
            if let group = configuration.storeGroup {
                try OperatorGroup.admit(group, to: configuration.storeDirectory, socket: ControlService.socketName)
            }
            let opening = ListenerOpening(
                configuration: self.configuration,
                logger: self.logger,
                report: self.reportListener
            ) {
                try await self.listen($0, on: $1, with: $2, forwarder, own)
            }
            server = await opening.server(after: opening.attempt())
            await server?.untilClosed()
            while server == nil, (try? await Task.sleep(for: .seconds(3_600), clock: .continuous)) != nil {}
            failure = Task.isCancelled ? nil : EngineError("the HTTP server stopped listening")
        } catch {
            failure = error as? EngineError ?? EngineError("the follower cannot start: \(error)")
        }
        await server?.stop(grace: Self.grace)
        await socket?.stop(grace: Self.grace)
        await probes?.shutDown()
        if let failure {
            throw failure
        }
    }

    private func openSocket(in directory: String, _ forwarder: Forwarder) throws(ControlError) -> ControlServer {
        try ControlServer.start(path: "\(directory)/\(ControlService.socketName)", limits: .engine) { request, peer in
            let local = self.configuration().principal(unixUser: peer.userName, uid: peer.uid)
            let user = PeerClaim.User(
                name: peer.userName,
                isEngineUser: local.isEngineUser,
                isPrivileged: local.isPrivileged
            )
            let reply = await forwarder.forward(request.body, of: user)
            return (try? self.withOwnPath(reply, to: request.body)) ?? reply
        }
    }

    /// Replaces the path in the leader's ``DaemonSetup``, because the caller compares it with a file on this machine.
    private func withOwnPath(_ reply: ControlReply, to request: [UInt8]) throws -> ControlReply {
        guard case .single(let bytes) = reply, try request == JSONEncoding.encode(ReadMessage(.setup)).bytes else {
            return reply
        }
        var answer: OperatorAnswer = try JSONDecoding.decode(from: JSON(parsing: bytes))
        var setup: DaemonSetup = try JSONDecoding.decode(from: JSON(parsing: answer.document?.text ?? ""))
        setup.path = self.configurationPath
        answer.document = Document(try JSONEncoding.encode(setup).text)
        return .single(try JSONEncoding.encode(answer).bytes)
    }

    private func forwarded(problem: String?) {
        let isNew = self.forwarding.withLock { state -> Bool in
            state.answered += problem == nil ? 1 : 0
            state.failed += problem == nil ? 0 : 1
            defer { state.problem = problem }
            return problem != state.problem
        }
        if isNew, let problem {
            self.logger.log(.warning, event: "forwarding_failed", problem, fields: [])
        }
    }

    // MARK: HTTP

    private func listen(
        _ configuration: SelfhealConfiguration,
        on settings: HTTPSettings,
        with firstTLS: ServerTLS?,
        _ forwarder: Forwarder,
        _ probes: FollowerProbes
    ) async throws -> HTTPServer {
        var tls: (@Sendable () -> ServerTLS)?
        if let first = firstTLS {
            let cache = TLSFileCache<ServerTLS>()
            _ = try cache.value(for: configuration) { first }
            tls = {
                let current = self.configuration()
                return (try? cache.value(for: current) { try ListenerTLS.load(current) ?? first }) ?? first
            }
        }
        var (limits, hooks) = (HTTPLimits(), HTTPHooks())
        // Each batch of probes keeps a connection until its last result.
        limits.connections += ControlService.eventStreamLimit + configuration.watch.width
        hooks.largeBody = { self.largeBody($0) }
        hooks.format = Self.formatted
        hooks.refused = { request, answer in
            if let request, request.isForAlerts {
                let text = "refused an alert or webhook with status \(answer.status): \(answer.line)".printable
                let fields = [JSONMember("status", .int(Int64(answer.status))), JSONMember("count", .int(1))]
                self.logger.log(.error, event: "alert_refused", text, fields: fields)
            }
        }
        hooks.middleware = { request, next in
            if let refusal = self.configuration().http?.refusal(ofUnencrypted: request) {
                return Self.formatted(request, refusal)
            }
            return request.claimsToBeFromPeer ? await self.answerPeer(request, probes) : await next(request)
        }
        let routes = [
            self.route("/health") { _ in HTTPAnswer(200, "the daemon is healthy, and is a follower\n") },
            self.route("/ready") { _ in Self.readiness(forwarder) },
            self.route("/metrics") { self.configuration().http?.refusal(ofScraper: $0) ?? self.metrics() },
        ]
        return try await HTTPServer.start(
            address: settings.address,
            port: settings.port,
            limits: limits,
            hooks: hooks,
            tls: tls,
            routes: routes
        ) { request in
            // The leader applies the network rules, so that there is one rate limit and one audit log.
            do throws(ControlFailure) {
                return try await forwarder.forward(request)
            } catch {
                return Self.formatted(request, Forwarder.unavailable(error.text))
            }
        }
    }

    @Sendable private static func formatted(_ request: HTTPRequest, _ refusal: HTTPAnswer) -> HTTPAnswer {
        WebAPI.owns(request) ? WebAPI.problem(from: refusal) : refusal
    }

    /// Lets only an authenticated sender of alerts make the server buffer a large body.
    private func largeBody(_ head: HTTPRequest) -> HTTPHooks.LargeBody? {
        guard head.isForAlertmanager, let key = self.configuration().http?.alertmanager else {
            return nil
        }
        return switch key {
        case .open: .allow(bytes: AlertReader.messageBytes)
        case .token(let secret) where SenderToken.isGiven(secret, in: head):
            .allow(bytes: AlertReader.messageBytes)
        case .token: .refuse(SenderToken.challenge)
        case .signature, .forge, .refused: nil
        }
    }

    /// Runs probes; a request that another instance has forwarded is never forwarded again.
    private func answerPeer(_ request: HTTPRequest, _ probes: FollowerProbes) async -> HTTPAnswer {
        await self.gate.answer(request, refused: nil) { admitted in
            let (configuration, view) = (self.configuration(), self.view())
            guard admitted.claim.caller == nil, admitted.claim.user == nil else {
                let text = "the instance '\(view.own)' is not the leader; the request was not carried out, so try again"
                return Self.formatted(request, Forwarder.unavailable(text))
            }
            let runner = probes.runner(for: configuration)
            let prober = SharingProber(base: runner, answers: self.answers, settings: configuration.watch)
            return await withTaskExecutorPreference(globalConcurrentExecutor) {
                await self.service.answer(request, admitted, with: prober, configuration, view)
            }
        }
    }

    /// Returns a route that the follower answers itself, behind `security.network`.
    private func route(_ path: String, _ body: @escaping @Sendable (HTTPRequest) -> HTTPAnswer) -> HTTPRoute {
        HTTPRoute(["GET", "HEAD"], path) { request in
            var request = request
            let settings = self.configuration().network
            let refusal = self.network.screen(&request, by: settings)
            var answer = refusal ?? body(request)
            answer.headers += NetworkGuard.headers(for: request, by: settings)
            return answer
        }
    }

    private static func readiness(_ forwarder: Forwarder) -> HTTPAnswer {
        do {
            return HTTPAnswer(200, "requests are forwarded to the leader '\(try forwarder.leader().id)'\n")
        } catch {
            return Forwarder.unavailable(error.text)
        }
    }

    private func metrics() -> HTTPAnswer {
        let forwarding = self.forwarding.withLock { $0 }
        var page = MetricsPage(clusters: [:])
        page.leader(false)
        page.externalSources()
        page.one(
            "selfheal_follower_probes_total",
            "counter",
            "Health checks run for the leader.",
            Double(self.service.count)
        )
        page.begin("selfheal_forwarded_requests_total", "counter", "Requests for the leader, by result.")
        page.sample("selfheal_forwarded_requests_total", [("result", "answered")], Double(forwarding.answered))
        page.sample("selfheal_forwarded_requests_total", [("result", "failed")], Double(forwarding.failed))
        return HTTPAnswer(200, page.text, contentType: MetricsPage.contentType)
    }
}
