// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Dispatch
import RunVocabulary
import Synchronization

/// The daemon's log, in which nobody waits: not for a disk, nor for whoever reads at the other end of a pipe.
///
/// ```
///     add ──┬──▶ backlog ──one queue──▶ write
///           ├──▶ newest entries, for who asks later
///           └──▶ those who follow
/// ```
///
/// Lines that come together are written together, a moment later, so that whoever logs wakes another thread for the first of them alone. Who has no time to
/// put a line into words leaves that for then, too.
///
/// Each of the three has a limit. What the backlog has no room for is left out, and how much that was is written once there is room.
package final class LogBuffer: Sendable {
    package struct Limits: Hashable, Sendable {
        /// What `selfheal logs` can show of the past.
        package var newest = 5_000
        /// What waits to be written.
        package var backlog = 20_000
        /// Who may follow at the same time, and how far each may fall behind.
        package var followers = 16
        package var behind = 2_000

        package init() {}
    }

    private struct State {
        /// What is still to be put into words.
        var unworded: [@Sendable () -> [LogEntry]] = []
        /// A ring: `next` is where the next entry goes once it is full.
        var newest: [LogEntry] = []
        var next = 0
        var backlog: [LogEntry] = []
        var leftOut = 0
        var isWriting = false
        var followers: [Int: AsyncStream<LogEntry>.Continuation] = [:]
        var lastFollower = 0
    }

    /// How long the first line waits for others.
    private static let pause = DispatchTimeInterval.milliseconds(5)

    private let limits: Limits
    private let write: @Sendable ([LogEntry]) -> Void
    private let queue = DispatchQueue(label: "selfheal.log")
    private let state = Mutex(State())
    /// Held by whoever puts into words what waits for that, so that the order stays.
    private let wording = Mutex<Void>(())

    /// `write` gets the entries in their order, and may take its time.
    package init(limits: Limits = Limits(), write: @escaping @Sendable ([LogEntry]) -> Void) {
        self.limits = limits
        self.write = write
    }

    package func add(_ entry: LogEntry) {
        self.add { [entry] }
    }

    /// Takes down something whose words are found a moment later, by another thread.
    package func add(_ words: @escaping @Sendable () -> [LogEntry]) {
        let (mustWrite, isFull) = self.state.withLock { state in
            state.unworded.append(words)
            defer { state.isWriting = true }
            return (!state.isWriting, state.unworded.count >= self.limits.backlog)
        }
        if mustWrite {
            self.queue.asyncAfter(deadline: .now() + Self.pause) { self.drain() }
        }
        if isFull {
            // Whoever writes is held up.
            self.findWords()
        }
    }

    private func findWords() {
        self.wording.withLock { _ in
            let unworded = self.state.withLock { state in
                defer { state.unworded = [] }
                return state.unworded
            }
            for entry in unworded.lazy.flatMap({ $0() }) {
                self.keep(entry)
            }
        }
    }

    private func keep(_ entry: LogEntry) {
        let followers = self.state.withLock { state in
            if state.newest.count < self.limits.newest {
                state.newest.append(entry)
            } else {
                state.newest[state.next] = entry
                state.next = (state.next + 1) % self.limits.newest
            }
            if state.backlog.count < self.limits.backlog {
                state.backlog.append(entry)
            } else {
                state.leftOut += 1
            }
            return Array(state.followers.values)
        }
        for follower in followers {
            follower.yield(entry)
        }
    }

    private func drain() {
        while true {
            self.findWords()
            let (entries, leftOut) = self.state.withLock { state in
                defer {
                    state.isWriting = !state.backlog.isEmpty || !state.unworded.isEmpty
                    state.backlog = []
                    state.leftOut = 0
                }
                return (state.backlog, state.leftOut)
            }
            guard let last = entries.last else {
                guard self.state.withLock({ $0.isWriting }) else {
                    return
                }
                continue
            }
            self.write(entries)
            if leftOut > 0 {
                let text = "\(leftOut.counted("line")) dropped here, because the log's reader is too slow"
                self.write([LogEntry(at: last.at, level: .warning, event: "log_gap", message: text)])
            }
        }
    }

    /// Returns when everything so far is written, or patience is over.
    package func flush(within patience: DispatchTimeInterval) {
        let isDone = DispatchSemaphore(value: 0)
        self.queue.async {
            self.drain()
            isDone.signal()
        }
        _ = isDone.wait(timeout: .now() + patience)
    }

    /// The newest entries, the oldest of them first, and then those that come; nothing when too many follow already.
    ///
    /// Who reads too slowly misses the oldest of what they have not read.
    package func entries(last count: Int, following: Bool) -> AsyncStream<LogEntry>? {
        let (stream, continuation) = AsyncStream.makeStream(
            of: LogEntry.self,
            bufferingPolicy: .bufferingNewest(self.limits.newest + self.limits.behind)
        )
        self.findWords()
        let isAdmitted = self.state.withLock { state in
            guard !following || state.followers.count < self.limits.followers else {
                return false
            }
            let ordered = state.newest[state.next...] + state.newest[..<state.next]
            for entry in ordered.suffix(max(0, count)) {
                continuation.yield(entry)
            }
            guard following else {
                continuation.finish()
                return true
            }
            state.lastFollower += 1
            let number = state.lastFollower
            state.followers[number] = continuation
            continuation.onTermination = { [weak self] _ in
                self?.leave(number)
            }
            return true
        }
        return isAdmitted ? stream : nil
    }

    private func leave(_ number: Int) {
        // Dropped outside the lock: its end may call us again.
        let follower = self.state.withLock { $0.followers.removeValue(forKey: number) }
        _ = consume follower
    }
}
