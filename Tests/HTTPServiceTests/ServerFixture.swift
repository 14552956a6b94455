// Selfheal
// SPDX-License-Identifier: Apache-2.0

import HTTPService
import ServerFixtures
import Synchronization

/// A server that echoes and records each request.
final class ServerFixture: Sendable {
    let server: HTTPServer
    private let log: Log

    private final class Log: Sendable {
        let paths = Mutex<[String]>([])
    }

    init(_ limits: HTTPLimits = HTTPLimits()) async throws {
        let log = Log()
        self.log = log
        self.server = try await HTTPServer.start(address: "127.0.0.1", port: 0, limits: limits) { request in
            log.paths.withLock { $0.append(request.path) }
            return HTTPAnswer(200, "\(request.method) \(request.path) \(String(decoding: request.body, as: UTF8.self))")
        }
    }

    var port: Int {
        self.server.port
    }

    /// The paths of all requests that reached the handler.
    var paths: [String] {
        self.log.paths.withLock { $0 }
    }

    func exchange(_ text: String) async throws -> String {
        try await RawClient.exchange(port: self.port, text)
    }

    /// Sends the text, and returns the status of the first response.
    func status(_ text: String) async throws -> String {
        String(try await self.exchange(text).dropFirst("HTTP/1.1 ".count).prefix(3))
    }
}

/// Suspends callers until it is opened.
final class Gate: Sendable {
    private let stream = AsyncStream<Void>.makeStream()

    func open() {
        self.stream.continuation.finish()
    }

    func pass() async {
        for await _ in self.stream.stream {}
    }
}

/// Polls until the condition holds, and returns `false` after a generous timeout.
func eventually(_ body: () -> Bool) async throws -> Bool {
    let end = ContinuousClock.now + .seconds(60)
    while !body() {
        guard ContinuousClock.now < end else {
            return false
        }
        try await Task.sleep(for: .milliseconds(10))
    }
    return true
}
