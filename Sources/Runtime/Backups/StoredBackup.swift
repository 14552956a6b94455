// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc
package import RunVocabulary

/// A backup in a directory or a bucket, whose name has the time at which it was created.
package struct StoredBackup: Hashable, Sendable {
    static let prefix = "selfheal-"

    package let name: String
    package let createdAt: Instant
    /// The size in bytes.
    package let size: Int
    /// The deployment whose schedule has created it, and may delete it; `nil` for any other backup.
    let owner: String?

    /// Fails for a file that is not named like a backup, which is therefore never listed or deleted.
    init?(name: String, size: Int) {
        let parts = name.split(separator: ".")
        let owner = parts.count == 4 ? String(parts[2]) : nil
        let digits = parts.prefix(2).joined().filter { $0.isASCII && $0.isNumber }.compactMap(\.wholeNumberValue)
        guard digits.count == 17 else {
            return nil
        }
        func number(_ range: Range<Int>) -> Int32 {
            Int32(digits[range].reduce(0) { $0 * 10 + $1 })
        }
        var time = tm()
        (time.tm_year, time.tm_mon, time.tm_mday) = (number(0..<4) - 1900, number(4..<6) - 1, number(6..<8))
        (time.tm_hour, time.tm_min, time.tm_sec) = (number(8..<10), number(10..<12), number(12..<14))
        let createdAt = Instant(milliseconds: Int64(timegm(&time)) * 1_000 + Int64(number(14..<17)))
        guard name == Self.name(at: createdAt, owner: owner) else {
            return nil
        }
        self.init(createdAt: createdAt, size: size, owner: owner)
    }

    init(createdAt: Instant, size: Int, owner: String?) {
        self.name = Self.name(at: createdAt, owner: owner)
        (self.createdAt, self.size, self.owner) = (createdAt, size, owner)
    }

    /// Returns a name such as `selfheal-20261121T020000.042Z.backup`, or `selfheal-20261121T020000.042Z.OWNER.backup`.
    private static func name(at moment: Instant, owner: String?) -> String {
        let time = CivilDateTime(unixMilliseconds: moment.milliseconds)
        let fraction = String(1_000 + moment.milliseconds % 1_000).dropFirst()
        let stamp = "\(time.dateText.filter(\.isNumber))T\(time.timeText.filter(\.isNumber)).\(fraction)Z"
        return "\(self.prefix)\(stamp)\(owner.map { ".\($0)" } ?? "").backup"
    }
}
