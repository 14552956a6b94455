// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI

/// The changes that an approval allows, in a few lines.
struct ChangeSummary: Equatable {
    struct Line: Equatable {
        /// `Will` or `May`, with a verb.
        let action: String
        let place: String
        /// The titles of its steps.
        let steps: [String]
    }

    private static let lineLimit = 4
    /// The verb of each effect, the most harmful first.
    private static let verbs: [(effect: String, verb: String)] = [
        ("wipes", "wipe data on"), ("promotes", "promote"), ("moves_data", "move data on"), ("fences", "fence"),
        ("stops", "stop"), ("restarts", "restart"), ("starts", "start"), ("changes", "change"),
    ]

    /// In the order of the runbook.
    let lines: [Line]
    /// The number of steps that the lines leave out, which are the least harmful.
    let omitted: Int

    init(_ changes: [PlannedChange]) {
        var found: [(position: Int, line: Line)] = []
        for (effect, verb) in Self.verbs {
            for isCertain in [true, false] {
                let group = changes.filter { $0.effect == effect && $0.isCertain == isCertain }
                for part in [group.filter { $0.nodes != nil }, group.filter { $0.nodes == nil }] {
                    guard let first = part.first, let position = changes.firstIndex(of: first) else {
                        continue
                    }
                    let action = "\(isCertain ? "Will" : "May") \(first.nodes == nil ? "send" : verb)"
                    let place = first.nodes == nil ? Self.kinds(of: part, effect) : Self.place(of: part)
                    found.append((position, Line(action: action, place: place, steps: part.map(\.title))))
                }
            }
        }
        self.lines = found.prefix(Self.lineLimit).sorted { $0.position < $1.position }.map { $0.line }
        self.omitted = found.dropFirst(Self.lineLimit).reduce(0) { $0 + $1.line.steps.count }
    }

    /// Describes steps that name no node.
    private static func kinds(of changes: [PlannedChange], _ effect: String) -> String {
        let local = changes.contains { !$0.isRequest } ? ["a local command"] : []
        let requests = changes.contains { $0.isRequest } ? ["a request"] : []
        return "\((local + requests).joined(separator: " and ")) (\(effect.replacing("_", with: " ")))"
    }

    /// Names the nodes that the steps act on, beginning with those of the first step.
    private static func place(of changes: [PlannedChange]) -> String {
        var seen: Set<String> = []
        let known = changes.filter { $0.atMost == nil }.flatMap { $0.nodes ?? [] }.filter { seen.insert($0).inserted }
        let open = changes.filter { $0.atMost != nil }
        let candidates = open.flatMap { $0.nodes ?? [] }.filter { seen.insert($0).inserted }
        var places = known.isEmpty ? [] : [known.brief]
        if open.contains(where: { $0.nodes?.isEmpty ?? true }) {
            places.append("nodes that are chosen later")
        } else if !candidates.isEmpty {
            let most = open.compactMap(\.atMost).reduce(0, +)
            places.append("\(most < candidates.count ? "up to \(most)" : "any") of \(candidates.brief)")
        }
        if changes.first?.atMost != nil {
            places.reverse()
        }
        return places.joined(separator: ", and ")
    }
}
