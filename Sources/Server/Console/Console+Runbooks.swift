// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import HTTPService
import RunVocabulary
import WebAPI

/// The list of runbooks, a runbook's page, starting and simulating.
extension Console {
    private static let historyLimit = 10

    func runbookList(_ visit: Visit) async throws -> HTTPAnswer {
        let runbooks = try await self.control.runbooks(as: visit.principal)
        return visit.page(
            "runbooks",
            title: "Runbooks",
            ["isRunbooks": true, "runbooks": runbooks.map(Self.fields(ofRunbook:))]
        )
    }

    /// Shows a runbook, with the plan and the properties for the form's values or the defaults.
    func runbookPage(
        _ visit: Visit,
        refusal: ControlFailure? = nil,
        simulation: SimulationSummary? = nil
    ) async throws -> HTTPAnswer {
        let (name, principal, form) = (visit[path: "runbook"], visit.principal, visit.form)
        let runbook = try await self.control.runbook(name, as: principal)
        // A live update names the values in its query, so that it asks for the same properties.
        let queried = visit.request.query.filter { $0.key.hasPrefix(Form.valuePrefix) }
        let values = form.typedValues.merging(
            queried.map { (String($0.key.dropFirst(Form.valuePrefix.count)), $0.value) }
        ) { first, _ in first }
        let cluster = form["cluster"] ?? visit[query: "cluster"] ?? runbook.summary.clusters.first
        let options = RunOptions(cluster: cluster, parameters: values)
        let clusters = runbook.summary.clusters.map { choice -> Fields in
            ["text": choice, "isSelected": choice == cluster]
        }
        var fields: Fields = [
            "isRunbooks": true, "runbook": Self.fields(ofRunbook: runbook.summary), "source": runbook.source,
            "inputs": runbook.parameters.filter { $0.type != "secret" && $0.isFixed != true }.map {
                Fields($0, in: form)
            },
            "paragraphs": Fields.prose(runbook.description),
            "hasClusters": clusters.count > 1, "clusterChoices": clusters, "key": Self.randomText(),
            "refusal": refusal?.detail,
            "mayForce": refusal?.kind == .conflict && visit.request.path.hasSuffix("/start"),
            "graph": GraphLayout(try await self.control.graph(of: .runbook(name, options), as: principal)).fields,
            "history": Self.table(
                try await self.control.runs(RunQuery(runbook: name, limit: Self.historyLimit), as: principal).runs
            ),
            "scenario": simulation?.scenario ?? form["scenario"],
            "simulation": simulation.map(Self.fields(ofSimulation:)),
        ]
        do throws(ControlFailure) {
            let plan = try await self.control.plan(name, options, as: principal)
            let outline: Fields = [
                "best": Fields.duration(plan.bestMilliseconds), "worst": Fields.duration(plan.worstMilliseconds),
                "steps": plan.steps.map { Fields($0) },
            ]
            fields["plan"] = outline
            fields["properties"] = Fields(try await self.control.properties(of: .runbook(name, options), as: principal))
        } catch {
            fields["planProblem"] = error.detail
        }
        let query = values.map { "&\(Form.valuePrefix)\($0.key.percentEncoded)=\($0.value.percentEncoded)" }.joined()
        return visit.page(
            "runbook",
            title: runbook.summary.title,
            fields,
            live: "runbooks/\(name.percentEncoded)?cluster=\((cluster ?? "").percentEncoded)\(query)",
            status: refusal?.httpStatus ?? 200
        )
    }

    /// Starts a run.
    ///
    /// The form's key makes a double click or a resubmitted form start only one.
    func start(_ visit: Visit) async throws -> HTTPAnswer {
        let form = visit.form
        let options = RunOptions(cluster: form["cluster"], parameters: form.typedValues, force: form["force"] != nil)
        do throws(ControlFailure) {
            let run = try await self.control.start(
                visit[path: "runbook"],
                options,
                idempotencyKey: form.required("key"),
                as: visit.principal
            )
            return visit.redirect(to: "runs/\(run.run)")
        } catch {
            return try await self.runbookPage(visit, refusal: error)
        }
    }

    func simulate(_ visit: Visit) async throws -> HTTPAnswer {
        let form = visit.form
        let options = SimulationOptions(
            cluster: form["cluster"],
            parameters: form.typedValues,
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

    private static func fields(ofRunbook runbook: RunbookEntry) -> Fields {
        [
            "name": runbook.name, "title": runbook.title, "severity": runbook.severity, "autonomy": runbook.autonomy,
            "clusters": runbook.clusters.joined(separator: ", "), "mayStart": runbook.mayStart,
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
        ]
    }
}
