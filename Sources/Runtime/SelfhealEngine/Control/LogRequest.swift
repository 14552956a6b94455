// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlSocket
import RunVocabulary
import SelfhealConfiguration
import Synchronization

/// Somebody wants to read the log of the engine that runs.
package struct LogRequest: Hashable, Sendable, Codable {
    /// How many of the newest lines.
    package var logLines: Int
    /// Whether those that come are wanted, too.
    package var isFollowing: Bool

    package init(logLines: Int, isFollowing: Bool) {
        self.logLines = logLines
        self.isFollowing = isFollowing
    }
}

/// Gives lines of the log, each in a text of its own; nothing when too many read already.
package typealias LogReader = @Sendable (LogRequest) -> AsyncStream<[UInt8]>?

extension Engine {
    /// From now on, who asks for the log gets it here.
    package func attachLog(_ reader: @escaping LogReader) {
        self.log.withLock { $0 = reader }
    }

    func answer(_ request: LogRequest) -> ControlReply {
        guard let reader = self.log.withLock({ $0 }) else {
            return Self.refusal(
                "the running engine is not a daemon and has no log; use 'selfheal show' to see its runs"
            )
        }
        return reader(request).map { .stream($0) }
            ?? Self.refusal("too many clients are following the log; try again without '--follow'")
    }

    /// A log's lines are objects, and this is a text.
    private static func refusal(_ text: String) -> ControlReply {
        .single(JSON.string(text).bytes)
    }
}

extension OperatorClient {
    /// The log of the engine that runs, a line at a time.
    ///
    /// - Throws: ``EngineError`` when none runs, or when it ends.
    package func readLog(
        _ request: LogRequest,
        _ body: (String) -> Void
    ) async throws(EngineError) {
        do {
            let path = "\(self.configuration.storeFolder)/\(Engine.socketName)"
            let client = try ControlClient.connect(path: path)
            defer { client.close() }
            let request = try JSONEncoding.encode(request).bytes
            for try await line in try await client.stream(request, timeout: self.patience) {
                if line.first == UInt8(ascii: "\""), let refusal = try? JSON(parsing: line).stringValue {
                    throw EngineError(refusal, isAnswer: true)
                }
                body(String(decoding: line, as: UTF8.self))
            }
        } catch let error as ControlError where [.noEngine, .staleSocket].contains(error.code) {
            throw EngineError(
                "\(error.message); earlier log lines are in the daemon's standard output or log file",
                isAnswer: true
            )
        } catch {
            throw EngineError(describing: error)
        }
    }
}
