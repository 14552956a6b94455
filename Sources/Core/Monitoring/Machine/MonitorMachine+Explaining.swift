// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
package import RunVocabulary

/// Writes the answer of `selfheal why`: a line for each runbook or node, with its details indented below.
extension MonitorMachine {
    /// Explains a runbook, a node or, without a name, every runbook; returns `nil` if there is none.
    package func explanation(of name: String?, at moment: Instant) -> String? {
        var lines: [String]
        if let name, self.watchedRunbooks.contains(name) {
            lines = self.lines(about: name, at: moment) + self.earlierDecisions(on: name, at: moment)
        } else if let name {
            lines = self.lines(about: NodeName(name), at: moment)
        } else {
            lines = self.watchedRunbooks.flatMap { self.lines(about: $0, at: moment) } + self.startOrder(at: moment)
        }
        // A hold or a freeze concerns several runbooks, and is described once.
        lines = lines.reduce(into: []) { kept, line in
            let detail = line.dropFirst(Self.indent.count)
            if !line.hasPrefix(Self.indent) || !kept.contains(where: { $0.contains(detail) }) {
                kept.append(line)
            }
        }
        return lines.isEmpty ? nil : lines.joined(separator: "\n")
    }

    private static let indent = "    "

    private func lines(about runbook: String, at moment: Instant) -> [String] {
        let runs = self.unended(of: runbook).map {
            "in progress: run \($0.run)\($0.isWaiting ? " (waiting for an operator or a lock)" : "")"
        }
        let decision = self.decision(on: runbook)
        let state = decision.map { decision in
            let isPast = !decision.kind.isIdle && decision.kind != .held
            let age = isPast ? " \(moment.elapsed(since: decision.at).rounded) ago" : ""
            return "\(decision.kind.word)\(age): \(decision.reason)" + (decision.rule.map { " (rule '\($0)')" } ?? "")
        }
        let freeze = decision?.kind == .held ? nil : self.freeze.map { "no run can start now: \($0.text)" }
        let hasCondition = self.runbooks.first { $0.name == runbook }?.scope.isEmpty == false
        // Before the first results, every node's state is unknown for the same reason.
        let outlook = decision == nil && hasCondition ? [] : self.outlookParts(of: runbook)
        return ["\(runbook): \(state ?? (hasCondition ? "no probe results yet" : "quiet"))"]
            + (runs + outlook + [freeze].compactMap { $0 }).map { Self.indent + $0 }
    }

    private func lines(about node: NodeName, at moment: Instant) -> [String] {
        guard self.schedule.nodes.contains(node) else {
            return []
        }
        let problems = self.openProblems.filter { $0.nodes.contains(node) }.flatMap {
            ["problem \($0.id): \($0.summary)"]
                + ($0.state == .needsOperator && !$0.detail.hasPrefix("no watched runbook") ? [$0.detail] : [])
        }
        let runbooks = self.runbooks.filter { $0.scope.contains(node) }.map(\.name)
        let details =
            problems + [self.nodes[node].stored.work.first?.text ?? self.nodes.lapse(on: node)].compactMap { $0 }
            + (runbooks.isEmpty ? ["no watched runbook has a condition on it"] : [])
        return ["\(node) \(self.nodes[node].text)"] + details.map { Self.indent + $0 }
            + runbooks.flatMap { self.lines(about: $0, at: moment) }
    }

    /// Returns a runbook's earlier decisions, newest first.
    private func earlierDecisions(on runbook: String, at moment: Instant) -> [String] {
        let current = self.decision(on: runbook)
        return (self.history.decisions[runbook] ?? []).reversed().filter { $0.reason != current?.reason }.map {
            "\(Self.indent)previously, \(moment.elapsed(since: $0.at).rounded) ago: \($0.kind.word): \($0.reason)"
        }
    }

    /// Returns the delayed starts in their order, if there are several.
    private func startOrder(at moment: Instant) -> [String] {
        let places = self.queue.enumerated().map { place, waiting in
            let span = moment.elapsed(since: waiting.since).rounded
            return "\(place + 1). \(waiting.runbook) (\(waiting.severity.rawValue), for \(span))"
        }
        return places.count > 1 ? ["delayed runbooks start in this order: \(places.joined(separator: ", "))"] : []
    }
}
