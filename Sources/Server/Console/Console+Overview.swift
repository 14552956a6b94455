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
    /// The number of problems that are shown without a click, unless there are more outages.
    private static let unfoldedLimit = 4
    private static let searchLimit = 200
    /// The states of the runs that wait for an operator.
    static let urgentStates = [
        "waiting_for_approval", "waiting_for_answer", "paused", "in_doubt", "ended_in_doubt", "stopped",
    ]

    func overview(_ visit: Visit) async throws -> HTTPAnswer {
        let (principal, search) = (visit.principal, visit[search: "nodes"])
        guard (search?.utf8.count ?? 0) <= Self.searchLimit else {
            throw ControlFailure(.invalid, "the search for nodes has more than \(Self.searchLimit) bytes; shorten it")
        }
        let cluster = visit[query: "cluster"]
        func runs(_ state: String?, limit: Int = Self.listLimit) async throws -> [RunEntry] {
            try await self.control.runs(RunQuery(state: state, cluster: cluster, limit: limit), as: principal).runs
        }
        // Each state is read separately, so that many running runs cannot hide one that waits.
        var urgent: [RunEntry] = []
        for state in Self.urgentStates {
            urgent += try await runs(state)
        }
        let active = try await runs("unfinished")
        let recent = try await runs(nil, limit: Self.recentLimit).filter { $0.outcome != nil }
        let status = try await self.control.status(of: cluster, as: principal)
        let freezes = status.freezes.map { freeze -> Fields in
            let resource = freeze.cluster ?? Permission.everything
            return [
                "cluster": freeze.cluster, "by": freeze.by, "reason": freeze.reason.printableLines,
                "since": Fields.time(freeze.since),
                "lifting": Fields(
                    lacking: principal.may(.freeze, on: resource) ? nil : Permission(.freeze, on: resource),
                    for: principal
                ),
            ]
        }
        let channels = try await self.control.channels(as: principal).compactMap { channel -> Fields? in
            channel.warning.map { ["name": channel.name.printable, "warning": Fields.sentence($0)] }
        }
        let (cards, holds) = IncidentCard.all(in: status, waiting: urgent)
        let count = cards.count(where: \.needsOperator)
        let unfolded = max(Self.unfoldedLimit, cards.count(where: \.isOutage))
        var problems: [Fields] = []
        for var card in cards.prefix(unfolded + Self.listLimit) {
            for run in card.runs where run.state == "paused" {
                card.pauses[run.run] = try? await self.control.run(run.run, from: nil, as: principal).pause?.reason
            }
            problems.append(Fields(card, for: principal))
        }
        let omitted = cards.count - problems.count + status.omittedProblems
        let triggers = try await self.control.triggers(as: principal)
        let mayReadNodes = principal.may(.read, on: "nodes", in: .anyCluster)
        let maps = mayReadNodes ? try await self.maps(for: principal, in: cluster, search: search) : []
        let folded = Array(problems.dropFirst(unfolded))
        let (mayFreeze, mayMaintain) = (principal.may(.freeze, on: nil), principal.may(.maintain, on: nil))
        let fields: Fields = [
            "isOverview": true, "clusterSwitch": await self.clusterSwitch(visit, address: "?"),
            "problems": Array(problems.prefix(unfolded)), "folded": folded,
            "foldedCount": folded.isEmpty ? nil : folded.count.counted("more problem"),
            "omittedProblems": omitted > 0 ? omitted : nil, "isCalm": problems.isEmpty,
            "active": active.isEmpty ? nil : Self.table(active), "recent": Self.table(recent), "channels": channels,
            "maps": maps,
            "mayReadNodes": mayReadNodes, "search": search?.printable, "freezes": freezes,
            "triggers": Fields.triggers(triggers.runbooks), "hasTriggers": !triggers.runbooks.isEmpty,
            "unmatched": triggers.unmatched.compactMap { Fields.sentence($0) },
            "holds": holds.map { Self.fields(of: $0, for: principal) },
            "maintaining": Fields(lacking: mayMaintain ? nil : Permission(.maintain, on: "nodes"), for: principal),
            "freezing": Fields(lacking: mayFreeze ? nil : Permission(.freeze), for: principal),
            "offersAll": !mayFreeze || principal.may(.freeze, on: Permission.everything),
            "freezable": status.nodes.map(\.cluster).filter { principal.may(.freeze, on: $0) },
        ]
        let filters = [("nodes", search), ("cluster", cluster)].compactMap { name, value in
            value.map { "\(name)=\($0.percentEncoded)" }
        }
        return visit.page(
            "overview",
            title: count == 0 ? "Overview" : "(\(count)) Overview",
            fields,
            live: filters.isEmpty ? "" : "?" + filters.joined(separator: "&")
        )
    }

    private func maps(for principal: Principal, in cluster: String?, search: String?) async throws -> [Fields] {
        let all = try await self.control.nodes(as: principal).filter { cluster == nil || $0.cluster == cluster }
        let quorums = try await self.control.quorums(as: principal)
        let nodes = search.map { NodeMap.search(all, for: $0) } ?? all
        return Dictionary(grouping: nodes, by: \.cluster).sorted { $0.key < $1.key }.map { cluster, nodes in
            Fields(cluster: cluster, nodes: nodes, quorums: quorums.filter { $0.cluster == cluster }, search: search)
        }
    }

    /// The values of the template `run-table`.
    static func table(_ runs: [RunEntry]) -> Fields {
        ["hasRuns": !runs.isEmpty, "runs": runs.map { Fields($0) }]
    }

    func freeze(_ visit: Visit) async throws -> HTTPAnswer {
        let request = DaemonRequest.freeze(
            because: try visit.form.required("reason"),
            cluster: visit.form["cluster"]
        )
        _ = try await self.control.perform(request, as: visit.principal)
        return visit.redirect(to: "")
    }

    func acknowledgeProblem(_ visit: Visit) async throws -> HTTPAnswer {
        _ = try await self.control.perform(.acknowledge(run: visit[path: "problem"], because: ""), as: visit.principal)
        return visit.redirect(to: "?done=acknowledged")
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
