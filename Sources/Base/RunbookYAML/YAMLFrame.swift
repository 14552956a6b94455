// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource

/// A list or mapping that is still open.
///
/// Its contents are in the builder's shared stacks, and are moved to their own array when it closes.
struct YAMLFrame {
    enum Key {
        case text(YAMLScalar)
        case merge(YAMLScalar)
        /// The key has been reported as invalid, so its value is read and discarded.
        case unusable
    }

    let isMapping: Bool
    let isFlow: Bool
    let anchor: String?
    let start: SourcePosition
    /// The index of its first element in the builder's stack of nodes or pairs.
    let first: Int

    var merges: [YAMLPair] = []
    /// The key whose value comes next.
    var key: Key?
    /// The number of values, including this collection.
    var weight = 1
    /// The end of its last element.
    var lastEnd: SourcePosition
    /// The position of each key, filled only when there are too many for linear search.
    var places: [String: SourceSpan] = [:]

    /// The number of keys up to which linear search is faster than hashing.
    static let smallMapping = 12

    init(isMapping: Bool, isFlow: Bool, anchor: String?, start: SourcePosition, first: Int) {
        self.isMapping = isMapping
        self.isFlow = isFlow
        self.anchor = anchor
        self.start = start
        self.first = first
        self.lastEnd = start
    }

    /// The context for a syntax error inside this collection.
    var asContext: YAMLErrorMessages.Context {
        .init(start: self.start, isMapping: self.isMapping, isFlow: self.isFlow)
    }
}
