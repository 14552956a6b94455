// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// An Aho-Corasick automaton, which finds any number of patterns in time that is linear in the length of the text.
///
/// A state is the longest end of the text so far that is the start of a pattern. State 0 is the empty text.
struct PatternAutomaton: Sendable {
    struct State {
        fileprivate var byte: UInt8 = 0
        fileprivate var firstChild: Int32 = 0
        fileprivate var nextSibling: Int32 = 0
        /// The state of the longest proper end of this state's text.
        fileprivate var fallback: Int32 = 0
        /// The length of the state's text.
        fileprivate(set) var depth: Int32 = 0
        /// The length of the longest pattern that ends here, or 0.
        fileprivate(set) var match: Int32 = 0
    }

    let patterns: [[UInt8]]
    let longest: Int
    private(set) var states = [State()]
    /// The children of state 0 by their byte, because most of a text is read in that state.
    private var starts = [Int32](repeating: 0, count: 256)

    init(_ patterns: Set<[UInt8]>) {
        self.patterns = patterns.sorted { $0.count > $1.count }
        self.longest = self.patterns.first?.count ?? 0
        // The states are added by depth, so that a state's fallback is complete before it is needed.
        var ends = [Int32](repeating: 0, count: patterns.count)
        for depth in 0..<self.longest {
            var index = 0
            while index < ends.count, self.patterns[index].count > depth {
                let byte = self.patterns[index][depth]
                let known = self.child(of: ends[index], byte)
                ends[index] = known != 0 ? known : self.addChild(of: ends[index], byte)
                if self.patterns[index].count == depth + 1 {
                    self.states[Int(ends[index])].match = Int32(depth + 1)
                }
                index += 1
            }
        }
    }

    func next(after state: Int32, _ byte: UInt8) -> Int32 {
        var state = state
        while state != 0 {
            let child = self.child(of: state, byte)
            if child != 0 {
                return child
            }
            state = self.states[Int(state)].fallback
        }
        return self.starts[Int(byte)]
    }

    /// Returns the number of leading bytes that continue a pattern whose start is missing.
    func lengthOfPatternEnd(atStartOf bytes: [UInt8]) -> Int {
        var longest = 0
        for pattern in self.patterns {
            var start = 1
            while pattern.count - start > longest, longest < bytes.count {
                if pattern[start] == bytes[0], zip(pattern[start...], bytes).allSatisfy({ $0 == $1 }) {
                    longest = min(pattern.count - start, bytes.count)
                }
                start += 1
            }
        }
        return longest
    }

    private func child(of parent: Int32, _ byte: UInt8) -> Int32 {
        guard parent != 0 else {
            return self.starts[Int(byte)]
        }
        var child = self.states[Int(parent)].firstChild
        while child != 0, self.states[Int(child)].byte != byte {
            child = self.states[Int(child)].nextSibling
        }
        return child
    }

    private mutating func addChild(of parent: Int32, _ byte: UInt8) -> Int32 {
        let (above, child) = (self.states[Int(parent)], Int32(self.states.count))
        let fallback = parent == 0 ? 0 : self.next(after: above.fallback, byte)
        let match = self.states[Int(fallback)].match
        self.states.append(
            State(byte: byte, nextSibling: above.firstChild, fallback: fallback, depth: above.depth + 1, match: match)
        )
        self.states[Int(parent)].firstChild = child
        if parent == 0 {
            self.starts[Int(byte)] = child
        }
        return child
    }
}
