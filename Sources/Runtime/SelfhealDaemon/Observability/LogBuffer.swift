// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Dispatch
import RunVocabulary
import Synchronization

/// The daemon's log, which never blocks its callers on a disk or a pipe.
///
/// ```
///     add ──┬──▶ backlog ──one queue──▶ write
///           ├──▶ newest entries, for later queries
///           └──▶ followers
/// ```
///
/// Lines that arrive together are written together after a short delay, so only the first of them wakes the writer
/// thread. A caller can also defer formatting until then.
///
/// Each of the three destinations is bounded. Entries that do not fit into the backlog are dropped, and their number is
/// logged once there is space.
package final class LogBuffer: Sendable {
    package struct Limits: Hashable, Sendable {
        /// The number of past entries that `selfheal logs` can show.
        package var newest = 5_000
        /// The number of entries that may wait to be written.
        package var backlog = 20_000
        /// The maximum number of followers, and how far each may fall behind.
        package var followers = 16
        package var behind = 2_000

        package init() {}
    }

    private struct State {
        /// The entries that are not formatted yet.
        var unformatted: [@Sendable () -> [LogEntry]] = []
        /// A ring buffer, in which `next` is the write index once it is full.
        var newest: [LogEntry] = []
        var next = 0
        var backlog: [LogEntry] = []
        var leftOut = 0
        var isWriting = false
        var followers: [Int: AsyncStream<LogEntry>.Continuation] = [:]
        var lastFollower = 0
    }

    /// How long the first line waits to be batched with others.
    private static let pause = DispatchTimeInterval.milliseconds(5)

    private let limits: Limits
    private let write: @Sendable ([LogEntry]) -> Void
    private let queue = DispatchQueue(label: "selfheal.log")
    private let state = Mutex(State())
    /// Held while pending entries are formatted, to preserve their order.
    private let wording = Mutex<Void>(())
    private let entryBytes = Atomic(Int.max)

    /// Creates a log.
    ///
    /// `write` receives the entries in order and may block.
    package init(limits: Limits = Limits(), write: @escaping @Sendable ([LogEntry]) -> Void) {
        self.limits = limits
        self.write = write
    }

    /// Truncates later entries to this size.
    package func limitEntries(to bytes: Int) {
        self.entryBytes.store(bytes, ordering: .relaxed)
    }

    /// Discards all but the newest tenth of the past entries.
    package func shed() {
        self.state.withLock { state in
            let ordered = state.newest[state.next...] + state.newest[..<state.next]
            (state.newest, state.next) = (Array(ordered.suffix(self.limits.newest / 10)), 0)
        }
    }

    package func add(_ entry: LogEntry) {
        self.add { [entry] }
    }

    /// Adds entries that another thread formats shortly afterwards.
    package func add(_ words: @escaping @Sendable () -> [LogEntry]) {
        let (mustWrite, isFull) = self.state.withLock { state in
            state.unformatted.append(words)
            defer { state.isWriting = true }
            return (!state.isWriting, state.unformatted.count >= self.limits.backlog)
        }
        if mustWrite {
            self.queue.asyncAfter(deadline: .now() + Self.pause) { self.drain() }
        }
        if isFull {
            // The writer is stalled, so format the entries here.
            self.formatPending()
        }
    }

    private func formatPending() {
        self.wording.withLock { _ in
            let unformatted = self.state.withLock { state in
                defer { state.unformatted = [] }
                return state.unformatted
            }
            for entry in unformatted.lazy.flatMap({ $0() }) {
                self.keep(entry.truncated(to: self.entryBytes.load(ordering: .relaxed)))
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
            self.formatPending()
            let (entries, leftOut) = self.state.withLock { state in
                defer {
                    state.isWriting = !state.backlog.isEmpty || !state.unformatted.isEmpty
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

    /// Returns when all entries so far are written, or when the timeout passes.
    package func flush(within timeLimit: DispatchTimeInterval) {
        let isDone = DispatchSemaphore(value: 0)
        self.queue.async {
            self.drain()
            isDone.signal()
        }
        _ = isDone.wait(timeout: .now() + timeLimit)
    }

    /// Returns the newest entries, oldest first, followed by new ones.
    ///
    /// Returns `nil` if there are too many followers.
    ///
    /// A slow reader loses its oldest unread entries.
    package func entries(last count: Int, following: Bool) -> AsyncStream<LogEntry>? {
        let (stream, continuation) = AsyncStream.makeStream(
            of: LogEntry.self,
            bufferingPolicy: .bufferingNewest(self.limits.newest + self.limits.behind)
        )
        self.formatPending()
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
        // Release it outside the lock, because its termination handler may call back.
        let follower = self.state.withLock { $0.followers.removeValue(forKey: number) }
        _ = consume follower
    }
}
