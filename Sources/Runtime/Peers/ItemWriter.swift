// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import HTTPService
package import RunVocabulary
import Synchronization

/// Streams JSON values to another instance.
///
/// Each line is a signature and an array of the values that were ready. An empty array is a heartbeat, by which the reader distinguishes a slow
/// probe from a dead instance. The last line has `null`.
package final class ItemWriter: Sendable {
    private struct State {
        var items: [String] = []
        var bytes = 0
        var lines = 0
        var isComplete = false
        var hasEnded = false
    }

    private static let heartbeat = Duration.milliseconds(200)
    /// The unsent bytes at which ``write(_:)`` waits.
    private static let unsentBytes = 1 << 20

    private let state = Mutex(State())
    private let wake: AsyncStream<Void>.Continuation

    fileprivate init(wake: AsyncStream<Void>.Continuation) {
        self.wake = wake
    }

    /// Queues a value, and waits while the reader is far behind; a cancelled task writes nothing.
    package func write(_ item: JSON) async {
        let text = item.text
        while !Task.isCancelled {
            let isQueued = self.state.withLock { state -> Bool in
                guard state.bytes < Self.unsentBytes else {
                    return false
                }
                state.items.append(text)
                state.bytes += text.utf8.count
                return true
            }
            self.wake.yield()
            guard !isQueued else {
                return
            }
            try? await Task.sleep(for: Self.heartbeat / 10, clock: .continuous)
        }
    }

    /// Runs the producer and the heartbeat until the stream is dropped.
    fileprivate func start(_ produce: @escaping @Sendable (ItemWriter) async -> Void) {
        let producer = Task {
            await produce(self)
            self.state.withLock { $0.isComplete = true }
            self.wake.yield()
        }
        let heartbeat = Task {
            while (try? await Task.sleep(for: Self.heartbeat, clock: .continuous)) != nil {
                self.wake.yield()
            }
        }
        self.wake.onTermination = { _ in
            producer.cancel()
            heartbeat.cancel()
        }
    }

    /// Returns the lines that are due, or `nil` after the last one.
    fileprivate func take(signedBy signer: PeerSigner) -> String? {
        let (state, texts) = self.state.withLock { state -> (State, [String]) in
            let before = state
            let texts = ["[\(state.items.joined(separator: ","))]"] + (state.isComplete ? ["null"] : [])
            state = State(lines: before.lines + texts.count, isComplete: before.isComplete, hasEnded: before.isComplete)
            return (before, texts)
        }
        guard !state.hasEnded else {
            return nil
        }
        if state.isComplete {
            self.wake.finish()
        }
        return zip(state.lines..., texts).map { "\(signer.signature(of: "\($0) \($1)")) \($1)\n" }.joined()
    }
}

extension PeerGate.Admitted {
    /// Returns an answer with the values that `produce` writes; its task is cancelled if the reader disconnects.
    package func stream(_ produce: @escaping @Sendable (ItemWriter) async -> Void) -> HTTPAnswer {
        let (wakes, wake) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
        let writer = ItemWriter(wake: wake)
        writer.start(produce)
        var answer = HTTPAnswer(200, "")
        answer.stream = AsyncStream<String> { [signer = self.signer] () async -> String? in
            for await _ in wakes {
                return writer.take(signedBy: signer)
            }
            return nil
        }
        return answer
    }
}
