// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The sender of a request.
package struct HTTPClient: Hashable, Sendable {
    /// The IP address, or an empty text if it is unknown.
    package var address = ""
    package var isEncrypted = false
    /// The subject alternative names of the verified client certificate.
    package var certificateNames: [String] = []
}

package struct HTTPRequest: Hashable, Sendable {
    package var method: String
    /// The path without the query.
    package var path: String
    /// The path and the query, as the client sent them.
    package var target: String
    /// The headers in their original order, with lowercase names.
    package var headers: [HTTPHeader]
    package var body: [UInt8]
    /// The values of the `{name}` parts of the route's path.
    package var parameters: [String: String] = [:]
    /// The decoded query, with the last value of each name.
    package var query: [String: String] = [:]
    package var client = HTTPClient()

    package init(method: String, path: String, headers: [HTTPHeader] = [], body: [UInt8] = []) {
        self.method = method
        self.path = path
        self.target = path
        self.headers = headers
        self.body = body
    }

    /// Returns a header's value, or `nil` if it is absent or duplicated.
    package func header(_ name: String) -> String? {
        let found = self.headers.filter { $0.name == name }
        return found.count == 1 ? found[0].value : nil
    }
}

extension HTTPRequest {
    /// Returns the value of a cookie, or `nil` if it is absent.
    package func cookie(_ name: String) -> String? {
        let pairs = self.headers.filter { $0.name == "cookie" }.flatMap { $0.value.split(separator: ";") }
        return pairs.map { $0.drop { $0 == " " } }.first { $0.hasPrefix("\(name)=") }.map {
            String($0.dropFirst(name.count + 1))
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

package struct HTTPAnswer: Sendable {
    package var status: Int
    package var contentType: String
    package var headers: [HTTPHeader]
    package var body: [UInt8]
    /// Text that is sent in place of the body as it arrives.
    ///
    /// The connection is closed if nothing is sent for ``HTTPLimits/answerTime``.
    package var stream: AsyncStream<String>?

    package init(
        _ status: Int,
        _ text: String,
        contentType: String = "text/plain; charset=utf-8",
        headers: [HTTPHeader] = []
    ) {
        self.status = status
        self.contentType = contentType
        self.headers = headers
        self.body = Array(text.utf8)
    }

    /// The body as text, without the final line break.
    package var line: String {
        String(decoding: self.body.last == 10 ? self.body.dropLast() : self.body[...], as: UTF8.self)
    }
}

/// Hooks that let the server's owner influence a request before it reaches its handler.
///
/// The functions run on the event loop and must not block.
package struct HTTPHooks: Sendable {
    package enum LargeBody: Sendable {
        case allow(bytes: Int)
        case refuse(HTTPAnswer)
    }

    /// Decides on a request whose body exceeds ``HTTPLimits/bodyBytes``, given its head; `nil` keeps that limit.
    package var largeBody: @Sendable (HTTPRequest) -> LargeBody? = { _ in nil }
    /// Reports a request that was refused without the handler; the head is `nil` if it could not be read.
    package var refused: @Sendable (HTTPRequest?, HTTPAnswer) -> Void = { _, _ in }

    /// Changes the format of such a refusal, if its head could be read.
    package var format: @Sendable (HTTPRequest, HTTPAnswer) -> HTTPAnswer = { $1 }
    /// Surrounds every handler, and can change the request and the answer, or answer in the handler's place.
    package var middleware: @Sendable (HTTPRequest, _ next: HTTPServer.Handler) async -> HTTPAnswer = { await $1($0) }

    package init() {}
}

/// Limits on the resources that an untrusted client can use.
package struct HTTPLimits: Hashable, Sendable {
    /// The maximum number of connections.
    ///
    /// At the limit, the one that has been idle longest is evicted.
    ///
    /// If all have requests in progress, new clients wait.
    package var connections = 128
    /// The limit for a request's path, header names and header values together.
    package var headBytes = 16 << 10
    /// The limit for a path with its query, which can hold an identity provider's code of several thousand bytes.
    package var pathBytes = 8 << 10
    package var headers = 64
    package var bodyBytes = 1 << 20
    /// The time allowed from a request's first byte to its last.
    package var requestTime = Duration.seconds(10)
    /// The time allowed between two requests.
    package var idleTime = Duration.seconds(60)
    /// The time allowed for a client to read a response.
    package var answerTime = Duration.seconds(10)
    /// The time allowed for reading the last response before a connection is closed.
    package var lingerTime = Duration.seconds(2)

    package init() {}
}
