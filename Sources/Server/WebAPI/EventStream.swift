// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import HTTPService

/// Sends changes as server-sent events.
enum EventStream {
    static let contentType = "text/event-stream"
    /// The pause, in milliseconds, between comments that keep an idle connection open.
    ///
    /// It differs between streams, so that those which reconnected together are not all written at once.
    private static let heartbeat = 4_500...5_500
    /// The number of heartbeats after which the stream ends, so that the client reconnects and its certificate is checked again.
    private static let heartbeats = 60
    /// The number of unsent batches after which a client is disconnected.
    private static let backlog = 40

    static func answer(_ changes: AsyncStream<[EncodedChange]>) -> HTTPAnswer {
        let (stream, continuation) = AsyncStream<String>.makeStream(bufferingPolicy: .bufferingOldest(self.backlog))
        continuation.yield("retry: 1000\n\n")
        let forward = Task {
            for await batch in changes {
                let text = batch.map { "event: \($0.kind)\ndata: \($0.json)\n\n" }.joined()
                guard case .enqueued = continuation.yield(text) else {
                    break
                }
            }
            continuation.finish()
        }
        let pause = Duration.milliseconds(Int.random(in: self.heartbeat))
        let beat = Task {
            for _ in 0..<self.heartbeats where (try? await Task.sleep(for: pause, clock: .continuous)) != nil {
                continuation.yield(":\n\n")
            }
            continuation.finish()
        }
        continuation.onTermination = { _ in
            forward.cancel()
            beat.cancel()
        }
        var answer = HTTPAnswer(
            200,
            "",
            contentType: self.contentType,
            headers: HTTPAnswer.privateHeaders + [HTTPHeader("X-Accel-Buffering", "no")]
        )
        answer.stream = stream
        return answer
    }
}
