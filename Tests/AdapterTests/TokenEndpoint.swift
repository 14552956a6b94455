// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ServerFixtures
import Synchronization

/// An OAuth token endpoint on loopback that records its requests.
final class TokenEndpoint: Sendable {
    private final class Log: Sendable {
        let lines = Mutex<[String]>([])
    }

    private let log = Log()
    private let server: ScriptedServer

    /// `answer` gets the number of the request, from zero.
    init(_ answer: @escaping @Sendable (Int) -> (status: String, body: String)) throws {
        self.server = try ScriptedServer { [log = self.log] connection, number in
            guard let request = connection.request() else { return }
            log.lines.withLock { $0.append("\(request.header("authorization") ?? "") \(request.text)") }
            let (status, body) = answer(number)
            connection.answer(status, body: body)
        }
    }

    /// The path differs for each endpoint, because tokens are cached by URL and ports are reused.
    var url: String { "http://127.0.0.1:\(self.server.port)/\(self.path)" }
    private let path = UInt64.random(in: 0...(.max))

    /// The authorization and the body of each request.
    var requests: [String] { self.log.lines.withLock { $0 } }

    func stop() {
        self.server.stop()
    }
}
