// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
package import RunCore
package import RunPlan
package import RunPorts
package import RunVocabulary
import Synchronization

/// Tells whoever asked for a run what happens in it, for as long as they listen.
///
/// The run waits for nobody: who reads so slowly that too much piles up is left behind, and can still read the journal.
package final class RunFollower: RunObserver {
    /// News that may wait for a reader; a step on a thousand hosts makes some thousands at once.
    private static let backlog = 20_000
    /// Of what a command prints in one piece.
    private static let longestPiece = 64 << 10

    private let news: AsyncStream<RunProgress>.Continuation
    let stream: AsyncStream<RunProgress>
    /// Whether anybody still listens; a run may take hours longer.
    private let isHeard = Atomic(true)

    init() {
        (self.stream, self.news) = AsyncStream.makeStream(bufferingPolicy: .bufferingOldest(Self.backlog))
    }

    package func happened(_ event: RunEvent, in run: RunID) {
        let record = event.record
        self.tell(.happened(kind: record.kind, at: record.at, body: String(decoding: record.body, as: UTF8.self)))
    }

    package func decided(_ effect: RunEffect, at moment: Instant, in run: RunID) {}

    package func printed(_ output: CommandOutput, in run: RunID) {
        let text = String(output.text.suffix(Self.longestPiece))
        self.tell(.printed(effect: output.effect, isError: output.isError, text: text))
    }

    package func began(_ binding: RunBinding, freeze: String?) {
        self.tell(.began(binding, freeze: freeze))
    }

    /// The last that there is to say.
    package func end(_ news: RunProgress) {
        self.tell(news)
        self.news.finish()
    }

    private func tell(_ news: RunProgress) {
        // What cannot be told in full would not be understood: the rest is left out, too.
        guard self.isHeard.load(ordering: .relaxed) else {
            return
        }
        guard case .enqueued = self.news.yield(news) else {
            self.isHeard.store(false, ordering: .relaxed)
            self.news.finish()
            return
        }
    }
}
