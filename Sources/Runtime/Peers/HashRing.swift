// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Assigns keys to weighted members by consistent hashing.
///
/// The result is the same in every process. Callers skip an unavailable member instead of building another ring, so only that member's keys move.
package struct HashRing: Sendable {
    /// The points of the heaviest member; with this many, shares are within about a tenth of their weights.
    private static let mostPoints = 512

    private let members: [String]
    private let points: [(position: UInt64, member: Int)]

    package init(weights: [String: Int]) {
        let members = weights.filter { $0.value > 0 }.sorted { $0.key < $1.key }
        let heaviest = members.map(\.value).max() ?? 1
        self.members = members.map(\.key)
        self.points = members.enumerated().flatMap { index, member in
            let count = max(1, Int(Double(Self.mostPoints) * Double(member.value) / Double(heaviest)))
            return (0..<count).map { (position: Self.position(of: "\(member.key)#\($0)"), member: index) }
        }.sorted { $0 < $1 }
    }

    /// Returns all members, beginning with the key's owner, in the order in which they follow the key on the ring.
    package func members(for key: String) -> [String] {
        let position = Self.position(of: key)
        var (low, high) = (0, self.points.count)
        while low < high {
            let middle = (low + high) / 2
            (low, high) = self.points[middle].position < position ? (middle + 1, high) : (low, middle)
        }
        var found: [Int] = []
        while found.count < self.members.count {
            let member = self.points[low % self.points.count].member
            if !found.contains(member) {
                found.append(member)
            }
            low += 1
        }
        return found.map { self.members[$0] }
    }

    /// Hashes with FNV-1a, followed by the finalizer of SplitMix64, which spreads names that differ only in their last digits.
    private static func position(of text: String) -> UInt64 {
        var hash = text.utf8.reduce(UInt64(0xcbf2_9ce4_8422_2325)) { ($0 ^ UInt64($1)) &* 0x100_0000_01b3 }
        hash = (hash ^ (hash >> 30)) &* 0xbf58_476d_1ce4_e5b9
        hash = (hash ^ (hash >> 27)) &* 0x94d0_49bb_1331_11eb
        return hash ^ (hash >> 31)
    }
}
