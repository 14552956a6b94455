// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc
import SystemIO

/// A descriptor that becomes readable at a deadline.
///
/// Unlike the timeout of `epoll_wait`, it keeps counting while the machine is suspended.
final class DeadlineTimer: Sendable {
    private let timer: OwnedDescriptor

    /// Creates a timer, or returns `nil` if the process has no file descriptors left.
    init?() {
        let number = timerfd_create(CLOCK_BOOTTIME, CInt(bitPattern: UInt32(TFD_CLOEXEC | TFD_NONBLOCK)))
        guard number >= 0 else { return nil }
        self.timer = OwnedDescriptor(number: number)
    }

    var descriptor: CInt { self.timer.number }

    /// Sets the deadline, or disarms the timer for `nil`; either way, an earlier expiry is cleared.
    func set(_ deadline: BootTime?) {
        var setting = itimerspec()
        if let deadline {
            // A value of zero would disarm the timer.
            let nanoseconds = max(deadline.nanoseconds, 1)
            setting.it_value.tv_sec = Int(nanoseconds / 1_000_000_000)
            setting.it_value.tv_nsec = Int(nanoseconds % 1_000_000_000)
        }
        unsafe timerfd_settime(self.descriptor, CInt(TFD_TIMER_ABSTIME), &setting, nil)
    }
}
