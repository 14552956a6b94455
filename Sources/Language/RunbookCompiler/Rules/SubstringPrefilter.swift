// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ShellSyntax

/// A prefilter that checks in one pass whether a command can contain any of many substrings.
///
/// The rules search every command for about twenty substrings, and almost no command contains one.
struct SubstringPrefilter: Sendable {
    /// Whether some substring starts with four bytes that have this hash.
    private let beginnings: [Bool]

    init(_ marks: [StaticString]) {
        var beginnings = Array(repeating: false, count: 1 << Self.hashBits)
        for mark in marks {
            mark.withUTF8Buffer { bytes in
                precondition(bytes.count >= 4, "a mark has four bytes at least")
                beginnings[Self.hash(bytes.prefix(4).reduce(0) { $0 << 8 | UInt32($1) })] = true
            }
        }
        self.beginnings = beginnings
    }

    /// The filter for all arguments of ``RuleRegion/Action/holds(_:)``.
    ///
    /// The first four bytes of each must lie within one word.
    static let rules = SubstringPrefilter(CommandRules.marks + CommonMistakeRules.marks + DrainRules.marks)

    private static let hashBits = 14

    private static func hash(_ bytes: UInt32) -> Int {
        Int((bytes &* 0x9E37_79B1) >> (32 - UInt32(self.hashBits)))
    }

    func mayHold(_ words: [ShellWord]) -> Bool {
        words.contains { word in
            var text = word.text
            return text.withUTF8 { bytes in
                var last: UInt32 = 0
                for byte in bytes {
                    last = last << 8 | UInt32(byte)
                    if self.beginnings[Self.hash(last)] {
                        return true
                    }
                }
                return false
            }
        }
    }
}
