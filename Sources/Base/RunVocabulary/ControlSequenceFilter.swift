// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Drops the bytes that control a terminal: colours and other escape sequences, and control characters but tabs and line ends.
///
/// A sequence ends with its line, so an unfinished one cannot hide the rest of an output.
package struct ControlSequenceFilter: Sendable {
    private enum State {
        case text
        /// After ESC.
        case escape
        /// After `ESC [`.
        case parameters
        /// After the first byte of a sequence such as `ESC ( B`.
        case intermediates
        /// In a title, a link or another text for the terminal itself.
        case string
    }

    /// The length after which a sequence is taken to have ended.
    package static let lengthLimit = 4_096
    private static let escape: UInt8 = 0x1B

    private var state = State.text
    private var length = 0

    package init() {}

    var isInSequence: Bool {
        self.state != .text
    }

    /// Whether the filter may drop this byte outside a sequence.
    package static func isControl(_ byte: UInt8) -> Bool {
        byte < 0x20 && byte != 0x09 && byte != 0x0A && byte != 0x0D || byte == 0x7F
    }

    package mutating func keeps(_ byte: UInt8) -> Bool {
        if byte == Self.escape {
            (self.state, self.length) = (.escape, 0)
            return false
        }
        guard self.state != .text else {
            return !Self.isControl(byte)
        }
        self.length += 1
        let next = byte == 0x0A || self.length > Self.lengthLimit ? nil : self.state(after: byte)
        self.state = next ?? .text
        return next == nil && !Self.isControl(byte)
    }

    /// Returns `nil` if the byte is not part of the sequence.
    private func state(after byte: UInt8) -> State? {
        switch (self.state, byte) {
        case (.escape, UInt8(ascii: "[")): .parameters
        case (.escape, _) where "]PX^_".utf8.contains(byte): .string
        case (.escape, 0x20...0x2F), (.intermediates, 0x20...0x2F): .intermediates
        case (.parameters, 0x20...0x3F): .parameters
        case (.string, 0x07): .text
        case (.string, _): .string
        case (_, 0x30...0x7E): .text
        default: nil
        }
    }
}
