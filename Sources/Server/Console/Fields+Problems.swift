// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunVocabulary

/// The values of the template `overview-problem`.
extension Fields {
    private static let problemNodeLimit = 6
    private static let problemStates: [String: (word: String, tone: String)] = [
        "needs_operator": ("needs an operator", "bad"), "running": ("being healed", "busy"),
        "delayed": ("delayed", "held"), "pending": ("pending", "warn"),
    ]

    /// Describes a problem with its next action; `waiting` is its run, if that waits for an operator.
    init(problem: ProblemEntry, waiting: RunEntry?, onPageOf page: String? = nil) {
        let state = Self.problemStates[problem.state]
        let badge: Fields = ["word": state?.word ?? problem.state, "tone": state?.tone ?? "plain"]
        let others = problem.nodes.filter { $0 != page }
        var actions: [Fields] = []
        if let run = problem.run {
            actions.append(waiting.map { Self.action(for: $0) } ?? Self.action("Open the run", "runs/\(run)"))
        }
        if waiting == nil, page == nil, let node = others.first {
            actions.append(Self.action("Inspect \(node)", Self.address(ofNode: node)))
        }
        if actions.isEmpty, let runbook = problem.runbook, problem.source != "run" {
            let query = problem.cluster.map { "?cluster=\($0.percentEncoded)" } ?? ""
            actions.append(Self.action("Open the runbook", "runbooks/\(runbook.percentEncoded)\(query)"))
        }
        let nodes = others.prefix(others.count > 1 || waiting != nil ? Self.problemNodeLimit : 0).map {
            name -> Fields in
            ["name": name, "address": Self.address(ofNode: name)]
        }
        self = [
            "id": problem.id, "summary": problem.summary.printable,
            "detail": waiting?.title ?? problem.detail.printable,
            "runbook": problem.source == "run" ? nil : problem.runbook, "cluster": problem.cluster,
            "since": Fields.time(problem.since), "isClosable": problem.isClosable, "isPaging": problem.isPaging == true,
            "actions": actions, "nodes": nodes,
            "state": waiting.map { Fields.state($0.state) } ?? badge,
        ]
    }

    /// Describes a run that waits for an operator, and belongs to no problem.
    init(waiting run: RunEntry) {
        self = [
            "id": run.run, "summary": run.title, "detail": "Started by \(run.requestedBy)", "runbook": nil,
            "cluster": run.clusters.joined(separator: ", "), "since": Fields.time(run.createdAt), "isClosable": false,
            "isPaging": false,
            "actions": [Self.action(for: run)], "nodes": nil, "state": Fields.state(run.state),
        ]
    }

    private static func action(for run: RunEntry) -> Fields {
        switch run.state {
        case "waiting_for_approval": self.action("Review", "runs/\(run.run)/approval", isPrimary: true)
        case "waiting_for_answer": self.action("Answer", "runs/\(run.run)/approval", isPrimary: true)
        case "in_doubt", "ended_in_doubt": self.action("Settle", "runs/\(run.run)", isPrimary: true)
        default: self.action("Open the run", "runs/\(run.run)")
        }
    }

    private static func action(_ label: String, _ address: String, isPrimary: Bool = false) -> Fields {
        ["label": label, "address": address, "isPrimary": isPrimary]
    }
}
