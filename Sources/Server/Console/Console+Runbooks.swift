// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import HTTPService
import RunVocabulary
import WebAPI

/// The list of runbooks, a runbook's page, and simulating.
extension Console {
    /// The start of the name of a query item that fills in a parameter.
    private static let prefillPrefix = "with."

    func runbookList(_ visit: Visit) async throws -> HTTPAnswer {
        let query = CatalogueQuery(search: visit[search: "q"], cluster: visit[query: "cluster"])
        let runbooks = try await self.control.runbooks(query, as: visit.principal)
        let groups = Dictionary(grouping: runbooks) { $0.group ?? "" }.sorted { $0.key < $1.key }.map {
            name,
            entries -> Fields in
            ["group": name.isEmpty ? nil : name.printable, "runbooks": entries.map(Self.fields(ofRunbook:))]
        }
        let address = "runbooks?\(query.search.map { "q=\($0.percentEncoded)&" } ?? "")"
        let fields: Fields = [
            "isRunbooks": true, "groups": groups, "hasRunbooks": !groups.isEmpty, "q": query.search,
            "cluster": query.cluster,
            "clusterSwitch": await self.clusterSwitch(visit, address: address),
        ]
        return visit.page("runbooks", title: "Runbooks", fields)
    }

    /// Shows a runbook, with the properties for the values of the form, the query or the defaults.
    func runbookPage(
        _ visit: Visit,
        refusal: ControlFailure? = nil,
        simulation: SimulationSummary? = nil
    ) async throws -> HTTPAnswer {
        let (name, principal) = (visit[path: "runbook"], visit.principal)
        let runbook = try await self.control.runbook(name, as: principal)
        var form = visit.form
        for prefix in [Self.prefillPrefix, Form.valuePrefix] {
            for (key, value) in visit.request.query where key.hasPrefix(prefix) {
                form.suggest(value, for: String(key.dropFirst(prefix.count)))
            }
        }
        let cluster = form["cluster"] ?? visit[query: "cluster"] ?? runbook.summary.clusters.first
        let options = RunOptions(cluster: cluster, parameters: form.typedValues(for: runbook.parameters))
        let forbidden = runbook.summary.clusters.filter { !principal.may(.start, on: name, in: .cluster($0)) }
        let mayStart = runbook.summary.mayStart && (forbidden.isEmpty || forbidden != runbook.summary.clusters)
        let clusters = runbook.summary.clusters.map { choice -> Fields in
            let lacking = mayStart && forbidden.contains(choice) ? Permission(.start, on: name, in: choice) : nil
            return ["text": choice, "isSelected": choice == cluster, "lacking": lacking?.text]
        }
        let runs = try await self.control.runs(RunQuery(runbook: name, limit: Fields.chartedRunLimit), as: principal)
            .runs
        let inputs = runbook.parameters.filter { $0.type != "secret" && $0.isFixed != true }.map {
            Fields($0, in: form)
        }
        var fields: Fields = [
            "isRunbooks": true, "runbook": Self.fields(ofRunbook: runbook.summary), "source": runbook.source,
            "inputs": inputs, "paragraphs": Fields.prose(runbook.description),
            "hasClusters": clusters.count > 1, "clusterChoices": clusters, "refusal": refusal?.detail,
            "items": Fields.outline(try await self.control.outline(of: name, as: principal)),
            "lastRun": runs.first.map { Fields($0) },
            "durations": Fields(durationsOf: runs, in: LocalZone(visit.request.cookie(LocalZone.cookie))),
            "start": Fields(lacking: mayStart ? nil : Permission(.start, on: name), for: principal),
            "scenario": simulation?.scenario ?? form["scenario"],
            "simulation": simulation.map(Self.fields(ofSimulation:)),
        ]
        do throws(ControlFailure) {
            fields["properties"] = Fields(try await self.control.properties(of: .runbook(name, options), as: principal))
        } catch {
            // A field that has not been filled in yet is no fault.
            let isUnfinished = runbook.parameters.contains {
                $0.type != "secret" && $0.isFixed != true && $0.defaultText == nil
                    && options.parameters?[$0.name] == nil
            }
            fields["planProblem"] = refusal == nil && !isUnfinished ? error.detail : nil
        }
        return visit.page(
            "runbook",
            title: runbook.summary.title,
            fields,
            live: Self.address(ofRunbook: name, with: options),
            status: refusal?.httpStatus ?? 200
        )
    }

    /// Returns the address of a runbook's page with its form filled in.
    static func address(ofRunbook name: String, with options: RunOptions) -> String {
        let values = (options.parameters ?? [:]).sorted { $0.key < $1.key }.map {
            "&\(Self.prefillPrefix)\($0.key.percentEncoded)=\($0.value.percentEncoded)"
        }
        return "runbooks/\(name.percentEncoded)?cluster=\((options.cluster ?? "").percentEncoded)\(values.joined())"
    }

    func parameters(in visit: Visit) async throws -> [String: String] {
        let runbook =
            visit.form.hasEmptyValue ? try await self.control.runbook(visit[path: "runbook"], as: visit.principal) : nil
        return visit.form.typedValues(for: runbook?.parameters ?? [])
    }

    func simulate(_ visit: Visit) async throws -> HTTPAnswer {
        let (form, values) = (visit.form, try await self.parameters(in: visit))
        let options = SimulationOptions(
            cluster: form["cluster"],
            parameters: values,
            scenario: form["scenario"]
        )
        let summary: SimulationSummary
        do throws(ControlFailure) {
            summary = try await self.control.simulate(visit[path: "runbook"], options, as: visit.principal)
        } catch {
            return try await self.runbookPage(visit, refusal: error)
        }
        return try await self.runbookPage(visit, simulation: summary)
    }

    static func fields(ofRunbook runbook: RunbookEntry) -> Fields {
        [
            "name": runbook.name, "title": runbook.title, "severity": runbook.severity, "autonomy": runbook.autonomy,
            "clusters": runbook.clusters.joined(separator: ", "), "mayStart": runbook.mayStart,
            "skipped": runbook.skippedTimes?.counted("time"),
            "schedules": runbook.schedules?.joined(separator: ", "), "next": runbook.nextRunText,
            "last": runbook.lastRun.map { Fields($0) },
        ]
    }

    private static func fields(ofSimulation summary: SimulationSummary) -> Fields {
        let buckets = summary.histogram.map { bucket -> Fields in
            ["from": Milliseconds(bucket.fromMilliseconds).description, "count": bucket.count]
        }
        let paths = summary.paths.map { path -> Fields in
            [
                "count": path.count, "state": Fields.state(path.ending), "steps": path.steps.joined(separator: " → "),
                "failure": path.reason,
            ]
        }
        return [
            "runs": summary.runs, "succeeded": summary.succeeded, "harmed": summary.harmed,
            "p50": Fields.duration(summary.p50Milliseconds), "p95": Fields.duration(summary.p95Milliseconds),
            "max": Fields.duration(summary.maxMilliseconds), "tallest": summary.histogram.map(\.count).max(),
            "buckets": buckets, "paths": paths, "assumptions": summary.assumptions,
            "omittedRules": summary.omittedStartRules,
        ]
    }
}
