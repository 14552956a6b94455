// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import HTTPService
import RunVocabulary
import WebAPI

/// The confirmation of a start, which has one key however often it is shown, and the start itself.
extension Console {
    /// The longest query of a confirmation's address; proxies refuse much longer ones.
    private static let queryLimit = 3_000

    /// Gives a new confirmation its key and an address, which the browser's Back button can show again.
    func openPlan(_ visit: Visit) async throws -> HTTPAnswer {
        let (name, values) = (visit[path: "runbook"], visit.form.query)
        guard values.utf8.count <= Self.queryLimit else {
            return try await self.planPage(visit)
        }
        let key = Self.randomText()
        let query = ["key=\(key)", "seal=\(visit.seal("\(name) \(key) \(values)"))", values].filter { !$0.isEmpty }
        return visit.redirect(to: "runbooks/\(name.percentEncoded)/plan?\(query.joined(separator: "&"))")
    }

    /// Shows a confirmation, or the run that it has started.
    func confirmationPage(_ request: Visit) async throws -> HTTPAnswer {
        var visit = request
        visit.form = visit.queryForm
        let (name, key, values) = (visit[path: "runbook"], visit.form["key"] ?? "", visit.form.query)
        let form = "runbooks/\(name.percentEncoded)?\(values)"
        if let run = try await self.control.run(startedWith: key, as: visit.principal) {
            return visit.page("started", title: run.title, ["isRunbooks": true, "run": Fields(run), "back": form])
        }
        // A dry run contacts the hosts, so a link from elsewhere only fills in the form.
        guard visit.form["seal"] == visit.seal("\(name) \(key) \(values)") else {
            return visit.redirect(to: form)
        }
        return try await self.planPage(visit)
    }

    /// Shows the plan for the form's values, with a form that starts exactly that plan.
    private func planPage(_ visit: Visit, refusal: ControlFailure? = nil) async throws -> HTTPAnswer {
        let (name, principal, form) = (visit[path: "runbook"], visit.principal, visit.form)
        let runbook = try await self.control.runbook(name, as: principal)
        let values = form.typedValues(for: runbook.parameters)
        let options = RunOptions(cluster: form["cluster"] ?? runbook.summary.clusters.first, parameters: values)
        let plan: PlanOutline
        do throws(ControlFailure) {
            plan = try await self.control.plan(name, options, as: principal)
        } catch {
            return try await self.runbookPage(visit, refusal: refusal ?? error)
        }
        let defaults = runbook.parameters.compactMap { field in field.defaultText.map { (field.name, $0) } }
        let clusters = options.cluster.map { [$0] } ?? []
        let mayStart = runbook.summary.mayStart && principal.may(.start, on: name, inEach: clusters)
        let (preview, problem) =
            mayStart ? await self.preview(of: name, options, as: principal) : (nil, nil)
        let (hosts, isSame) = (plan.hosts ?? [], form["confirmation"].map { $0 == plan.confirmation } ?? true)
        let gates = plan.steps.filter { $0.verb == "approve" }.count
        let fields: Fields = [
            "isRunbooks": true, "runbook": Self.fields(ofRunbook: runbook.summary), "cluster": options.cluster,
            "back": Self.address(ofRunbook: name, with: options), "refusal": refusal?.detail,
            "mayForce": refusal?.kind == .conflict && refusal?.help != ControlFailure.settleFirst && isSame,
            "key": form["key"] ?? Self.randomText(),
            "digest": plan.confirmation,
            "given": values.sorted { $0.key < $1.key }.map { pair -> Fields in
                ["name": Form.valuePrefix + pair.key, "value": pair.value]
            },
            "parameters": Fields.pairs(values.merging(defaults) { given, _ in given }),
            "hostCount": hosts.isEmpty ? nil : hosts.count.counted("node"),
            "hosts": hosts.map { NodeName($0) }.abbreviatedList,
            "irreversible": plan.steps.filter(\.irreversible).map { $0.title ?? $0.step }.joined(separator: "; "),
            "approvals": gates > 0 ? gates.counted("step") : nil,
            "best": plan.bestMilliseconds > 0 ? Fields.duration(plan.bestMilliseconds) : nil,
            "worst": Fields.duration(plan.worstMilliseconds),
            "preview": preview.map { Fields($0) }, "previewProblem": problem,
            "steps": plan.steps.map { Fields($0) },
            "start": Fields(lacking: mayStart ? nil : Permission(.start, on: name), for: principal),
        ]
        return visit.page("plan", title: "Plan: \(runbook.summary.title)", fields, status: refusal?.httpStatus ?? 200)
    }

    /// Starts a run.
    ///
    /// The form's key makes a double click or a resubmitted form start only one.
    func start(_ visit: Visit) async throws -> HTTPAnswer {
        let (form, values) = (visit.form, try await self.parameters(in: visit))
        if let run = try await self.control.run(startedWith: form.required("key"), as: visit.principal) {
            // The second tap of a double tap may be the one whose answer the browser shows.
            return visit.redirect(to: "runs/\(run.run)" + (run.outcome == nil ? "" : "?done=started_before"))
        }
        var options = RunOptions(cluster: form["cluster"], parameters: values, force: form["force"] != nil)
        options.confirmation = form["confirmation"]
        do throws(ControlFailure) {
            let run = try await self.control.start(
                visit[path: "runbook"],
                options,
                idempotencyKey: form.required("key"),
                as: visit.principal
            )
            return visit.redirect(to: "runs/\(run.run)")
        } catch {
            return try await self.planPage(visit, refusal: error)
        }
    }
}
