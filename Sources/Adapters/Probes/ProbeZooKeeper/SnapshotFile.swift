// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// One of ZooKeeper's snapshots, as far as it was inspected.
package struct SnapshotFile: Hashable, Sendable {
    /// The extent and result of the check.
    package enum Check: Hashable, Sendable {
        /// The checksum over the whole file is right.
        case checksum
        /// Only the header and the end were checked, as a server does before it reads the file.
        case ends
        /// A compressed snapshot, whose contents were not checked.
        case nameOnly
        case broken(String)
    }

    private static let magic: [UInt8] = Array("ZKSN".utf8) + [0, 0, 0, 2]
    /// The length-prefixed string "/", which ends every snapshot.
    private static let seal: [UInt8] = [0, 0, 0, 1, UInt8(ascii: "/")]
    /// The checksum before the seal.
    private static let checksumLength = 8
    /// Magic, version and database number.
    private static let headerLength = 16
    /// A znode's ACL number and statistics.
    private static let nodeTrailerLength = 68

    package var name: String
    package var zxid: Zxid
    package var size: Int
    package var check: Check

    package var isBroken: Bool {
        if case .broken = self.check { true } else { false }
    }

    /// Checks a whole file, or its two ends when `tail` is given apart.
    static func check(head: [UInt8], tail: [UInt8]?) -> Check {
        guard head.count >= self.headerLength, head.starts(with: self.magic) else {
            return .broken("the header does not say ZKSN, version 2")
        }
        let end = tail ?? head
        guard end.count >= self.checksumLength + self.seal.count, end.suffix(self.seal.count).elementsEqual(self.seal)
        else { return .broken("the end is missing") }
        guard tail == nil else { return .ends }
        // Servers since 3.6 seal twice; the last checksum covers everything before it either way.
        let body = head.dropLast(self.checksumLength + self.seal.count)
        let stored = head[body.endIndex..<(body.endIndex + self.checksumLength)].reduce(UInt64(0)) {
            $0 << 8 | UInt64($1)
        }
        return stored == UInt64(Adler32.of(body)) ? .checksum : .broken("the checksum is wrong")
    }

    /// Whether a whole snapshot has no znode besides those that ZooKeeper creates itself.
    static func hasEmptyTree(_ bytes: [UInt8]) throws(JuteError) -> Bool {
        var reader = JuteReader(bytes.dropFirst(self.headerLength))
        for _ in 0..<max(try reader.readInt32(), 0) {
            _ = (try reader.readInt64(), try reader.readInt32())  // a session and its timeout
        }
        for _ in 0..<max(try reader.readInt32(), 0) {
            _ = try reader.readInt64()  // the number of a list of ACLs
            for _ in 0..<max(try reader.readInt32(), 0) {
                _ = (try reader.readInt32(), try reader.readBuffer(), try reader.readBuffer())
            }
        }
        // The root is written with an empty path, and "/" ends the tree.
        while case let path = try reader.readString(), path != "/" {
            guard path.isEmpty || path == "/zookeeper" || path.hasPrefix("/zookeeper/") else { return false }
            _ = try reader.readBuffer()
            try reader.skip(self.nodeTrailerLength)
        }
        return true
    }
}
