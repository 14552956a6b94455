// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CLinux
internal import Glibc
import SystemIO

/// An ssh-agent client that lists keys and requests signatures from the one configured key.
///
/// Its calls block while the agent prompts its owner, so use it only on threads that may wait. The agent is never
/// forwarded to a host.
struct SSHAgent: Sendable {
    /// The agent's timeout in seconds, which includes its owner's confirmation.
    private static let timeLimit = 30
    private static let messageLimit = 256 * 1_024

    enum Message {
        static let failure: UInt8 = 5
        static let requestIdentities: UInt8 = 11
        static let identities: UInt8 = 12
        static let signRequest: UInt8 = 13
        static let signature: UInt8 = 14
    }

    struct Failure: Error {
        let message: String
    }

    let path: String

    /// Whether the agent holds the key itself, and the certificates that it holds for the key.
    func holdings(of key: SSHPublicKey) throws(Failure) -> (hasKey: Bool, certificates: [SSHCertificate]) {
        let answer = try self.ask([Message.requestIdentities])
        var reader = WireReader(answer)
        guard reader.byte() == Message.identities, let count = reader.number() else {
            throw Failure(message: "the agent did not list its keys; it may be locked")
        }
        var hasKey = false
        var certificates: [SSHCertificate] = []
        for _ in 0..<min(count, 4_096) {
            guard let blob = reader.string().map(Array.init), reader.string() != nil else { break }
            hasKey = hasKey || blob == key.blob
            if let certificate = SSHCertificate(blob: blob), certificate.key == key {
                certificates.append(certificate)
            }
        }
        return (hasKey, certificates)
    }

    /// Sends a request and returns the reply, both without their length prefixes.
    func ask(_ request: [UInt8]) throws(Failure) -> [UInt8] {
        let socket = OwnedDescriptor(
            number: socket(AF_UNIX, CInt(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        )
        guard socket.number >= 0 else { throw Failure(message: "cannot create a socket") }
        try self.connect(socket)
        var limit = timeval(tv_sec: Self.timeLimit, tv_usec: 0)
        unsafe setsockopt(socket.number, SOL_SOCKET, SO_RCVTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
        unsafe setsockopt(socket.number, SOL_SOCKET, SO_SNDTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
        let message = WireReader.string(request)
        var sent = 0
        while sent < message.count {
            let count = unsafe message.withUnsafeBytes { bytes in
                unsafe send(
                    socket.number,
                    bytes.baseAddress.map { unsafe $0 + sent },
                    message.count - sent,
                    CInt(MSG_NOSIGNAL)
                )
            }
            guard count > 0 else { throw Failure(message: "the agent closed the connection") }
            sent += count
        }
        let length = try Self.read(socket, count: 4).reduce(0) { $0 << 8 | Int($1) }
        guard length > 0, length <= Self.messageLimit else { throw Failure(message: "the agent's response is invalid") }
        return try Self.read(socket, count: length)
    }

    private func connect(_ socket: borrowing OwnedDescriptor) throws(Failure) {
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        let bytes = Array(self.path.utf8)
        let fits = unsafe withUnsafeMutableBytes(of: &address.sun_path) { place in
            guard bytes.count < place.count else { return false }
            unsafe place.copyBytes(from: bytes)
            return true
        }
        guard fits else { throw Failure(message: "the path is too long for a socket") }
        let status = unsafe withUnsafePointer(to: &address) { pointer in
            unsafe pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { address in
                unsafe Glibc.connect(socket.number, address, socklen_t(MemoryLayout<sockaddr_un>.size))
            }
        }
        guard status == 0 else {
            throw Failure(message: "cannot connect: \(unsafe String(cString: strerror(errno)))")
        }
    }

    private static func read(_ socket: borrowing OwnedDescriptor, count: Int) throws(Failure) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: count)
        var done = 0
        while done < count {
            let got = unsafe bytes.withUnsafeMutableBytes { buffer in
                unsafe recv(socket.number, buffer.baseAddress.map { unsafe $0 + done }, count - done, 0)
            }
            guard got > 0 else {
                throw Failure(
                    message: got == 0 ? "the agent closed the connection" : "the agent did not respond in time"
                )
            }
            done += got
        }
        return bytes
    }
}

/// Reads SSH's wire format: four-byte numbers and length-prefixed strings.
struct WireReader {
    private var rest: ArraySlice<UInt8>

    init(_ bytes: [UInt8]) {
        self.rest = bytes[...]
    }

    mutating func byte() -> UInt8? { self.rest.popFirst() }

    mutating func number() -> Int? {
        guard self.rest.count >= 4 else { return nil }
        let number = self.rest.prefix(4).reduce(0) { $0 << 8 | Int($1) }
        self.rest = self.rest.dropFirst(4)
        return number
    }

    var isAtEnd: Bool { self.rest.isEmpty }

    mutating func longNumber() -> UInt64? {
        guard let high = self.number(), let low = self.number() else { return nil }
        return UInt64(high) << 32 | UInt64(low)
    }

    mutating func text() -> String? { self.string().map { String(decoding: $0, as: UTF8.self) } }

    mutating func string() -> ArraySlice<UInt8>? {
        guard let length = self.number(), length <= self.rest.count else { return nil }
        defer { self.rest = self.rest.dropFirst(length) }
        return self.rest.prefix(length)
    }

    static func number(_ number: Int) -> [UInt8] {
        (0..<4).map { UInt8(truncatingIfNeeded: number >> (24 - 8 * $0)) }
    }

    static func string(_ bytes: [UInt8]) -> [UInt8] {
        self.number(bytes.count) + bytes
    }
}
