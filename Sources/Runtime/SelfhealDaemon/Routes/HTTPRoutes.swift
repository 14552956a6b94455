// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Console
import ControlAPI
import ControlService
import HTTPService
import Logging
import Monitoring
import Notifications
import Peers
import RunPlan
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import Synchronization
import SystemIO
import WebAPI

/// The daemon's HTTP routes.
///
/// A sender is authenticated before its message is parsed, and a 200 response means that the message is durable.
struct HTTPRoutes: Sendable {
    let daemon: Daemon

    var control: ControlService { self.daemon.control }
    var engine: Engine { self.daemon.engine }
    var monitors: [ClusterMonitor] { self.daemon.monitors }
    var metrics: DaemonMetrics { self.daemon.metrics }

    func log(_ event: String, _ message: String, _ fields: [JSONMember]) {
        self.daemon.log(.error, event, message, fields)
    }

    /// Raises a problem with incoming alerts, which lasts until it has not recurred for a while.
    func report(_ problem: String, _ message: String, on topic: String) {
        self.daemon.problemReports.add(.raise(problem, .warning, message), throttledBy: topic, at: self.daemon.now)
    }

    /// The allowed clock skew in seconds.
    ///
    /// An older message is treated as a replay.
    static let replayWindow = Int64(300)

    var runbooks: [WatchedRunbook] {
        self.monitors.flatMap(\.current.watched)
    }

    /// The HTTP settings.
    ///
    /// If a reload removes them, all senders are refused until a restart closes the port.
    var settings: HTTPSettings? {
        self.engine.configuration.http
    }

    /// The paths that take Alertmanager's format; Prometheus and vmalert append `/api/v2/alerts` to their URL.
    static let alertPaths: [String] = ["/alertmanager", "/api/v2/alerts", "/alertmanager/api/v2/alerts"]

    var table: [HTTPRoute] {
        [
            HTTPRoute(["GET", "HEAD"], "/metrics") { await self.scrape($0) },
            HTTPRoute(["GET", "HEAD"], "/health") { _ in self.health() },
            HTTPRoute(["GET", "HEAD"], "/ready") { _ in self.readiness() },
            HTTPRoute(["POST"], "/webhooks/{name}") { await self.webhook($0.parameters["name"] ?? "", $0) },
            self.slackRoute,
        ] + Self.alertPaths.map { HTTPRoute(["POST"], $0) { await self.alertmanager($0) } }
            + WebAPI(self.control).routes
            + Console(self.control) { self.settings?.publicURL }.routes
    }

    func notFound(_ request: HTTPRequest) -> HTTPAnswer {
        guard !WebAPI.owns(request) else {
            self.control.countRefusal(of: "other request", status: 404, from: request.client.address)
            return WebAPI.problem(from: HTTPAnswer(404, "not found; \(WebAPI.prefix)/openapi.json lists the routes"))
        }
        let routes =
            "/ (the console), /api/v1, /metrics, /health, /ready, /alertmanager, /api/v2/alerts and /webhooks/NAME"
        return self.refused(request, HTTPAnswer(404, "not found; available paths: \(routes)\n"))
    }

    // MARK: Health and metrics

    private func scrape(_ request: HTTPRequest) async -> HTTPAnswer {
        if let refusal = self.settings?.refusal(ofScraper: request) {
            return self.refused(request, refusal)
        }
        return await self.metricsPage()
    }

    /// Renders the metrics off the event loop, because ten thousand nodes produce megabytes and alerts must not wait
    /// for that.
    func metricsPage() async -> HTTPAnswer {
        await withTaskExecutorPreference(globalConcurrentExecutor) { await self.page() }
    }

    @concurrent private func page() async -> HTTPAnswer {
        let readings = self.monitors.map(\.health.now)
        let clusters = zip(self.monitors, readings).filter { $0.0.scope != .spanning }
        // A daemon whose write hangs has made no progress since that write began.
        let progress = readings.map(\.handled) + [self.daemon.health.now.stalledSince].compactMap { $0 }
        let text = self.metrics.text(
            DaemonMetrics.Moment(
                waitingAlerts: readings.reduce(0) { $0 + $1.waitingAlerts + $1.arriving },
                isFrozen: readings.allSatisfy(\.isFrozen),
                heartbeat: Double(progress.min()?.milliseconds ?? 0) / 1_000,
                lastRound: clusters.compactMap(\.1.lastRound).min().map { Double($0.milliseconds) / 1_000 },
                clusters: clusters.compactMap { monitor, reading in monitor.label.map { ($0, reading.isFrozen) } },
                channels: (try? await self.engine.channelHealth()) ?? [],
                nodeHealth: self.daemon.nodeHealth
            )
        )
        var runs = MetricsPage(clusters: [:])
        runs.openRuns((try? await self.engine.openRunCounts()) ?? [:])
        runs.openProblems(readings.flatMap(\.problems))
        var instances = MetricsPage(clusters: [:])
        instances.leader(true)
        self.daemon.writeDebugMetrics(to: &instances)
        if let followers = self.daemon.followers {
            instances.sharedProbes(followers.probes.counts)
        }
        return HTTPAnswer(200, text + runs.text + instances.text, contentType: MetricsPage.contentType)
    }

    private func health() -> HTTPAnswer {
        self.daemon.healthProblem.map { HTTPAnswer(503, $0 + "\n") } ?? HTTPAnswer(200, "the daemon is healthy\n")
    }

    private func readiness() -> HTTPAnswer {
        if let healthProblem = self.daemon.healthProblem {
            return HTTPAnswer(503, healthProblem + "\n")
        }
        // Only clients that were already connected can receive this.
        if let listenerProblem = self.daemon.health.now.listenerProblem {
            return HTTPAnswer(503, listenerProblem + "\n")
        }
        return self.monitors.allSatisfy(\.health.now.hasProbedAllNodes)
            ? HTTPAnswer(200, "all nodes have been probed\n")
            : HTTPAnswer(503, "some nodes have not been probed yet\n")
    }

    // MARK: Alerts and webhooks

    /// The refusal of a sender that may not post in Alertmanager's format, or `nil` if it may.
    func refusal(ofAlertSender request: HTTPRequest) -> HTTPAnswer? {
        guard let settings = self.settings else {
            return HTTPAnswer(404, "alerts are no longer accepted\n")
        }
        guard let key = settings.alertmanager else {
            return HTTPAnswer(403, "alerts are not accepted, because 'http: { alertmanager: … }' is not configured\n")
        }
        return self.refusal(of: request, key)
    }

    private func alertmanager(_ request: HTTPRequest) async -> HTTPAnswer {
        if let refusal = self.refusal(ofAlertSender: request) {
            return self.refused(request, refusal)
        }
        guard request.body.count > Self.inlineBytes else {
            return await self.takeMessage(request)
        }
        return await withTaskExecutorPreference(globalConcurrentExecutor) { await self.takeLargeMessage(request) }
    }

    /// Larger messages are parsed off the event loop.
    static let inlineBytes = 64 << 10

    @concurrent private func takeLargeMessage(_ request: HTTPRequest) async -> HTTPAnswer {
        await self.takeMessage(request)
    }

    static let signatureHeader = "x-selfheal-signature"

    /// Returns the response for a sender that fails authentication, or `nil`.
    func refusal(of request: HTTPRequest, _ key: HTTPSettings.Key) -> HTTPAnswer? {
        switch key {
        case .open: return nil
        case .refused: return HTTPAnswer(403, "senders without a token are refused; see 'http.allow_anonymous'\n")
        case .token(let secret): return SenderToken.isGiven(secret, in: request) ? nil : SenderToken.challenge
        case .forge(let forge, let secret): return forge.refusal(of: request, secret)
        case .signature(let secret):
            guard let text = request.header("x-selfheal-timestamp"), let seconds = Int64(text),
                let given = request.header(Self.signatureHeader)
            else {
                return HTTPAnswer(401, "sign the message: X-Selfheal-Timestamp and X-Selfheal-Signature\n")
            }
            let expected = MessageSignature.header(key: secret, unixSeconds: seconds, body: request.body)
            guard MessageSignature.areEqual(expected, given) else {
                return HTTPAnswer(401, "the signature does not match the message\n")
            }
            let now = (self.engine.clock.now + self.engine.clock.offset).milliseconds / 1_000
            guard (now - Self.replayWindow...now + Self.replayWindow).contains(seconds) else {
                return HTTPAnswer(
                    401,
                    "the message's timestamp is off by more than \(Self.replayWindow) seconds; check both clocks\n"
                )
            }
            return nil
        }
    }
}
