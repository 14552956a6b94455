// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// An HTTP request and its limits.
///
/// Redirects are never followed, because a request that was approved for one destination must not reach another. Every
/// status yields an ``HTTPResponse``. Only a request without a complete response throws.
package struct HTTPRequest: Sendable {
    /// The default maximum size of a response body.
    package static let defaultResponseLimit = 1 << 20

    package var method: String
    /// An `http:` or `https:` URL.
    ///
    /// It may contain credentials or be a secret itself, as chat webhooks are, so errors show only its scheme, host and
    /// port.
    package var url: String
    package var headers: [HTTPHeader]
    package var body: [UInt8]?
    /// The total timeout, from queueing to the last byte of the response.
    package var timeout: Duration
    package var connectTimeout: Duration
    /// The maximum size of the response body in bytes.
    ///
    /// A larger one fails with ``TransferError/Code/tooLarge``.
    package var responseLimit: Int
    /// Whether a body over ``responseLimit`` is cut there instead of being refused.
    package var truncatesResponse = false
    /// A Unix socket to connect to instead of the URL's host and port.
    package var unixSocket: String?
    /// Marks a request that changes something although its method is safe, such as `GET /restart`.
    package var isChange = false
    /// Ends the transfer once the connection is open, without the request.
    var isConnectOnly = false
    /// The TLS settings, in which a PEM text can take the place of a file.
    package var tls: TLSOptions
    package var proxy: HTTPProxy

    package init(
        method: String = "GET",
        url: String,
        headers: [HTTPHeader] = [],
        body: [UInt8]? = nil,
        timeout: Duration = .seconds(10),
        connectTimeout: Duration = .seconds(5),
        responseLimit: Int = Self.defaultResponseLimit,
        unixSocket: String? = nil,
        tls: TLSOptions = TLSOptions(),
        proxy: HTTPProxy = .direct
    ) {
        self.method = method
        self.url = url
        self.headers = headers
        self.body = body
        self.timeout = timeout
        self.connectTimeout = connectTimeout
        self.responseLimit = responseLimit
        self.unixSocket = unixSocket
        self.tls = tls
        self.proxy = proxy
    }

    /// Whether the method is safe as HTTP defines it: it has no lasting effect and may be repeated.
    package var isSafe: Bool {
        switch self.method {
        case "GET", "HEAD", "OPTIONS", "TRACE": true
        default: false
        }
    }
}

package struct HTTPHeader: Hashable, Sendable {
    package var name: String
    package var value: String

    package init(_ name: String, _ value: String) {
        self.name = name
        self.value = value
    }
}

/// A server's response, with any status.
package struct HTTPResponse: Hashable, Sendable {
    package var status: Int
    package var headers: [HTTPHeader]
    package var body: [UInt8]
    /// The time since the request was submitted, including queueing.
    package var duration: Duration

    package init(status: Int, headers: [HTTPHeader] = [], body: [UInt8] = [], duration: Duration = .zero) {
        self.status = status
        self.headers = headers
        self.body = body
        self.duration = duration
    }

    /// The first value of a header; names are compared without regard to case.
    package func header(_ name: String) -> String? {
        let name = name.lowercased()
        return self.headers.first { $0.name.lowercased() == name }?.value
    }
}
