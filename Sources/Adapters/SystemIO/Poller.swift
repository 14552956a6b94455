// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CLinux

/// Waits for many file descriptors at once, with epoll.
package final class Poller: Sendable {
    package struct Interest: OptionSet, Sendable {
        package let rawValue: UInt32

        package init(rawValue: UInt32) {
            self.rawValue = rawValue
        }

        package static let read = Interest(rawValue: EPOLLIN.rawValue | EPOLLRDHUP.rawValue)
        package static let write = Interest(rawValue: EPOLLOUT.rawValue)
        package static let edgeTriggered = Interest(rawValue: EPOLLET.rawValue)
    }

    /// A descriptor that is ready, identified by the tag that it was registered with.
    package struct Event {
        package let tag: UInt64
        fileprivate let flags: UInt32

        /// Whether a read would return bytes, the end of the stream or an error.
        package var hasInput: Bool {
            self.flags & EPOLLIN.rawValue != 0 || self.hasEnd
        }

        /// Whether the socket has failed or could not connect.
        package var hasFailure: Bool {
            self.flags & (EPOLLHUP.rawValue | EPOLLERR.rawValue) != 0
        }

        /// Whether the peer will send nothing more.
        package var hasEnd: Bool {
            self.flags & EPOLLRDHUP.rawValue != 0 || self.hasFailure
        }
    }

    /// The number of events that one wait returns; the next wait returns the rest.
    private static let batchLimit = 256

    private let epoll: OwnedDescriptor

    /// Creates a poller, or returns `nil` if the process has no file descriptors left.
    package init?() {
        let number = epoll_create1(CInt(EPOLL_CLOEXEC))
        guard number >= 0 else { return nil }
        self.epoll = OwnedDescriptor(number: number)
    }

    /// The poller's own descriptor, which is readable while a watched one is ready.
    var descriptor: CInt { self.epoll.number }

    /// Watches a descriptor until it is removed or closed.
    ///
    /// - Returns: `false` if the kernel refuses, with the reason in `errno`.
    @discardableResult
    package func add(_ descriptor: CInt, for interest: Interest, tag: UInt64) -> Bool {
        self.control(EPOLL_CTL_ADD, descriptor, interest, tag)
    }

    package func change(_ descriptor: CInt, to interest: Interest, tag: UInt64) {
        _ = self.control(EPOLL_CTL_MOD, descriptor, interest, tag)
    }

    package func remove(_ descriptor: CInt) {
        _ = self.control(EPOLL_CTL_DEL, descriptor, [], 0)
    }

    /// Replaces `ready` with the descriptors that are ready; it is empty after a timeout or a signal.
    ///
    /// A negative timeout waits without limit.
    package func wait(into ready: inout [Event], milliseconds: Int32) {
        ready.removeAll(keepingCapacity: true)
        unsafe withUnsafeTemporaryAllocation(of: epoll_event.self, capacity: Self.batchLimit) { events in
            let count = unsafe epoll_wait(self.epoll.number, events.baseAddress, Int32(events.count), milliseconds)
            precondition(count >= 0 || clinux_errno() == EINTR, "epoll_wait failed: \(systemErrorText(clinux_errno()))")
            for index in 0..<max(0, Int(count)) {
                unsafe ready.append(Event(tag: events[index].data.u64, flags: events[index].events))
            }
        }
    }

    private func control(_ operation: CInt, _ descriptor: CInt, _ interest: Interest, _ tag: UInt64) -> Bool {
        var event = unsafe epoll_event()
        unsafe event.events = interest.rawValue
        unsafe event.data.u64 = tag
        return unsafe epoll_ctl(self.epoll.number, operation, descriptor, &event) == 0
    }
}
