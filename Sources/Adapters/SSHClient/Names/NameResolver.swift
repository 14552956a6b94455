// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Synchronization
import SystemIO

/// Looks up names on separate threads, and remembers the last addresses of each.
///
/// Each name has at most one lookup at a time, so a name whose lookup hangs holds only one thread.
final class NameResolver: Sendable {
    /// The maximum number of lookups at once; others wait, subject to their own timeouts.
    private static let threadLimit = 16
    /// The number of remembered names at which all are forgotten.
    private static let nameLimit = 10_000

    private typealias Waiters = [UInt64: AsyncStream<NameLookup>.Continuation]

    private struct State {
        var waiting: [String: Waiters] = [:]
        var running: Set<String> = []
        var threads = 0
        var lastWaiter: UInt64 = 0
        var known: [String: (addresses: [SocketAddress], at: BootTime)] = [:]
    }

    private let state = Mutex(State())
    private let lookup: @Sendable (String) -> NameLookup

    init(lookup: @escaping @Sendable (String) -> NameLookup) {
        self.lookup = lookup
    }

    func lastAnswer(for name: String) -> (addresses: [SocketAddress], at: BootTime)? {
        self.state.withLock { $0.known[name] }
    }

    /// Returns the result of a lookup that begins after this call, or `nil` after the timeout or a cancellation.
    func resolve(_ name: String, timeout: Duration) async -> NameLookup? {
        let (answers, continuation) = AsyncStream<NameLookup>.makeStream()
        let (waiter, needsThread) = self.state.withLock { state in
            let needsThread = !state.running.contains(name) && state.threads < Self.threadLimit
            state.threads += needsThread ? 1 : 0
            state.lastWaiter += 1
            state.waiting[name, default: [:]][state.lastWaiter] = continuation
            return (state.lastWaiter, needsThread)
        }
        defer { self.state.withLock { $0.waiting[name]?[waiter] = nil } }
        if needsThread, !BackgroundThread.start(name: "ssh.resolve", { self.work() }) {
            self.state.withLock { $0.threads -= 1 }
            return .failed("cannot start a thread")
        }
        let timer = Task {
            try? await Task.sleep(for: timeout, clock: .continuous)
            continuation.finish()
        }
        defer { timer.cancel() }
        return await answers.first { _ in true }
    }

    private func work() {
        while let (name, waiters) = self.next() {
            let answer = self.finish(name, with: self.lookup(name))
            for waiter in waiters.values {
                waiter.yield(answer)
            }
        }
    }

    private func next() -> (String, Waiters)? {
        self.state.withLock { state in
            guard let (name, waiters) = state.waiting.first(where: { !state.running.contains($0.key) }) else {
                state.threads -= 1
                return nil
            }
            state.waiting[name] = nil
            state.running.insert(name)
            return (name, waiters)
        }
    }

    /// Records an answer, and keeps the earlier order of the same addresses, so that their connections are reused.
    private func finish(_ name: String, with answer: NameLookup) -> NameLookup {
        self.state.withLock { state in
            state.running.remove(name)
            switch answer {
            case .failed: return answer
            case .notFound:
                state.known[name] = nil
                return answer
            case .found(let found):
                let earlier = state.known.removeValue(forKey: name)?.addresses ?? []
                let addresses = Set(earlier.map(\.host)) == Set(found.map(\.host)) ? earlier : found
                if state.known.count >= Self.nameLimit {
                    state.known = [:]
                }
                state.known[name] = (addresses, BootTime.now())
                return .found(addresses)
            }
        }
    }
}
