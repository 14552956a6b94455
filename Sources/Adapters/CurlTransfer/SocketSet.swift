// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CLibcurl
internal import Glibc
internal import Synchronization

/// The open sockets of one transfer, so that another thread can abort it.
///
/// libcurl still closes them, but under this lock, so that a reused descriptor is never shut down by mistake.
final class SocketSet: Sendable {
    /// The size of the kernel's send buffer.
    ///
    /// Buffered data is still sent after we disconnect, so a small buffer lets cancellation stop more of a mail.
    private static let sendBuffer: CInt = 64 << 10

    private struct State {
        var sockets: [curl_socket_t] = []
        var isHungUp = false
    }

    private let state = Mutex(State())

    /// Opens a socket, unless the transfer was already aborted.
    func add(_ open: () -> curl_socket_t) -> curl_socket_t {
        self.state.withLock { state in
            guard !state.isHungUp else { return CURL_SOCKET_BAD }
            let socket = open()
            guard socket != CURL_SOCKET_BAD else { return socket }
            var bytes = Self.sendBuffer
            unsafe setsockopt(socket, SOL_SOCKET, SO_SNDBUF, &bytes, socklen_t(MemoryLayout<CInt>.size))
            state.sockets.append(socket)
            return socket
        }
    }

    func close(_ socket: curl_socket_t) -> CInt {
        self.state.withLock { state in
            state.sockets.removeAll { $0 == socket }
            return Glibc.close(socket)
        }
    }

    /// Shuts down the sockets in both directions, which wakes any thread that waits on them.
    func hangUp() {
        self.state.withLock { state in
            state.isHungUp = true
            for socket in state.sockets { shutdown(socket, CInt(SHUT_RDWR)) }
        }
    }
}
