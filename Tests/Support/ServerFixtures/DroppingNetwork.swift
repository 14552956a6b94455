// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport

/// A network namespace with only a loopback interface, in which a test can drop packets.
package final class DroppingNetwork: Sendable {
    package enum Direction: String, Codable, CaseIterable, Sendable {
        case both
        case toTheHost
        case fromTheHost
    }

    /// `CLONE_NEWNET`, which Swift's Glibc module omits.
    private static let namespaceKind: CInt = 0x4000_0000

    private let descriptor: CInt

    package init() async throws {
        // `unshare` moves the calling thread, which therefore must not be one of Swift's.
        self.descriptor = await onOwnThread {
            let unshare = gnuFunction("unshare", as: (@convention(c) (CInt) -> CInt).self)
            return unshare(Self.namespaceKind) == 0 ? open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC) : -1
        }
        guard self.descriptor >= 0 else { throw TestServer.Failure(description: "cannot create a network namespace") }
        try await self.run("ip link set lo up")
    }

    deinit {
        close(self.descriptor)
    }

    /// Runs the body on a thread in the namespace, where the threads that it starts remain.
    package func enter<Value: Sendable>(_ body: @escaping @Sendable () throws -> Value) async throws -> Value {
        try await onOwnThread {
            Result<Value, any Error> {
                let setns = gnuFunction("setns", as: (@convention(c) (CInt, CInt) -> CInt).self)
                guard setns(self.descriptor, Self.namespaceKind) == 0 else {
                    throw TestServer.Failure(description: "cannot enter the network namespace: errno \(errno)")
                }
                return try body()
            }
        }.get()
    }

    /// Returns a command that runs the given one in the namespace.
    package func command(_ words: [String]) -> [String] {
        ["/usr/bin/nsenter", "--net=/proc/\(getpid())/fd/\(self.descriptor)"] + words
    }

    package func drop(_ direction: Direction, port: UInt16) async throws {
        var rules = ["add table inet test", "add chain inet test swallow { type filter hook input priority 0; }"]
        if direction != .fromTheHost {
            rules.append("add rule inet test swallow tcp dport \(port) drop")
        }
        if direction != .toTheHost {
            rules.append("add rule inet test swallow tcp sport \(port) drop")
        }
        try await self.run("nft '\(rules.joined(separator: "; "))'")
    }

    package func pass() async throws {
        try await self.run("nft delete table inet test")
    }

    private func run(_ line: String) async throws {
        let words = self.command(["/bin/sh", "-c", "PATH=$PATH:/usr/sbin:/sbin; \(line)"])
        try await TestServer.run(words[0], Array(words.dropFirst()))
    }
}
