// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Crypto
import FoundationEssentials
import RunVocabulary

/// A Merkle tree as in RFC 6962, of which only the roots of the complete subtrees are kept.
package struct MerkleTree: Hashable, Sendable, Codable {
    package typealias Hash = [UInt8]

    static let hashBytes = 32

    package private(set) var size = 0
    /// One root for each set bit of the size, the largest subtree first.
    private var subtrees: [Hash] = []

    package init() {}

    package static func leaf(_ data: some Sequence<UInt8>) -> Hash {
        self.hash([0] + data)
    }

    /// Reads a hash from Base64, of which only the canonical form is accepted.
    package static func hash(base64 text: String) -> Hash? {
        Base64.exactBytes(text, count: self.hashBytes)
    }

    static func hash(_ bytes: [UInt8]) -> Hash {
        SHA256.hash(data: bytes).withUnsafeBytes { Array($0) }
    }

    private static func node(_ left: Hash, _ right: Hash) -> Hash {
        self.hash([1] + left + right)
    }

    package mutating func append(_ leaf: Hash) {
        var hash = leaf
        self.size += 1
        for _ in 0..<min(self.size.trailingZeroBitCount, self.subtrees.count) {
            hash = Self.node(self.subtrees.removeLast(), hash)
        }
        self.subtrees.append(hash)
    }

    package var root: Hash {
        guard let last = self.subtrees.last else {
            return Self.hash([])
        }
        return self.subtrees.dropLast().reversed().reduce(last) { Self.node($1, $0) }
    }

    /// Returns the leaves under each hash of an inclusion proof, from the leaf's sibling upwards.
    package static func siblings(of index: Int, size: Int) -> [Range<Int>] {
        var (range, siblings) = (0..<size, [Range<Int>]())
        while range.count > 1 {
            // The left subtree has the largest power of two that is less than the count.
            let split = range.lowerBound + 1 << (Int.bitWidth - 1 - (range.count - 1).leadingZeroBitCount)
            let (left, right) = (range.lowerBound..<split, split..<range.upperBound)
            siblings.append(index < split ? right : left)
            range = index < split ? left : right
        }
        return siblings.reversed()
    }

    /// Returns the root that an inclusion proof leads to, or `nil` if the proof has the wrong length.
    package static func root(from leaf: Hash, at index: Int, size: Int, path: [Hash]) -> Hash? {
        let siblings = self.siblings(of: index, size: size)
        guard (0..<size).contains(index), siblings.count == path.count else {
            return nil
        }
        return zip(siblings, path).reduce(leaf) { hash, step in
            step.0.lowerBound > index ? self.node(hash, step.1) : self.node(step.1, hash)
        }
    }

    private enum CodingKeys: String, CodingKey {
        case size = "size"
        case subtrees = "subtrees"
    }
}

extension Base64 {
    /// Decodes the canonical text of exactly `count` bytes.
    static func exactBytes(_ text: some StringProtocol, count: Int) -> [UInt8]? {
        self.canonicalBytes(text, limit: count).flatMap { $0.count == count ? $0 : nil }
    }
}

extension [UInt8] {
    var hexadecimal: String {
        self.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
    }
}
