// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import HTTPRequests
import RunPlan
import RunVocabulary
import SecretSources

/// HTTP probes.
///
/// A plain GET runs on the probe loop, and all others use libcurl. `HTTPClientParityTests` holds both to the same results.
extension LiveProbeRunner {
    /// The statuses with which a proxy reports its own failure to forward a plain HTTP request.
    private static let proxyStatuses: Set<Int> = [407, 502, 503, 504]

    func askHTTP(
        url: String?,
        port: String?,
        path: String,
        of node: Node?,
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) async -> [String: Fact] {
        func get(_ url: String) async -> [String: Fact] {
            guard self.followsRedirects, let node else {
                return await self.get(url, in: inventory, timeout)
            }
            return await self.getFollowingRedirects(url, of: node, in: inventory, timeout)
        }
        if let url {
            return await get(url)
        }
        guard let node, let port, let number = node.port(named: port).flatMap({ UInt16(exactly: $0) }) else {
            return .failed(.unconfigured, "the node has no port '\(port ?? "")'")
        }
        guard path.hasPrefix("/") else {
            return .failed(.unconfigured, "the path must start with '/'")
        }
        return await get(inventory.url(of: node, port: number, path: path))
    }

    func get(_ url: String, in inventory: Inventory, _ timeout: Milliseconds) async -> [String: Fact] {
        guard url.hasPrefix("https://") || url.hasPrefix("http://") else {
            // Do not quote the URL, because it may contain a password.
            return .failed(.unconfigured, "the URL must begin with 'http://' or 'https://'")
        }
        // Only libcurl resolves dot segments and encodes characters outside ASCII.
        guard let parts = WebURL(url), !parts.isEncrypted, !parts.hasUserInfo, inventory.endpoint(for: url) == nil,
            !parts.target.utf8.contains("/.".utf8), parts.target.utf8.allSatisfy({ $0 < 0x80 })
        else {
            return await self.getWithLibcurl(url, in: inventory, timeout)
        }
        return await self.getOnProbeLoop(parts, timeout)
    }

    /// Sends a probe through libcurl.
    ///
    /// A certificate must be trusted, because an unverified server's answer proves nothing.
    private func getWithLibcurl(_ url: String, in inventory: Inventory, _ timeout: Milliseconds) async -> [String: Fact]
    {
        var request = HTTPRequest(url: url, responseLimit: self.outputLimit + 1)
        request.truncatesResponse = true
        return await self.send(request, in: inventory, timeout, anyReplyCounts: true) { response in
            var facts = self.facts(ofBody: response.body, isTruncated: false)
            facts["status"] = .int(Int64(response.status))
            facts["problem"] = .string("")
            facts["headers"] = ResponseHeaders.lines(response.headers.map { ($0.name, $0.value) }).map { .strings($0) }
            return facts
        }
    }

    /// Sends a request with the settings of its endpoint; `read` makes facts of the server's response.
    ///
    /// With `anyReplyCounts`, a server that ends its response early has answered.
    func send(
        _ request: HTTPRequest,
        in inventory: Inventory,
        _ timeout: Milliseconds,
        anyReplyCounts: Bool = false,
        read: (HTTPResponse) -> [String: Fact]
    ) async -> [String: Fact] {
        guard let transfer = self.transfer else {
            return .failed(.unconfigured, "this engine cannot send requests to '\(request.origin)'")
        }
        var request = request
        let used: [Secret<String>]
        do {
            used = try await request.apply(settingsOf: inventory, secrets: self.secrets)
        } catch {
            return .failed(.unconfigured, error.message)
        }
        request.timeout = timeout.duration
        request.connectTimeout = timeout.duration
        request.tls.authorities = request.tls.authorities ?? self.trustedAuthorities
        let deadline = ContinuousClock.now + timeout.duration
        let url = WebURL(request.url)
        var facts: [String: Fact]
        do throws(TransferError) {
            let response = try await transfer.performWithLogin(request)
            if request.proxy != .direct, url?.isEncrypted != true, Self.proxyStatuses.contains(response.status) {
                return .failed(.silent, "status \(response.status) for \(request.origin) may come from the proxy")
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
                case .malformedReply:
                    ["answered": .bool(true), "problem": .string("\(ProblemPhrase.notHTTP): \(error.message)")]
                case .tooLarge: ["answered": .bool(true), "problem": .string(error.message)]
                case .connectionLost where anyReplyCounts && error.isResponseBroken && request.proxy == .direct:
                    ["answered": .bool(true), "problem": .string("\(ProblemPhrase.notHTTP): \(error.message)")]
                default: .failed(ProbeFailureKind(error), error.message)
                }
        }
        return Self.masking(used, in: facts)
    }
}
