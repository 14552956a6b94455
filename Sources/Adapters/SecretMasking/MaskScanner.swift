// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions

/// Masks one text, which arrives in chunks, in linear time.
///
/// Positions are offsets from the start of the text, or from its last gap.
struct MaskScanner: Sendable {
    /// With `masksBeginnings`, this many bytes of the start of a secret are masked whatever follows them.
    private static let shortestBeginning: Int32 = 12
    /// The maximum number of consecutive layout bytes inside a secret, which limits how much text can wait.
    private static let layoutLimit = 128

    private let mask: SecretMask
    private let masksBeginnings: Bool
    private var filter = LayoutFilter()
    private var exactState: Int32 = 0
    private var looseState: Int32 = 0
    /// The positions of the latest bytes that the filter kept, as a ring.
    private var keptPositions: [Int] = []
    private var keptCount = 0
    private var lastKept = -1
    /// The bytes that have not been returned yet, which begin at `returned`.
    private var waiting: [UInt8] = []
    private var returned = 0
    private var scanned = 0
    /// The disjoint ranges to mask, in order, that have not been returned yet.
    private var found: [Range<Int>] = []
    /// The end of the last range that was returned as a placeholder.
    private var maskedUntil = 0
    /// Whether the text follows a gap, and has not yet been checked for the end of a secret.
    private var followsGap = false

    init(_ mask: SecretMask, masksBeginnings: Bool) {
        self.mask = mask
        self.masksBeginnings = masksBeginnings
    }

    /// Returns the masked text up to the place where a secret may have begun.
    mutating func pass(_ chunk: ArraySlice<UInt8>) -> [UInt8] {
        self.waiting += chunk
        guard !self.followsGap || self.waiting.count >= self.longestForm else {
            return []
        }
        self.scan()
        let depth = Int(self.mask.loose.states[Int(self.looseState)].depth)
        // A complete line does not wait because of its last few letters.
        let holdsLine = depth >= SecretMask.shortest || self.waiting.last != UInt8(ascii: "\n")
        return self.take(until: min(self.exactStart, holdsLine ? self.position(ofKept: depth) : self.scanned))
    }

    /// Returns the rest of the text before a gap, and the gap.
    mutating func passGap() -> [UInt8] {
        let rest = self.finish(isCut: true)
        self = MaskScanner(self.mask, masksBeginnings: self.masksBeginnings)
        self.followsGap = true
        return rest + CommandReport.gap.utf8
    }

    /// Returns the rest of the text; with `isCut`, the start of a secret at its end is masked.
    mutating func finish(isCut: Bool) -> [UInt8] {
        self.scan()
        if isCut, self.scanned - self.exactStart >= SecretMask.shortest {
            self.cover(from: self.exactStart, to: self.scanned)
        }
        let depth = Int(self.mask.loose.states[Int(self.looseState)].depth)
        if isCut, depth >= SecretMask.shortest, self.lastKept == self.scanned - 1 || depth >= Self.shortestBeginning {
            self.cover(from: self.position(ofKept: depth), to: self.lastKept + 1)
        }
        return self.take(until: self.scanned)
    }

    /// A generous bound on the length of a form with its layout.
    private var longestForm: Int {
        max(self.mask.exact.longest, 4 * self.mask.loose.longest)
    }

    private var exactStart: Int {
        self.scanned - Int(self.mask.exact.states[Int(self.exactState)].depth)
    }

    /// Returns the position of the first of the last `count` bytes that the filter kept.
    private func position(ofKept count: Int) -> Int {
        count == 0 ? self.scanned : self.keptPositions[(self.keptCount - count) % self.mask.loose.longest]
    }

    private mutating func scan() {
        if self.followsGap {
            self.followsGap = false
            self.coverEndOfSecret()
        }
        let (exact, loose, bytes) = (self.mask.exact, self.mask.loose, self.waiting)
        let end = self.returned + bytes.count
        while self.scanned < end {
            let byte = bytes[self.scanned - self.returned]
            self.scanned += 1
            self.exactState = exact.next(after: self.exactState, byte)
            if self.exactState != 0, let length = self.length(toMaskIn: exact.states[Int(self.exactState)]) {
                self.cover(from: self.scanned - length, to: self.scanned)
            }
            guard self.filter.keeps(byte) else {
                if self.scanned - self.lastKept > Self.layoutLimit { self.looseState = 0 }
                continue
            }
            self.lastKept = self.scanned - 1
            self.looseState = loose.next(after: self.looseState, byte)
            guard self.looseState != 0 else {
                continue
            }
            if self.keptCount < loose.longest {
                self.keptPositions.append(self.lastKept)
            } else {
                self.keptPositions[self.keptCount % loose.longest] = self.lastKept
            }
            self.keptCount += 1
            if let length = self.length(toMaskIn: loose.states[Int(self.looseState)]) {
                self.cover(from: self.position(ofKept: length), to: self.scanned)
            }
        }
    }

    private func length(toMaskIn state: PatternAutomaton.State) -> Int? {
        if self.masksBeginnings, state.depth >= Self.shortestBeginning {
            return Int(state.depth)
        }
        return state.match == 0 ? nil : Int(state.match)
    }

    private mutating func coverEndOfSecret() {
        let head = Array(self.waiting.prefix(self.longestForm))
        var filter = LayoutFilter()
        let kept = head.indices.filter { filter.keeps(head[$0]) }
        let exact = self.mask.exact.lengthOfPatternEnd(atStartOf: head)
        let loose = self.mask.loose.lengthOfPatternEnd(atStartOf: kept.map { head[$0] })
        let end = max(exact >= SecretMask.shortest ? exact : 0, loose >= SecretMask.shortest ? kept[loose - 1] + 1 : 0)
        if end > 0 {
            self.cover(from: 0, to: end)
        }
    }

    /// Adds a range to mask, and merges it with those that it overlaps.
    private mutating func cover(from start: Int, to end: Int) {
        var (start, end) = (start, end)
        while let last = self.found.last, last.upperBound > start {
            (start, end) = (min(start, last.lowerBound), max(end, last.upperBound))
            self.found.removeLast()
        }
        self.found.append(start..<end)
    }

    private mutating func take(until limit: Int) -> [UInt8] {
        var result: [UInt8] = []
        var (next, taken) = (self.returned, 0)
        while taken < self.found.count, self.found[taken].lowerBound <= limit {
            let range = self.found[taken]
            if range.lowerBound > next {
                result += self.waiting[(next - self.returned)..<(range.lowerBound - self.returned)]
            }
            // A range that continues an earlier one needs no second placeholder.
            if range.lowerBound >= self.maskedUntil {
                result += SecretMask.placeholder
            }
            next = max(next, range.upperBound)
            self.maskedUntil = next
            taken += 1
        }
        if next < limit {
            result += self.waiting[(next - self.returned)..<(limit - self.returned)]
            next = limit
        }
        self.found.removeFirst(taken)
        self.waiting.removeFirst(next - self.returned)
        self.returned = next
        return result
    }
}
