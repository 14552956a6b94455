// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
package import RunVocabulary

/// The wall clock at process start, advanced by the monotonic clock.
///
/// It advances with the time since boot, including suspend, so changing the system clock neither stops a run's timers
/// nor makes old facts look fresh.
package struct SystemWallClock: WallClock {
    private static let origin = (wall: read(CLOCK_REALTIME), boot: read(CLOCK_BOOTTIME))

    package init() {}

    private static func read(_ clock: clockid_t) -> Int64 {
        var time = timespec()
        unsafe clock_gettime(clock, &time)
        return Int64(time.tv_sec) * 1_000 + Int64(time.tv_nsec) / 1_000_000
    }

    package var now: Instant {
        Instant(milliseconds: Self.origin.wall + Self.read(CLOCK_BOOTTIME) - Self.origin.boot)
    }

    /// How far the system clock has been set ahead since process start.
    ///
    /// Negative if it was set back.
    package var offset: Milliseconds {
        Milliseconds(Self.read(CLOCK_REALTIME) - self.now.milliseconds)
    }

    /// Sleeps in slices, so that time spent in suspend counts.
    package func sleep(until moment: Instant) async {
        while !Task.isCancelled {
            let left: Int64 = moment.milliseconds - self.now.milliseconds
            guard left > 0 else {
                return
            }
            try? await Task.sleep(for: .milliseconds(min(left, 10_000 as Int64)), clock: .continuous)
        }
    }
}
