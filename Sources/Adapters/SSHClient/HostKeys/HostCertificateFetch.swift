// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// Asks a server for its host certificate, by beginning a key exchange (RFC 4253 and RFC 5656).
///
/// libssh removes certificate algorithms from its offer, so a server never shows it a certificate. The server sends the certificate
/// unencrypted in its key exchange reply, and the connection is dropped there. Nothing received here is trusted: the authority's signature
/// authenticates the certificate, and libssh's own handshake then proves that the server holds the certified key.
struct HostCertificateFetch {
    enum Step: Equatable {
        /// Send these bytes, if any, and wait for more.
        case send([UInt8])
        /// The exchange is over; `nil` if the server has no certificate that can be read.
        case done(SSHCertificate?)
        case failed(String)
    }

    private enum Message {
        static let disconnect: UInt8 = 1
        static let keyExchangeInit: UInt8 = 20
        static let ellipticInit: UInt8 = 30
        static let ellipticReply: UInt8 = 31
    }

    /// Everything that a server may send before its certificate is complete.
    private static let byteLimit = 256 << 10
    /// No session key is derived, so the curve's base point serves as our public value.
    private static let exchanges: [(name: String, publicValue: [UInt8])] = [
        ("curve25519-sha256", Self.curve25519Base), ("curve25519-sha256@libssh.org", Self.curve25519Base),
        ("ecdh-sha2-nistp256", Self.nistp256Base),
    ]
    private static let curve25519Base = [9] + [UInt8](repeating: 0, count: 31)
    private static let nistp256Base =
        Base64.canonicalBytes(
            "BGsX0fLhLEJH+Lzm5WOkQPJ3A32BLeszoPShOUXYmMKWT+NC4v4af5uO5+tKfA+eFivOM1drMV7Oy7ZAaDe/UfU=",
            limit: 65
        ) ?? []

    /// The client's version line and its offer of algorithms.
    static var opening: [UInt8] {
        let (ciphers, authenticators) = (ConnectionOptions.ciphers, ConnectionOptions.authenticators)
        let lists = [
            Self.exchanges.map(\.name), ConnectionOptions.certificates, ciphers, ciphers, authenticators,
            authenticators,
            ["none"], ["none"], [], [],
        ]
        var offer = [Message.keyExchangeInit] + (0..<16).map { _ in UInt8.random(in: 0...255) }
        for list in lists {
            offer += WireReader.string(Array(list.joined(separator: ",").utf8))
        }
        return Array("SSH-2.0-selfheal\r\n".utf8) + Self.packet(offer + [0, 0, 0, 0, 0])
    }

    private var pending: [UInt8] = []
    private var received = 0
    private var hasVersion = false

    mutating func receive(_ bytes: some Collection<UInt8>) -> Step {
        self.received += bytes.count
        guard self.received <= Self.byteLimit else { return .failed("it sent more than \(Self.byteLimit) bytes") }
        self.pending += bytes
        while !self.hasVersion, let end = self.pending.firstIndex(of: UInt8(ascii: "\n")) {
            self.hasVersion = self.pending.starts(with: "SSH-".utf8)
            self.pending.removeFirst(end + 1)
        }
        var reply: [UInt8] = []
        while self.hasVersion {
            var reader = WireReader(self.pending)
            guard let packet = reader.string() else { break }
            self.pending.removeFirst(packet.count + 4)
            // The first byte counts the padding, which no field that is read here reaches.
            let step = Self.answer(to: Array(packet.dropFirst()))
            guard case .send(let bytes) = step else { return step }
            reply += bytes
        }
        return .send(reply)
    }

    private static func answer(to payload: [UInt8]) -> Step {
        var reader = WireReader(payload)
        switch reader.byte() {
        case Message.disconnect:
            return .failed("it disconnected")
        case Message.keyExchangeInit:
            var lists = WireReader(Array(payload.dropFirst(17)))
            let offered = lists.text()?.split(separator: ",") ?? []
            let keyTypes = lists.text()?.split(separator: ",") ?? []
            guard keyTypes.contains(where: { ConnectionOptions.certificates.contains(String($0)) }) else {
                return .done(nil)
            }
            guard let exchange = Self.exchanges.first(where: { offered.contains($0.name[...]) }) else {
                return .failed("kex error: host certificates need curve25519-sha256 or ecdh-sha2-nistp256")
            }
            return .send(Self.packet([Message.ellipticInit] + WireReader.string(exchange.publicValue)))
        case Message.ellipticReply:
            return .done(reader.string().flatMap { SSHCertificate(blob: Array($0)) })
        default:
            return .send([])
        }
    }

    /// Frames a payload, padded with at least four bytes to a multiple of eight.
    private static func packet(_ payload: [UInt8]) -> [UInt8] {
        let padding = 4 + (8 - (payload.count + 9) % 8) % 8
        return WireReader.string([UInt8(padding)] + payload + [UInt8](repeating: 0, count: padding))
    }
}
