// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Logging
import RunPlan
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine

/// Lets an outside service notice that the daemon has died or hangs.
extension Daemon {
    /// Requests `watch.heartbeat_url` at its interval, and only while the daemon is healthy.
    func pingHeartbeatURL() async {
        let clock = self.dependencies.healthClock
        var transfer: CurlTransfer?
        var last: Instant?
        var knownFailure: String?
        while await clock.sleep(for: Milliseconds(500)) {
            let configuration = self.engine.configuration
            guard let url = configuration.heartbeatURL, self.healthProblem == nil,
                last.map({ clock.now >= $0 + configuration.heartbeatURLInterval }) ?? true
            else {
                continue
            }
            last = clock.now
            let client = transfer ?? CurlTransfer()
            transfer = client
            let tls = configuration.inventory.endpoint(for: url.reveal())?.tls ?? TLSOptions()
            let failure = await Self.ping(url, tls: tls, over: client)
            if failure != knownFailure, !Task.isCancelled {
                let text = failure.map { "the request of 'watch.heartbeat_url' failed: \($0)" }
                self.log(text == nil ? .info : .error, "heartbeat", text ?? "'watch.heartbeat_url' answers again")
            }
            knownFailure = failure
        }
        await transfer?.shutdown()
    }

    /// Returns the failure, without any part of the URL.
    private static func ping(_ url: Secret<String>, tls: TLSOptions, over transfer: CurlTransfer) async -> String? {
        var request = HTTPRequest(url: url.reveal(), responseLimit: 4_096, tls: tls, proxy: .environment)
        request.truncatesResponse = true
        do {
            let status = try await transfer.perform(request).status
            return (200..<300).contains(status) ? nil : "status \(status)"
        } catch {
            return switch error.code {
            case .refused: "the connection was refused"
            case .timedOut: "it timed out"
            case .nameNotFound: "the host name was not found"
            case .tlsFailed: "the TLS handshake failed"
            case .badURL: "the URL is invalid"
            default: "the connection failed"
            }
        }
    }
}
