// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunVocabulary

/// The current state of what a waiting run was started for.
struct Situation: Equatable {
    private(set) var headline: String
    private(set) var tone: String
    /// Whether the cause is over, so that the run may no longer be needed.
    private(set) var isOver = false
    /// The health of the rest of the run's clusters, or `nil` if the caller sees no monitored node.
    private(set) var context: String?

    /// Describes a run, given its open problem and the nodes of its clusters.
    ///
    /// `named` are the nodes that the run is about if its problem names none.
    init(of run: RunDetail, problem: ProblemEntry?, named: Set<String>, nodes: [NodeStatus]) {
        let failed = Set(problem?.nodes ?? [])
        let monitored = nodes.filter { $0.health != "unmonitored" }
        let subjects = monitored.filter { (failed.isEmpty ? named : failed).contains($0.name) }
        let failing = subjects.filter { $0.health != "up" }
        if !failing.isEmpty {
            (self.headline, self.tone) = (Self.troubles(of: failing), "bad")
        } else if !failed.isEmpty, subjects.count == failed.count {
            let names = subjects.map(\.name)
            (self.headline, self.tone) = ("\(names.brief) \(names.count == 1 ? "has" : "have") recovered", "good")
            self.isOver = true
        } else if let ended = run.causeEnded {
            (self.headline, self.tone) = ("The trigger has resolved: \(ended.printable)", "good")
            self.isOver = true
        } else if let problem, problem.source != "run" {
            (self.headline, self.tone) = (problem.summary.printable, "warn")
        } else {
            self.headline =
                run.cause == nil ? "\(run.summary.requestedBy) started this run" : "A trigger started this run"
            self.tone = "plain"
        }
        guard !monitored.isEmpty else {
            return
        }
        let shown = Set(failing.map(\.name))
        let others = monitored.filter { $0.health != "up" && !shown.contains($0.name) }
        let up = monitored.count { $0.health == "up" }
        self.context =
            "\(up) of \(monitored.count.counted("monitored node")) up"
            + (others.isEmpty ? "" : "; \(Self.troubles(of: others))")
    }

    private static func troubles(of nodes: [NodeStatus]) -> String {
        let down = nodes.filter { $0.health == "down" }.map(\.name)
        let unknown = nodes.filter { $0.health != "down" }.map(\.name)
        let sentences: [String?] = [
            down.isEmpty ? nil : "\(down.brief) \(down.count == 1 ? "is" : "are") down",
            unknown.isEmpty ? nil : "\(unknown.brief) \(unknown.count == 1 ? "has" : "have") unknown health",
        ]
        return sentences.compactMap { $0 }.joined(separator: "; ")
    }
}

extension [String] {
    /// The first few names, and the number of the others.
    var brief: String {
        let limit = self.count > 4 ? 3 : 4
        return self.prefix(limit).joined(separator: ", ")
            + (self.count > limit ? " and \(self.count - limit) more" : "")
    }
}
