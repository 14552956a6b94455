// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation

/// A time limit that does not count the time in which a process waits for a core.
///
/// A process that is blocked or in an endless loop still reaches it.
package struct ProcessDeadline: Sendable {
    private let pid: Int32
    private let end: ContinuousClock.Instant
    private let earlierWait: Duration

    package init(_ limit: Duration, for pid: Int32) {
        self.pid = pid
        self.end = .now + limit
        self.earlierWait = Self.timeInRunQueue(of: pid)
    }

    package var remaining: Duration {
        self.end + max(Self.timeInRunQueue(of: self.pid) - self.earlierWait, .zero) - .now
    }

    /// Returns the longest time of any thread, or zero if the kernel does not report it.
    private static func timeInRunQueue(of pid: Int32) -> Duration {
        let directory = "/proc/\(pid)/task"
        let times = ((try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []).compactMap { thread in
            let line = try? String(contentsOfFile: "\(directory)/\(thread)/schedstat", encoding: .utf8)
            return line?.split(separator: " ").dropFirst().first.flatMap { Int64($0) }
        }
        return .nanoseconds(times.max() ?? 0)
    }
}
