// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// Changes that follow each other on the same nodes, and their repeats on further nodes.
struct ForecastStage {
    /// The first change, with all nodes.
    private var work: ForecastWork
    private var verbs: [String]
    /// The words for the repeats, if there are any.
    private var manner = ""

    private init(_ work: ForecastWork) {
        (self.work, self.verbs) = (work, [work.verb])
    }

    /// Groups commands without changing their order, so that a roll does not read like a full stop.
    static func all(of commands: [ForecastWork]) -> [Self] {
        let steps = Self.joining(commands.map(Self.init)) { last, next in
            guard last.verbs == next.verbs else { return false }
            last.work.add(next.work)
            return true
        }
        let passes = Self.joining(steps) { last, next in
            guard last.work.nodes == next.work.nodes, !next.work.nodes.isEmpty else { return false }
            last.verbs += next.verbs
            return true
        }
        return Self.joining(passes) { last, next in
            guard last.verbs == next.verbs else { return false }
            let isBatched = next.work.nodes.count > 1 || last.manner.isEmpty && last.work.nodes.count > 1
            last.manner = isBatched ? " in batches" : last.manner.isEmpty ? " in turn" : last.manner
            last.work.add(next.work)
            return true
        }
    }

    private static func joining(_ stages: [Self], by absorbs: (inout Self, Self) -> Bool) -> [Self] {
        stages.reduce(into: []) { joined, next in
            if joined.isEmpty || !absorbs(&joined[joined.count - 1], next) {
                joined.append(next)
            }
        }
    }

    var text: String {
        guard self.verbs.count > 1, let nodes = self.work.nodesText else {
            return self.work.text
        }
        let steps = self.verbs.map { $0.trimmingPrefix("run ").dropLast($0.hasSuffix(" on") ? 3 : 0) }
        return "work on \(nodes)\(self.manner) (\(steps.joined(separator: ", ")))"
    }
}
