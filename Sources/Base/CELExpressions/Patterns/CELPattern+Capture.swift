// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension CELPattern {
    /// Returns the captured text of the first `limit` matches that do not overlap.
    ///
    /// The captured text is the group's, or the whole match if the pattern has no group. A match that captures no
    /// character is left out.
    func captures(in text: String, limit: Int, _ cost: inout CELCost) throws(CELEvaluationError) -> [String] {
        try cost.spend(bytes: text.utf8.count)
        var search = CaptureSearch(instructions: self.instructions, scalars: Array(text.unicodeScalars))
        var found: [String] = []
        var position = 0
        var count = 0
        while count < limit, position <= search.scalars.count, let match = try search.match(from: position, &cost) {
            let range = self.hasGroup ? match.group : match.whole
            if !range.isEmpty {
                found.append(String(String.UnicodeScalarView(search.scalars[range])))
            }
            position = match.whole.upperBound + (match.whole.isEmpty ? 1 : 0)
            count += 1
        }
        return found
    }
}

/// Finds the leftmost match with Pike's algorithm, which keeps the paths through the pattern in order of preference.
private struct CaptureSearch {
    private struct Path {
        var place: Int
        let start: Int
        var groupStart = 0
        var group = 0..<0
    }

    private let instructions: [CELPattern.Instruction]
    let scalars: [Unicode.Scalar]
    /// The step in which each instruction was last entered.
    private var entered: [Int]
    private var step = 0

    init(instructions: [CELPattern.Instruction], scalars: [Unicode.Scalar]) {
        self.instructions = instructions
        self.scalars = scalars
        self.entered = Array(repeating: 0, count: instructions.count)
    }

    mutating func match(
        from start: Int,
        _ cost: inout CELCost
    ) throws(CELEvaluationError) -> (whole: Range<Int>, group: Range<Int>)? {
        var best: (whole: Range<Int>, group: Range<Int>)?
        var paths: [Path] = []
        self.step += 1
        for position in start...self.scalars.count {
            if best == nil {
                try self.follow(Path(place: 0, start: position), at: position, into: &paths, &cost)
            } else if paths.isEmpty {
                break
            }
            self.step += 1
            var next: [Path] = []
            for var path in paths {
                if case .matched = self.instructions[path.place] {
                    // The remaining paths are less preferred.
                    best = (path.start..<position, path.group)
                    break
                }
                if position < self.scalars.count, self.instructions[path.place].accepts(self.scalars[position]) {
                    path.place += 1
                    try self.follow(path, at: position + 1, into: &next, &cost)
                }
            }
            paths = next
        }
        return best
    }

    /// Follows all transitions that consume no character, and appends the resulting paths.
    private mutating func follow(
        _ first: Path,
        at position: Int,
        into paths: inout [Path],
        _ cost: inout CELCost
    ) throws(CELEvaluationError) {
        var pending = [first]
        var visits = 0
        while var path = pending.popLast() {
            let place = path.place
            guard self.entered[place] != self.step else {
                continue
            }
            self.entered[place] = self.step
            visits += 1
            // The last successor is the preferred one.
            var successors = [place + 1]
            switch self.instructions[place] {
            case .character, .anyCharacter, .set, .matched:
                paths.append(path)
                continue
            case .jump(let target): successors = [target]
            case .split(let target): successors = [target, place + 1]
            case .lazySplit(let target): successors = [place + 1, target]
            case .groupStart: path.groupStart = position
            case .groupEnd: path.group = path.groupStart..<position
            case .assert(let assertion):
                let previous = position > 0 ? self.scalars[position - 1] : nil
                let next = position < self.scalars.count ? self.scalars[position] : nil
                successors = assertion.holds(between: previous, and: next) ? successors : []
            }
            for successor in successors {
                path.place = successor
                pending.append(path)
            }
        }
        try cost.spend(1 + visits / 4)
    }
}
