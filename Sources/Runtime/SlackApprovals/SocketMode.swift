// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Notifications
import RunPlan
import RunVocabulary
import SystemIO
import WebSocketClient

/// Receives one app's clicks over an outgoing WebSocket, so that the daemon needs no public address.
struct SocketMode: Sendable {
    private static let firstPause = Duration.seconds(1)
    private static let maxPause = Duration.seconds(60)
    /// A connection that lasted this long is replaced at once, and resets the backoff.
    private static let steadyAfter = Duration.seconds(30)

    let app: ChannelConfiguration.SlackApp
    let inbox: SlackInbox
    let transfer: CurlTransfer
    let log: SlackApprovals.Log

    /// Reconnects with backoff until the task is cancelled.
    func run() async {
        var pause = Self.firstPause
        while !Task.isCancelled {
            let started = ContinuousClock.now
            var (problem, retryAfter) = (String?.none, Duration.zero)
            do {
                try await self.connect()
            } catch let failure as SlackAPI.Failure {
                (problem, retryAfter) = (failure.message, min(failure.retryAfter ?? .zero, Self.maxPause))
            } catch {
                problem = (error as? WebSocketError)?.message ?? "\(error)"
            }
            guard !Task.isCancelled else { return }
            let wasSteady = ContinuousClock.now - started >= Self.steadyAfter
            let wait = wasSteady ? retryAfter : max(pause, retryAfter)
            pause = wasSteady ? Self.firstPause : min(pause * 2, Self.maxPause)
            if let problem {
                self.log(
                    "Socket Mode is disconnected, so buttons in Slack do not work: \(problem); retrying in \(wait)",
                    true
                )
            }
            try? await Task.sleep(for: wait)
        }
    }

    /// Serves one connection, and returns when Slack asks for a new one.
    private func connect() async throws {
        let api = try SlackAPI(self.app, transfer: self.transfer) { SystemWallClock().now.milliseconds }
        let url = try await api.socketURL().reveal()
        // Clicks on this connection are not signed, so it must be as secure as the API.
        guard url.hasPrefix("wss://") || self.app.endpoint.url.reveal().hasPrefix("http://") else {
            throw WebSocketError("Slack did not return a wss:// address")
        }
        var options = WebSocket.Options()
        options.trustedAuthorities = self.app.endpoint.tls.authorities
        options.proxy = self.app.endpoint.proxy?.reveal()
        let socket = try await WebSocket(to: url, options: options)
        defer { socket.close() }
        for try await bytes in socket.messages {
            guard let message = try? JSON(parsing: bytes) else { continue }
            switch message["type"]?.stringValue {
            case "hello": self.greet(connections: message["num_connections"]?.intValue ?? 1)
            case "disconnect" where message["reason"] == "link_disabled":
                throw WebSocketError("Socket Mode is turned off in the app's settings")
            case "disconnect": return
            default:
                let isAccepted =
                    message["type"] != "interactive" || self.inbox.accept(message["payload"] ?? .null, from: self.app)
                if isAccepted, let id = message["envelope_id"] {
                    try await socket.send(JSON.object([JSONMember("envelope_id", id)]).text)
                }
            }
        }
    }

    private func greet(connections: Int64) {
        guard connections > 1 else { return self.log("Socket Mode is connected", false) }
        self.log(
            "Socket Mode is connected, but the app has \(connections) connections and Slack sends each click to only "
                + "one; give each daemon its own app",
            true
        )
    }
}
