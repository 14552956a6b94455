// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
import RunSimulator
import RunVocabulary

/// Aligns a list of expected events with the actual events, maximizing the matches.
struct Alignment {
    /// The expectation that an actual event matches.
    enum Mark: Hashable, Sendable {
        case met(Int)
        /// The event falls into a gap, where anything may happen.
        case inGap
        case unexpected
    }

    private(set) var marks: [Mark] = []
    /// The unmatched expectations, each with the number of actual events before it.
    private(set) var missing: [(wanted: Int, before: Int)] = []

    var isExact: Bool {
        self.missing.isEmpty && !self.marks.contains(.unexpected)
    }

    /// The maximum size of the alignment matrix.
    ///
    /// Beyond it, only the common prefix is matched.
    private static let cellLimit = 4_000_000

    /// A missing expectation costs far more than an extra event, so the alignment shows where a run left its expected
    /// path.
    private static let missingCost = 100_000

    /// Computes the alignment with the lowest cost.
    init(_ wanted: [ExpectedEvent], _ actual: [SimulationResult.Moment.What]) {
        guard (wanted.count + 1) * (actual.count + 1) <= Self.cellLimit else {
            self.compareBeginnings(wanted, actual)
            return
        }
        let costs = Self.costs(wanted, actual)
        let width = actual.count + 1
        var (i, j) = (0, 0)
        while i < wanted.count || j < actual.count {
            let cost = costs[i * width + j]
            let isGap = i < wanted.count && wanted[i] == .gap
            if isGap, j < actual.count, costs[i * width + j + 1] == cost {
                self.marks.append(.inGap)
                j += 1
            } else if isGap {
                i += 1
            } else if i < wanted.count, j < actual.count, wanted[i].fits(actual[j]),
                costs[(i + 1) * width + j + 1] == cost
            {
                self.marks.append(.met(i))
                (i, j) = (i + 1, j + 1)
            } else if i < wanted.count, !isGap, costs[(i + 1) * width + j] + Self.missingCost == cost {
                self.missing.append((i, j))
                i += 1
            } else {
                self.marks.append(.unexpected)
                j += 1
            }
        }
    }

    /// Returns the cost of aligning the remainders of both lists, for each pair of positions.
    private static func costs(_ wanted: [ExpectedEvent], _ actual: [SimulationResult.Moment.What]) -> [Int] {
        let width = actual.count + 1
        var costs = [Int](repeating: 0, count: (wanted.count + 1) * width)
        for i in stride(from: wanted.count, through: 0, by: -1) {
            for j in stride(from: actual.count, through: 0, by: -1) {
                guard i < wanted.count || j < actual.count else {
                    continue
                }
                var best = Int.max
                if i < wanted.count, wanted[i] == .gap {
                    best = min(costs[(i + 1) * width + j], j < actual.count ? costs[i * width + j + 1] : .max)
                } else {
                    if i < wanted.count {
                        best = costs[(i + 1) * width + j] + Self.missingCost
                    }
                    if j < actual.count {
                        best = min(best, costs[i * width + j + 1] + 1)
                    }
                    if i < wanted.count, j < actual.count, wanted[i].fits(actual[j]) {
                        best = min(best, costs[(i + 1) * width + j + 1])
                    }
                }
                costs[i * width + j] = best
            }
        }
        return costs
    }

    private mutating func compareBeginnings(_ wanted: [ExpectedEvent], _ actual: [SimulationResult.Moment.What]) {
        let pairs = zip(wanted, actual)
        let common = pairs.prefix { $0 != .gap && $0.fits($1) }.count
        self.marks = (0..<common).map { .met($0) }
        let hasGap = common < wanted.count && wanted[common] == .gap
        self.marks += [Mark](repeating: hasGap ? .inGap : .unexpected, count: actual.count - common)
        self.missing = (common..<wanted.count).filter { wanted[$0] != .gap }.map { ($0, common) }
    }
}

extension ExpectedEvent {
    func fits(_ what: SimulationResult.Moment.What) -> Bool {
        switch (self, what) {
        case (.gap, _): true
        case (.step(let text), .entered(let key)): StepPattern(text).fits(key)
        case (.command(let node, let summary), .sent(_, let target, let text)): node == target && summary == text
        case (.notice(let channel, let severity, let says), .notified(let channels, let loudness, let message)):
            channel.map(channels.contains) ?? true && severity.map { $0 == loudness } ?? true
                && says.map { message.onOneLine.contains($0) } ?? true
        case (.page(let name, let channel, let after), .paged(let page)):
            [nil, page.destination.name].contains(name) && [nil, page.destination.channel].contains(channel)
                && [nil, page.after].contains(after)
        case (.step, _), (.command, _), (.notice, _), (.page, _): false
        }
    }

    /// The form shown in reports.
    var text: String {
        switch self {
        case .gap: "..."
        case .step(let name): name
        case .command(let node, let summary): "\(node?.text ?? "engine"): \(summary)"
        case .notice(let channel, let severity, let says):
            [severity?.rawValue, channel.map { "to \($0)" }, says.map { "'\($0)'" }].compactMap { $0 }
                .joined(separator: " ")
        case .page(let name, let channel, let after):
            [name, channel.map { "via \($0)" }, after.map { "after \($0)" }].compactMap { $0 }.joined(separator: " ")
        }
    }
}

extension String {
    /// The text on one line, with white space collapsed.
    var onOneLine: String {
        self.split { $0 == " " || $0.isNewline }.joined(separator: " ")
    }
}
