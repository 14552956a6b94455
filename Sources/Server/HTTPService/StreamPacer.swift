// Selfheal
// SPDX-License-Identifier: Apache-2.0

import NIOCore
import Synchronization

/// Lets the writes of streamed responses take turns, with a pause after every few.
///
/// The event loop reads its sockets only when it has no tasks, so an event for hundreds of streams would otherwise delay an alert.
/// Each connection has at most one waiting write.
final class StreamPacer: Sendable {
    private static let writesPerTurn = 4
    private static let pause = TimeAmount.milliseconds(1)

    private let loop: any EventLoop
    /// The waiting writes, or `nil` while no turn is scheduled.
    private let waiting = Mutex<[CheckedContinuation<Void, Never>]?>(nil)

    init(on loop: any EventLoop) {
        self.loop = loop
    }

    func waitForTurn() async {
        await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
            let isFirst = self.waiting.withLock { waiting -> Bool in
                defer { waiting = (waiting ?? []) + [continuation] }
                return waiting == nil
            }
            if isFirst {
                self.loop.execute { self.takeTurn() }
            }
        }
    }

    private func takeTurn() {
        let writes = self.waiting.withLock { waiting -> ArraySlice<CheckedContinuation<Void, Never>> in
            let all = waiting ?? []
            waiting = all.isEmpty ? nil : Array(all.dropFirst(Self.writesPerTurn))
            return all.prefix(Self.writesPerTurn)
        }
        guard !writes.isEmpty else {
            return
        }
        for write in writes {
            write.resume()
        }
        // The writes run on this loop, so the pause begins after them.
        self.loop.execute { _ = self.loop.scheduleTask(in: Self.pause) { self.takeTurn() } }
    }
}
