// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlService
import HTTPService
import Monitoring
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import WebAPI

/// Makes lost alerts visible in the log, the metrics and `watch.channels`.
extension HTTPRoutes {
    /// The most characters of a client's path that are logged.
    private static let pathShown = 100

    /// Only an authenticated sender may make the server buffer a large body.
    var hooks: HTTPHooks {
        var hooks = HTTPHooks()
        hooks.largeBody = { head in
            guard head.isForAlertmanager else {
                return nil
            }
            return self.refusal(ofAlertSender: head).map { .refuse($0) } ?? .allow(bytes: AlertReader.messageBytes)
        }
        hooks.refused = { _ = self.refused($0, $1) }
        return hooks
    }

    /// Passes a request to its route, unless `security.network` refuses it.
    func answer(_ request: HTTPRequest, behind network: NetworkGuard, by next: HTTPServer.Handler) async -> HTTPAnswer {
        var request = request
        let settings = self.engine.configuration.network
        var answer: HTTPAnswer
        let screened = network.screen(&request, by: settings)
        if let refusal = screened ?? self.settings?.refusal(ofUnencrypted: request) {
            if request.isForAlerts {
                _ = self.refused(request, refusal)
            } else {
                self.control.countRefusal(of: "network rule", status: refusal.status, from: request.client.address)
            }
            answer = WebAPI.owns(request) ? WebAPI.problem(from: refusal) : refusal
        } else {
            answer = await next(request)
        }
        answer.headers += NetworkGuard.headers(for: request, by: settings)
        return answer
    }

    /// Logs and counts a refusal, and returns its answer.
    ///
    /// A GET of another route carries no alert and is left out. `request` is `nil` if its head was unreadable.
    func refused(_ request: HTTPRequest?, _ answer: HTTPAnswer, alerts count: Int = 1) -> HTTPAnswer {
        let isForAlerts = request?.isForAlerts ?? false
        self.control.countRefusal(
            of: isForAlerts ? "alert or webhook" : "other request",
            status: answer.status,
            from: request?.client.address
        )
        let isRead = ["GET", "HEAD"].contains(request?.method ?? "")
        guard isForAlerts || !isRead else {
            return answer
        }
        self.metrics.alerts(.refused, count)
        let what = request.map { "\($0.method) \($0.path.prefix(Self.pathShown))" } ?? "an unreadable request"
        let text = "refused \(what) with status \(answer.status): \(answer.line)".printable
        self.log(
            "alert_refused",
            text,
            [JSONMember("status", .int(Int64(answer.status))), JSONMember("count", .int(Int64(count)))]
        )
        if isForAlerts, !isRead {
            let message =
                "An alert or webhook was refused. The daemon \(text). If one of your senders sent it, that alert "
                + "started no run. The log lists each refusal as 'alert_refused'."
            self.report(DaemonProblem.refusedAlerts, message, on: "\(answer.status)")
        }
        return answer
    }

    /// Reports alerts that the sender left out of a message.
    func truncated(_ count: Int) {
        let text =
            "The sender omitted \(count.counted("alert")) from a message (truncatedAlerts). Set 'max_alerts: "
            + "0' in its receiver, or route fewer alerts to Selfheal."
        self.metrics.alerts(.truncated, count)
        self.log("alerts_truncated", text, [JSONMember("count", .int(Int64(count)))])
        self.report(DaemonProblem.truncatedAlerts, text, on: "")
    }
}

extension HTTPRequest {
    var isForAlerts: Bool {
        self.isForAlertmanager || self.path.hasPrefix("/webhooks/")
    }

    var isForAlertmanager: Bool {
        HTTPRoutes.alertPaths.contains("/" + self.path.split(separator: "/").joined(separator: "/"))
    }
}
