// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
package import RunCore
import RunExecutor
package import RunPlan
package import RunPorts
package import RunVocabulary
import Synchronization

/// Streams a run's progress to its requester while they are connected.
///
/// The run never waits. A reader that falls too far behind is dropped, and can still read the journal.
package final class RunFollower: RunObserver {
    /// The maximum number of queued updates.
    ///
    /// A step on a thousand hosts produces thousands at once.
    private static let backlog = 20_000
    /// The maximum size of one chunk of command output.
    private static let maxChunkSize = 64 << 10

    private let update: AsyncStream<RunProgress>.Continuation
    /// Whether the requester is still connected.
    ///
    /// The run may continue for hours afterwards.
    private let isHeard = Atomic(true)
    private let isWatched: Bool

    /// Creates a follower and its stream; without `isWatched`, the requester waits only for the start.
    ///
    /// The follower does not keep the stream, which therefore ends when the requester drops it.
    package static func make(isWatched: Bool = true) -> (follower: RunFollower, stream: AsyncStream<RunProgress>) {
        let (stream, update) = AsyncStream<RunProgress>.makeStream(bufferingPolicy: .bufferingOldest(self.backlog))
        return (RunFollower(update, isWatched: isWatched), stream)
    }

    private init(_ update: AsyncStream<RunProgress>.Continuation, isWatched: Bool) {
        (self.update, self.isWatched) = (update, isWatched)
        self.update.onTermination = { [weak self] _ in self?.isHeard.store(false, ordering: .relaxed) }
    }

    /// Whether the requester sees the run's progress now.
    package var isFollowed: Bool { self.isWatched && self.isHeard.load(ordering: .relaxed) }

    package func happened(_ event: RunEvent, in run: RunID) {
        let record = event.record
        self.publish(.happened(kind: record.kind, at: record.at, body: String(decoding: record.body, as: UTF8.self)))
    }

    package func decided(_ effect: RunEffect, at moment: Instant, in run: RunID) {}

    package func printed(_ output: CommandOutput, in run: RunID) {
        let text = String(output.text.suffix(Self.maxChunkSize))
        self.publish(.printed(effect: output.effect, isError: output.isError, text: text))
    }

    package func began(_ binding: RunBinding, notice: String?) {
        self.publish(.began(binding, notice: notice))
    }

    /// Sends the final update.
    package func end(_ update: RunProgress) {
        self.publish(update)
        self.update.finish()
    }

    private func publish(_ update: RunProgress) {
        // After a dropped update the rest would be unintelligible, so drop it too.
        guard self.isHeard.load(ordering: .relaxed) else {
            return
        }
        guard case .enqueued = self.update.yield(update) else {
            self.isHeard.store(false, ordering: .relaxed)
            self.update.finish()
            return
        }
    }
}
