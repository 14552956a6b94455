// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A plain HTTP GET over a prober's sockets, without TLS, redirects or keep-alive.
///
/// It is sent as HTTP/1.1 with `Connection: close`, so the end of the connection marks the end of the response.
package struct HTTPProbe: Hashable, Sendable {
    /// How a GET ended.
    package enum Answer: Hashable, Sendable {
        /// The server responded, with any status.
        case answered(HTTPResponse)
        /// The response was not HTTP, or was incomplete.
        case malformed(String)
        /// No answer; see ``SocketReply/Outcome`` for what that does and does not say about the target.
        case failed(SocketReply.Outcome)
    }

    package var address: String
    package var port: UInt16
    /// Path and query, starting with a slash, already percent-encoded.
    package var path: String
    /// The name to put into the `Host` header when it is not the address.
    package var host: String?
    /// The maximum size of the response in bytes, including headers; a longer body is truncated.
    package var readLimit: Int
    package var timeout: Duration

    package init(
        address: String,
        port: UInt16,
        path: String = "/",
        host: String? = nil,
        readLimit: Int = SocketExchange.defaultReadLimit,
        timeout: Duration
    ) {
        self.address = address
        self.port = port
        self.path = path
        self.host = host
        self.readLimit = readLimit
        self.timeout = timeout
    }

    package func get(using prober: SocketProber) async -> Answer {
        // The zone of an IPv6 address has a meaning only on this machine.
        let host = self.host ?? SocketProber.peer(String(self.address.prefix { $0 != "%" }), self.port)
        guard self.path.hasPrefix("/"), Self.isPrintable(self.path), Self.isPrintable(host) else {
            return .failed(.notTried("the path must start with '/', and the path and host must not contain spaces"))
        }
        let reply = await prober.exchange(
            SocketExchange(
                address: self.address,
                port: self.port,
                send: Array(
                    """
                    GET \(self.path) HTTP/1.1\r
                    Host: \(host)\r
                    User-Agent: selfheal\r
                    Accept: */*\r
                    Connection: close\r
                    \r\n
                    """.utf8
                ),
                readLimit: self.readLimit,
                timeout: self.timeout
            )
        )
        return Self.answer(from: reply)
    }

    /// Reads the reply of a socket as an HTTP answer.
    package static func answer(from reply: SocketReply) -> Answer {
        switch reply.outcome {
        case .completed:
            do throws(HTTPResponse.Malformed) {
                return .answered(try HTTPResponse(parsing: reply.bytes))
            } catch {
                return .malformed(
                    reply.bytes.isEmpty ? "the server closed the connection without a response" : error.rawValue
                )
            }
        case .timedOut(.reply), .reset:
            // A server may ignore `Connection: close`, or close without reading everything. The response is still
            // complete if it has its announced length. Without a length, completeness is unknown.
            if let response = try? HTTPResponse(parsing: reply.bytes), response.isDelimited {
                return .answered(response)
            }
            return .failed(reply.outcome)
        case .tooLong:
            do throws(HTTPResponse.Malformed) {
                return .answered(try HTTPResponse(parsing: reply.bytes, isTruncated: true))
            } catch {
                return .malformed(error.rawValue)
            }
        case let outcome:
            return .failed(outcome)
        }
    }

    /// Blanks and control characters would let a path smuggle in a second request line.
    private static func isPrintable(_ text: String) -> Bool {
        text.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F }
    }
}
