// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import HTTPService
import RunVocabulary
import WebAPI

/// The overview, and freezing.
extension Console {
    /// The number of runs in each list of the overview.
    private static let listLimit = 100
    private static let recentLimit = 8
    /// The number of nodes in one state above which their names are folded.
    private static let unfoldedLimit = 24
    private static let healthOrder = ["down", "unknown", "up", "unmonitored"]

    func overview(_ visit: Visit) async throws -> HTTPAnswer {
        let principal = visit.principal
        func runs(_ state: String?, limit: Int = Self.listLimit) async throws -> [RunEntry] {
            try await self.control.runs(RunQuery(state: state, limit: limit), as: principal).runs
        }
        // Each state is read separately, so that many running runs cannot hide one that waits.
        var urgent: [RunEntry] = []
        for state in ["waiting_for_approval", "waiting_for_answer", "paused", "in_doubt", "ended_in_doubt", "stopped"] {
            urgent += try await runs(state)
        }
        let active = try await runs("unfinished")
        let recent = try await runs(nil, limit: Self.recentLimit).filter { $0.outcome != nil }
        let nodes =
            principal.may(.read, on: "nodes", in: .anyCluster) ? try await self.control.nodes(as: principal) : []
        let clusters = Set(nodes.map(\.cluster)).sorted()
        let freezes = try await self.control.freezes(as: principal).map { freeze -> Fields in
            [
                "cluster": freeze.cluster, "by": freeze.by, "reason": freeze.reason.printable,
                "since": Fields.time(freeze.since),
                "mayLift": principal.may(.freeze, on: freeze.cluster ?? Permission.everything),
            ]
        }
        let channels = try await self.control.channels(as: principal).compactMap { channel -> Fields? in
            channel.warning.map { ["name": channel.name.printable, "warning": $0.printable] }
        }
        let status = try await self.control.status(of: nil, as: principal)
        let problems = status.problems.prefix(Self.listLimit).map { Self.fields(of: $0) }
        let count =
            urgent.count
            + status.problems.count { problem in
                problem.state == "needs_operator" && !urgent.contains { $0.run == problem.run }
            }
        let fields: Fields = [
            "problems": problems, "isCalm": urgent.isEmpty && problems.isEmpty,
            "isOverview": true, "urgent": urgent.map { Fields($0) }, "active": Self.table(active),
            "recent": Self.table(recent), "channels": channels,
            "groups": Self.groups(of: nodes), "freezes": freezes, "why": await self.explanation(for: principal),
            "holds": status.holds.map { Self.fields(of: $0) }, "mayMaintain": principal.may(.maintain, on: nil),
            "mayFreeze": principal.may(.freeze, on: nil),
            "mayFreezeAll": principal.may(.freeze, on: Permission.everything),
            "freezable": clusters.filter { principal.may(.freeze, on: $0) },
        ]
        return visit.page(
            "overview",
            title: count == 0 ? "Overview" : "(\(count)) Overview",
            fields,
            live: ""
        )
    }

    private static func fields(of problem: ProblemEntry) -> Fields {
        [
            "id": problem.id, "summary": problem.summary.printable,
            "detail": problem.detail.isEmpty ? nil : problem.detail.printable,
            "runbook": problem.source == "run" ? nil : problem.runbook, "cluster": problem.cluster, "run": problem.run,
            "since": Fields.time(problem.since), "isClosable": problem.isClosable,
            "tone": problem.state == "needs_operator" ? "bad" : "busy",
        ]
    }

    /// The values of the template `run-table`.
    static func table(_ runs: [RunEntry]) -> Fields {
        ["hasRuns": !runs.isEmpty, "runs": runs.map { Fields($0) }]
    }

    /// Returns why each trigger is pending or suppressed, or the reason that the caller cannot see that.
    private func explanation(for principal: Principal) async -> String {
        do {
            return try await self.control.perform(.why(runbook: nil), as: principal).text.printableLines
        } catch {
            return error.detail
        }
    }

    /// Groups nodes by cluster and datacenter, with unhealthy nodes first.
    private static func groups(of nodes: [NodeStatus]) -> [Fields] {
        let groups = Dictionary(grouping: nodes) { [$0.cluster, $0.datacenter] }
        return groups.sorted { $0.key.lexicographicallyPrecedes($1.key) }.map { key, nodes in
            let byHealth = Dictionary(grouping: nodes, by: \.health)
            let states = self.healthOrder.compactMap { health -> Fields? in
                byHealth[health].map { nodes in
                    let list = nodes.map { node -> Fields in
                        ["name": node.name, "about": ([node.host] + node.roles).joined(separator: ", ")]
                    }
                    return [
                        "count": nodes.count, "state": Fields.state(health), "nodes": list,
                        "isLong": nodes.count > self.unfoldedLimit,
                        "id": (key + [health]).joined(separator: "/").percentEncoded,
                    ]
                }
            }
            return ["cluster": key[0], "datacenter": key[1] == key[0] ? nil : key[1], "states": states]
        }
    }

    func freeze(_ visit: Visit) async throws -> HTTPAnswer {
        let request = DaemonRequest.freeze(
            because: try visit.form.required("reason"),
            cluster: visit.form["cluster"],
            pauses: visit.form["pause"] != nil
        )
        _ = try await self.control.perform(request, as: visit.principal)
        return visit.redirect(to: "")
    }

    func closeProblem(_ visit: Visit) async throws -> HTTPAnswer {
        _ = try await self.control.perform(.closeProblem(visit[path: "problem"], because: ""), as: visit.principal)
        return visit.redirect(to: "")
    }

    func unfreeze(_ visit: Visit) async throws -> HTTPAnswer {
        let request: DaemonRequest = visit.form["cluster"].map { .unfreezeCluster($0) } ?? .unfreeze
        _ = try await self.control.perform(request, as: visit.principal)
        return visit.redirect(to: "")
    }
}
