// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Synchronization

/// Keeps the read connection open while any read is in progress.
///
/// Using a closed SQLite connection crashes the process, and late readers are normal: an operator's request can arrive
/// while its run is ending.
final class ReaderGate: Sendable {
    private struct State {
        var readers = 0
        var isClosed = false
        var whoWaits: [CheckedContinuation<Void, Never>] = []
    }

    private let state = Mutex(State())

    /// Returns whether reading is still allowed.
    ///
    /// If so, the caller must call ``leave()``.
    func enter() -> Bool {
        self.state.withLock { state in
            guard !state.isClosed else {
                return false
            }
            state.readers += 1
            return true
        }
    }

    func leave() {
        let released = self.state.withLock { state -> [CheckedContinuation<Void, Never>] in
            state.readers -= 1
            guard state.readers == 0 else {
                return []
            }
            defer { state.whoWaits = [] }
            return state.whoWaits
        }
        for continuation in released {
            continuation.resume()
        }
    }

    /// Refuses new readers, and returns when all current ones have left.
    func close() async {
        await withCheckedContinuation { continuation in
            let isEmpty = self.state.withLock { state in
                state.isClosed = true
                guard state.readers > 0 else {
                    return true
                }
                state.whoWaits.append(continuation)
                return false
            }
            if isEmpty {
                continuation.resume()
            }
        }
    }
}
