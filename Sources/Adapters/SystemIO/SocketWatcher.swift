// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Dispatch
import Synchronization

/// Calls a handler on a serial queue for as long as its socket is ready.
///
/// Use it instead of a dispatch source for any descriptor whose peer can hang up. On Linux, Dispatch unregisters such a
/// source on two threads at once, and the process then crashes with "Source finalized twice". Here Dispatch watches only
/// an epoll descriptor, which never hangs up.
package final class SocketWatcher: Sendable {
    package typealias Handler = @Sendable (Poller.Event) -> Void

    private final class Sockets: Sendable {
        let poller: Poller
        let handlers = Mutex<[UInt64: Handler]>([:])

        init(_ poller: Poller) {
            self.poller = poller
        }

        func callHandlers() {
            var ready: [Poller.Event] = []
            self.poller.wait(into: &ready, milliseconds: 0)
            for event in ready {
                self.handlers.withLock { $0[event.tag] }?(event)
            }
        }
    }

    private let sockets: Sockets
    private let source: Mutex<any DispatchSourceRead>

    /// Creates a watcher, or returns `nil` if the process has no file descriptors left.
    package init?(on queue: DispatchQueue) {
        guard let poller = Poller() else { return nil }
        let sockets = Sockets(poller)
        self.sockets = sockets
        self.source = Mutex(DispatchSource.makeReadSource(fileDescriptor: poller.descriptor, queue: queue))
        self.source.withLock { source in
            source.setEventHandler { sockets.callHandlers() }
            // The epoll descriptor must stay open until Dispatch has stopped watching it.
            source.setCancelHandler { withExtendedLifetime(sockets) {} }
            source.activate()
        }
    }

    deinit {
        self.source.withLock { $0.cancel() }
    }

    /// Begins to watch a non-blocking socket for input and its end, and returns `false` if the kernel refuses.
    ///
    /// The handler can also be called when the socket is not ready.
    package func watch(_ socket: CInt, _ handler: @escaping Handler) -> Bool {
        self.sockets.handlers.withLock { $0[UInt64(socket)] = handler }
        guard self.sockets.poller.add(socket, for: .read, tag: UInt64(socket)) else {
            self.forget(socket)
            return false
        }
        return true
    }

    package func change(_ socket: CInt, to interest: Poller.Interest) {
        self.sockets.poller.change(socket, to: interest, tag: UInt64(socket))
    }

    /// Stops watching a socket, which must still be open.
    package func forget(_ socket: CInt) {
        self.sockets.poller.remove(socket)
        _ = self.sockets.handlers.withLock { $0.removeValue(forKey: UInt64(socket)) }
    }
}
