// Selfheal
// SPDX-License-Identifier: Apache-2.0

import HTTPService
import SelfhealConfiguration
import Synchronization

/// Applies `security.network` to each request before it reaches its route.
final class NetworkGuard: Sendable {
    /// The number of clients that have their own rate limit at one time; further ones share one.
    private static let clientLimit = 10_000
    /// A refused health check would make a supervisor restart a healthy daemon.
    private static let unlimitedPaths = ["/health", "/ready"]
    private static let hsts = HTTPHeader("Strict-Transport-Security", "max-age=31536000")

    private let limiter = Mutex(RateLimiter<UInt128>(capacity: NetworkGuard.clientLimit))

    /// Replaces a trusted proxy with the client behind it, and returns the refusal of a client that may not send this request.
    func screen(_ request: inout HTTPRequest, by settings: NetworkSettings) -> HTTPAnswer? {
        guard let peer = IPAddress(request.client.address.prefix { $0 != "%" }) else {
            return HTTPAnswer(400, "the address of the connection is unknown\n")
        }
        let hops = settings.isTrustedProxy(peer) ? request.entries(of: "x-forwarded-for") : []
        guard let client = settings.client(from: peer, forwardedFor: hops) else {
            return HTTPAnswer(400, "the proxy sent an invalid address in X-Forwarded-For\n")
        }
        request.client.address = client.description
        if settings.isTrustedProxy(peer), let scheme = request.entries(of: "x-forwarded-proto").last {
            request.client.isEncrypted = scheme.lowercased() == "https"
        }
        guard settings.admits(client) else {
            return HTTPAnswer(403, "the address \(client) is not allowed by 'security.network.access_control'\n")
        }
        guard let limit = settings.rateLimit, !Self.unlimitedPaths.contains(request.path) else {
            return nil
        }
        let delay = self.limiter.withLock {
            $0.delay(for: client.clientKey, perMinute: limit.requestsPerMinute, burst: limit.burst, at: .now)
        }
        return delay.map { delay in
            let seconds = Int((delay / .seconds(1)).rounded(.up))
            return HTTPAnswer(
                429,
                "the address \(client) exceeded the rate limit of \(limit.requestsPerMinute) requests per minute; retry in \(seconds)s\n",
                headers: [HTTPHeader("Retry-After", "\(seconds)")]
            )
        }
    }

    /// Returns the headers that every answer to this request gets.
    ///
    /// HSTS applies to all ports of a host name, so on `localhost` it would break the user's other servers.
    static func headers(for request: HTTPRequest, by settings: NetworkSettings) -> [HTTPHeader] {
        guard settings.sendsHSTS, request.client.isEncrypted else {
            return []
        }
        return request.header("host")?.prefix(while: { $0 != ":" }).lowercased() == "localhost" ? [] : [self.hsts]
    }
}

extension HTTPRequest {
    /// Returns the comma-separated entries of all headers with this name.
    fileprivate func entries(of name: String) -> [Substring] {
        self.headers.filter { $0.name == name }.flatMap { $0.value.split { ", \t".contains($0) } }
    }
}
