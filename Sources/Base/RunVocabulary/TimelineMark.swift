// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A symbol that begins a line of a run's timeline, by which the console and API clients recognize the kind of line.
package enum TimelineMark: String, Sendable, CustomStringConvertible {
    case heading = "──"
    case started = "▶"
    case output = "│"
    case succeeded = "✓"
    case failed = "✗"
    case decided = "◆"

    package init?(startOf line: String) {
        self.init(rawValue: String(decoding: line.utf8.prefix { $0 != UInt8(ascii: " ") }, as: UTF8.self))
    }

    package var description: String { self.rawValue }
}
