// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// An IPv4 or IPv6 address.
///
/// An IPv4 address equals its IPv6 form `::ffff:a.b.c.d`, in which a listener on `::` reports it.
package struct IPAddress: Hashable, Sendable, CustomStringConvertible {
    private static let mappedPrefix = UInt128(0xffff)

    let bits: UInt128

    var isIPv4: Bool { self.bits >> 32 == Self.mappedPrefix }

    init(bits: UInt128) {
        self.bits = bits
    }

    /// Parses an address without brackets, port or zone.
    package init?(_ text: some StringProtocol) {
        let text = Substring(text)
        guard let bits = text.contains(":") ? Self.six(text) : Self.four(text).map({ Self.mappedPrefix << 32 | $0 })
        else {
            return nil
        }
        self.bits = bits
    }

    /// Refuses leading zeros, which some programs read as octal.
    private static func four(_ text: Substring) -> UInt128? {
        let parts = text.split(separator: ".", omittingEmptySubsequences: false)
        let bytes = parts.compactMap { part in UInt8(part).flatMap { "\($0)" == part ? $0 : nil } }
        return parts.count == 4 && bytes.count == 4 ? bytes.reduce(0) { $0 << 8 | UInt128($1) } : nil
    }

    private static func six(_ text: Substring) -> UInt128? {
        let halves = text.split(separator: "::", omittingEmptySubsequences: false)
        guard halves.count <= 2, let head = self.groups(halves[0], isLast: halves.count == 1),
            let tail = halves.count == 2 ? self.groups(halves[1], isLast: true) : []
        else {
            return nil
        }
        let omitted = 8 - head.count - tail.count
        guard halves.count == 2 ? omitted > 0 : omitted == 0 else {
            return nil
        }
        return (head + [UInt16](repeating: 0, count: omitted) + tail).reduce(0) { $0 << 16 | UInt128($1) }
    }

    private static func groups(_ text: Substring, isLast: Bool) -> [UInt16]? {
        let parts = text.isEmpty ? [] : text.split(separator: ":", omittingEmptySubsequences: false)
        var groups: [UInt16] = []
        for (index, part) in parts.enumerated() {
            if isLast, index == parts.count - 1, let four = self.four(part) {
                groups += [UInt16(four >> 16), UInt16(four & 0xffff)]
            } else if part.count <= 4, part.allSatisfy(\.isHexDigit), let group = UInt16(part, radix: 16) {
                groups.append(group)
            } else {
                return nil
            }
        }
        return groups
    }

    /// The canonical text (RFC 5952).
    package var description: String {
        guard !self.isIPv4 else {
            return [24, 16, 8, 0].map { "\(UInt8(truncatingIfNeeded: self.bits >> $0))" }.joined(separator: ".")
        }
        let groups = (0..<8).map { String(UInt16(truncatingIfNeeded: self.bits >> (112 - 16 * $0)), radix: 16) }
        let runs = groups.indices.map { groups[$0...].prefix { $0 == "0" }.indices }
        guard let zeros = runs.max(by: { $0.count < $1.count }), zeros.count > 1 else {
            return groups.joined(separator: ":")
        }
        return groups[..<zeros.lowerBound].joined(separator: ":") + "::"
            + groups[zeros.upperBound...].joined(separator: ":")
    }

    /// The part that identifies one client: all of an IPv4 address, and the /64 of an IPv6 address.
    package var clientKey: UInt128 {
        self.isIPv4 ? self.bits : (self.bits >> 64) << 64
    }
}

/// A range of addresses in CIDR notation, or a single address.
package struct IPNetwork: Hashable, Sendable {
    private let address: IPAddress
    /// The length of the prefix in the address's IPv6 form.
    let length: Int

    /// Fails if the address has bits after the prefix, because `10.1.2.3/8` may be a mistake for `/32`.
    package init?(_ text: String) {
        let parts = text.split(separator: "/", omittingEmptySubsequences: false)
        let width = text.contains(":") ? 128 : 32
        guard parts.count <= 2, let address = IPAddress(parts[0]),
            let length = parts.count == 2 ? Int(parts[1]) : width, (0...width).contains(length),
            address.bits.trailingZeroBitCount >= width - length
        else {
            return nil
        }
        (self.address, self.length) = (address, length + 128 - width)
    }

    /// Whether the address is in the range; `::/0` contains no IPv4 address.
    package func contains(_ other: IPAddress) -> Bool {
        other.isIPv4 == self.address.isIPv4 && (other.bits ^ self.address.bits).leadingZeroBitCount >= self.length
    }
}
