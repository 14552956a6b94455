// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import HTTPService
import RunVocabulary
import WebAPI

/// The history: a search of the runs, below plots of the problems.
extension Console {
    private static let outcomeFilters = [
        "succeeded", "not_needed", "failed", "escalated", "cancelled", "unfinished", "waiting_for_approval",
        "waiting_for_answer", "paused", "in_doubt",
    ]

    func runList(_ visit: Visit) async throws -> HTTPAnswer {
        let zone = LocalZone(visit.request.cookie(LocalZone.cookie))
        let text = visit[search: "q"]
        var query = RunQuery(
            runbook: visit[query: "only"],
            state: visit[query: "outcome"],
            before: visit[query: "before"]
        )
        (query.search, query.node) = (text, visit[search: "node"])
        (query.cluster, query.details) = (visit[query: "cluster"], true)
        query.scheduled = visit[query: "scheduled"].flatMap { Bool($0) }
        query.since = zone.time(visit[query: "since"], isEnd: false)
        query.until = zone.time(visit[query: "until"], isEnd: true)
        let filters: KeyValuePairs<String, String?> = [
            "only": query.runbook, "q": text, "node": query.node, "outcome": query.state,
            "since": visit[query: "since"], "until": visit[query: "until"], "scheduled": query.scheduled?.description,
        ]
        let pairs = filters.compactMap { name, value in value.map { "\(name)=\($0.percentEncoded)&" } }
        let cluster = query.cluster.map { "cluster=\($0.percentEncoded)&" } ?? ""
        func address(before: String?) -> String {
            "runs?\(pairs.joined())\(cluster)before=\((before ?? "").percentEncoded)"
        }
        var fields: Fields = [
            "isRuns": true, "q": text, "only": query.runbook, "node": query.node, "zone": zone.name,
            "since": visit[query: "since"], "until": visit[query: "until"], "isFiltered": !pairs.isEmpty,
            "cluster": query.cluster, "hidesSchedules": query.scheduled == false,
            "clusterSwitch": await self.clusterSwitch(visit, address: "runs?\(pairs.joined())"),
            "outcomes": Self.outcomeFilters.map { state -> Fields in
                ["value": state, "state": Fields.state(state), "isSelected": state == query.state]
            },
        ]
        do throws(ControlFailure) {
            let page = try await self.control.runs(query, as: visit.principal)
            fields["list"] = Self.table(page.runs)
            fields["older"] = page.next.map { address(before: $0) }
            fields["note"] = page.note
            if Set(page.runs.map(\.runbook)).count == 1, query.runbook != nil || text != nil && page.runs.count > 1 {
                fields["durations"] = Fields(durationsOf: page.runs, in: zone)
            }
            if query.before == nil {
                let history = try await self.control.problemHistory(query, as: visit.principal)
                let period = try query.period(at: Instant(milliseconds: history.at))
                let plot = ProblemPlot(history, period: period, offset: zone.milliseconds)
                // A job has no outages, and a search for it should not report on them.
                if !plot.incidents.isEmpty || query.runbook == nil && text == nil {
                    fields["plot"] = Fields(plot, completeSince: history.completeSince, in: zone)
                }
                fields["otherOpen"] = history.otherOpen > 0 && pairs.isEmpty ? history.otherOpen : nil
            }
        } catch {
            guard error.httpStatus == 400 else {
                throw error
            }
            fields["refusal"] = error.detail
            return visit.page("runs", title: "History", fields, status: error.httpStatus)
        }
        // A node filter reads journals, which is too slow to repeat after every event.
        let live = query.node == nil ? address(before: query.before) : nil
        return visit.page("runs", title: "History", fields, live: live)
    }
}
