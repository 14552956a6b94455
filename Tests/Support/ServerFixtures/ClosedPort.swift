// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Synchronization

/// A loopback port that is bound and never listens, so that connections are refused and no other socket can take it.
package final class ClosedPort: Sendable {
    package let port: UInt16
    private let descriptor: CInt

    package init() throws {
        let descriptor = socket(AF_INET, CInt(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        // A server that also sets this option can listen on the port while it is reserved.
        var isReusable: CInt = 1
        setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &isReusable, socklen_t(MemoryLayout<CInt>.size))
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_addr.s_addr = UInt32(0x7f00_0001).bigEndian
        var length = socklen_t(MemoryLayout<sockaddr_in>.size)
        let isBound = withUnsafeMutablePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { address in
                bind(descriptor, address, length) == 0 && getsockname(descriptor, address, &length) == 0
            }
        }
        guard isBound else {
            close(descriptor)
            throw POSIXError(.EADDRINUSE)
        }
        self.descriptor = descriptor
        self.port = UInt16(bigEndian: address.sin_port)
    }

    private static let kept = Mutex<[ClosedPort]>([])

    /// Returns a port that stays reserved until this process ends, so that no other test process gets it.
    package static func reserve() throws -> UInt16 {
        let reserved = try ClosedPort()
        self.kept.withLock { $0.append(reserved) }
        return reserved.port
    }

    /// Lets connections succeed from now on, and leaves them without an answer.
    package func listenWithoutAnswering() {
        listen(self.descriptor, SOMAXCONN)
    }

    deinit {
        close(self.descriptor)
    }
}
