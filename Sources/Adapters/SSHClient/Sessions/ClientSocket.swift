// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CLinux
internal import Glibc
import SystemIO

/// A TCP socket that we open and close, and that libssh only uses.
///
/// If libssh connected by itself, it would resolve names on our thread, hide `errno`, and leak the descriptor to child
/// processes.
final class ClientSocket {
    enum Start {
        case connected
        case underway
        case failed(errno: CInt)
    }

    let descriptor: CInt
    /// The kernel's socket cookie, which is never reused.
    private let cookie: UInt64

    /// Creates a socket, or throws with `errno`.
    init(family: CInt, deadPeerAfter: Duration) throws(SystemFailure) {
        let type = CInt(SOCK_STREAM.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue)
        self.descriptor = socket(family, type, 0)
        guard self.descriptor >= 0 else {
            let reason = errno
            self.cookie = 0
            throw SystemFailure(errno: reason)
        }
        self.cookie = Self.cookie(of: self.descriptor)
        // Without this each command waits 40 ms for a delayed acknowledgement.
        self.set(CInt(IPPROTO_TCP), TCP_NODELAY, 1)
        self.watchForDeadPeer(deadPeerAfter)
    }

    /// Adopts one end of a socket pair.
    init(adopting descriptor: CInt) {
        self.descriptor = descriptor
        self.cookie = Self.cookie(of: descriptor)
    }

    deinit {
        // libssh normally leaves our descriptor open, but closes it when a write fails. The number may since have been
        // reused, so check that it is still this socket.
        if self.descriptor >= 0, Self.cookie(of: self.descriptor) == self.cookie {
            close(self.descriptor)
        }
    }

    func connect(to address: SocketAddress) -> Start {
        let status = address.connect(self.descriptor)
        if status == 0 {
            return .connected
        }
        return errno == EINPROGRESS ? .underway : .failed(errno: errno)
    }

    /// Returns the connect error, or zero.
    ///
    /// Call it once the socket is writable.
    func connectError() -> CInt {
        var error: CInt = 0
        var length = socklen_t(MemoryLayout<CInt>.size)
        unsafe getsockopt(self.descriptor, SOL_SOCKET, SO_ERROR, &error, &length)
        return error
    }

    /// Enables immediate acknowledgements, which the kernel resets by itself.
    ///
    /// sshd sends small packets with Nagle's algorithm on, so each would wait 40 ms for our acknowledgement. Call this
    /// before every read.
    func acknowledgeQuickly() {
        self.set(CInt(IPPROTO_TCP), TCP_QUICKACK, 1)
    }

    /// Restores the non-blocking mode, which libssh clears once the socket is connected.
    ///
    /// libssh writes only after `poll`, but then writes everything, so one slow host on a blocking socket would stall
    /// all the others.
    func restoreNonBlocking() {
        let flags = fcntl(self.descriptor, F_GETFL)
        if flags >= 0, flags & O_NONBLOCK == 0 {
            _ = fcntl(self.descriptor, F_SETFL, flags | O_NONBLOCK)
        }
    }

    /// Makes the kernel close the connection when the peer stops responding.
    private func watchForDeadPeer(_ limit: Duration) {
        let seconds = CInt(clamping: max(limit.clampedNanoseconds / 1_000_000_000, 3))
        self.set(SOL_SOCKET, SO_KEEPALIVE, 1)
        self.set(CInt(IPPROTO_TCP), TCP_KEEPIDLE, max(seconds / 3, 1))
        self.set(CInt(IPPROTO_TCP), TCP_KEEPINTVL, max(seconds / 6, 1))
        self.set(CInt(IPPROTO_TCP), TCP_KEEPCNT, 4)
        // This also covers unacknowledged data, which keep-alive does not.
        self.set(CInt(IPPROTO_TCP), TCP_USER_TIMEOUT, CInt(clamping: Int(seconds) * 1_000))
    }

    private func set(_ level: CInt, _ option: CInt, _ value: CInt) {
        var value = value
        unsafe setsockopt(self.descriptor, level, option, &value, socklen_t(MemoryLayout<CInt>.size))
    }

    private static func cookie(of descriptor: CInt) -> UInt64 {
        var cookie: UInt64 = 0
        var length = socklen_t(MemoryLayout<UInt64>.size)
        let status = unsafe getsockopt(descriptor, SOL_SOCKET, SO_COOKIE, &cookie, &length)
        return status == 0 ? cookie : 0
    }
}

struct SystemFailure: Error {
    let errno: CInt

    var text: String { unsafe String(cString: strerror(self.errno)) }
}
