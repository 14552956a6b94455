// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation

/// A network namespace with only a loopback interface, for the current thread and the threads and processes that it
/// starts.
struct DroppingNetwork {
    enum Direction: String, Codable, CaseIterable, Sendable {
        case both
        case toTheHost
        case fromTheHost
    }

    private let place: String

    init() throws {
        guard Self.unshare() else { throw TestServer.Failure(description: "no network of its own: \(errno)") }
        // Keep a descriptor, because later calls come from other threads.
        let descriptor = open("/proc/thread-self/ns/net", O_RDONLY)
        guard descriptor >= 0 else { throw TestServer.Failure(description: "the network cannot be named") }
        self.place = "--net=/proc/\(getpid())/fd/\(descriptor)"
        try self.run("ip link set lo up")
    }

    func drop(_ direction: Direction, port: UInt16) throws {
        var rules = ["add table inet test", "add chain inet test swallow { type filter hook input priority 0; }"]
        if direction != .fromTheHost {
            rules.append("add rule inet test swallow tcp dport \(port) drop")
        }
        if direction != .toTheHost {
            rules.append("add rule inet test swallow tcp sport \(port) drop")
        }
        try self.run("nft '\(rules.joined(separator: "; "))'")
    }

    /// Drops the packets that this user sends to a port.
    ///
    /// Other users' packets pass.
    func dropSent(by user: uid_t, port: UInt16) throws {
        let rules = [
            "add table inet test", "add chain inet test sent { type filter hook output priority 0; }",
            "add rule inet test sent meta skuid \(user) tcp dport \(port) drop",
        ]
        try self.run("nft '\(rules.joined(separator: "; "))'")
    }

    func pass() throws {
        try self.run("nft delete table inet test")
    }

    private func run(_ line: String) throws {
        try TestServer.run("/usr/bin/nsenter", [self.place, "/bin/sh", "-c", "PATH=$PATH:/usr/sbin:/sbin; \(line)"])
    }

    /// Calls `unshare`, which Swift's Glibc module omits because it needs `_GNU_SOURCE`.
    private static func unshare() -> Bool {
        typealias Unshare = @convention(c) (CInt) -> CInt
        guard let symbol = dlsym(nil, "unshare") else { return false }
        let network: CInt = 0x4000_0000
        return unsafeBitCast(symbol, to: Unshare.self)(network) == 0
    }
}
