// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import HTTPRequests
import RunPlan
import RunVocabulary
import SecretSources

/// HTTP probes through libcurl, for TLS, credentials and proxies.
extension LiveProbeRunner {
    /// The statuses with which a proxy reports its own failure to forward a plain HTTP request.
    private static let proxyStatuses: Set<Int> = [407, 502, 503, 504]

    /// Sends an HTTPS probe.
    ///
    /// The certificate must be trusted, because an unverified server's answer proves nothing.
    func askHTTPS(_ url: String, in inventory: Inventory, _ timeout: Milliseconds) async -> [String: Fact] {
        var request = HTTPRequest(url: url, responseLimit: self.outputLimit + 1)
        request.truncatesResponse = true
        return await self.send(request, in: inventory, timeout) { response in
            var facts = self.facts(ofBody: response.body, isTruncated: false)
            facts["status"] = .int(Int64(response.status))
            facts["problem"] = .string("")
            facts["headers"] = ResponseHeaders.lines(response.headers.map { ($0.name, $0.value) }).map { .strings($0) }
            return facts
        }
    }

    /// Sends a request with the settings of its endpoint; `read` makes facts of the server's response.
    func send(
        _ request: HTTPRequest,
        in inventory: Inventory,
        _ timeout: Milliseconds,
        read: (HTTPResponse) -> [String: Fact]
    ) async -> [String: Fact] {
        guard let transfer = self.transfer else {
            return ["problem": .string("this engine cannot send requests to '\(request.origin)'")]
        }
        var request = request
        let used: [Secret<String>]
        do {
            used = try await request.apply(settingsOf: inventory, secrets: self.secrets)
        } catch {
            return ["problem": .string(error.message)]
        }
        request.timeout = timeout.duration
        request.connectTimeout = timeout.duration
        request.trustedAuthorities = request.trustedAuthorities ?? self.trustedAuthorities
        let deadline = ContinuousClock.now + timeout.duration
        let url = WebURL(request.url)
        var facts: [String: Fact]
        do throws(TransferError) {
            let response = try await transfer.perform(request)
            if request.proxy != .direct, url?.isEncrypted != true, Self.proxyStatuses.contains(response.status) {
                return ["problem": .string("status \(response.status) for \(request.origin) may come from the proxy")]
            }
            facts = read(response)
            facts["answered"] = .bool(true)
            facts["latency"] = .span(Milliseconds(response.duration))
        } catch {
            var error = error
            if request.proxy == .direct, let url {
                error = await self.prober.confirming(error, at: url.host, port: url.port, by: deadline)
            }
            facts =
                switch error.code {
                case .refused: ["answered": .bool(false), "problem": .string("connection refused")]
                case .malformedReply: ["answered": .bool(true), "problem": .string("not HTTP: \(error.message)")]
                case .tooLarge: ["answered": .bool(true), "problem": .string(error.message)]
                default: ["problem": .string(error.message)]
                }
        }
        return Self.masking(used, in: facts)
    }
}
