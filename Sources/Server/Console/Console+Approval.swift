// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import HTTPService
import RunVocabulary
import WebAPI

/// The page of an approval, a manual step or a failed step, and voting.
extension Console {
    /// The number of timeline lines that explain a change.
    private static let changeLimit = 12
    /// The number of failing nodes for which a diagnosis is offered.
    private static let diagnosisLimit = 4
    /// The number of nodes whose health is compared with that at the time of the preview.
    private static let comparisonLimit = 24

    /// Shows a gate.
    ///
    /// A vote and a live update name the gate's digest and the length of the timeline that the user saw, so that the page can say what changed.
    func approvalPage(_ visit: Visit, refusal: ControlFailure? = nil) async throws -> HTTPAnswer {
        func shown(_ name: String) -> String? { visit.form[name] ?? visit[query: name] }
        let run = try await self.control.run(visit[path: "run"], from: nil, as: visit.principal)
        let id = run.summary.run
        let gate = run.gates.first { gate in shown("step").map { $0 == gate.step } ?? true }
        let isChanged = shown("digest").map { $0 != gate?.digest } ?? false
        let seen = shown("seen").flatMap { Int($0) } ?? (gate == nil ? 0 : run.timelineLength)
        let others = run.gates.filter { $0.step != gate?.step }.map { other -> Fields in
            ["step": other.title, "address": "runs/\(id)/approval?step=\(other.step.percentEncoded)"]
        }
        let decision = gate != nil ? nil : run.decisions?.last { shown("step") ?? $0.step == $0.step }
        let change =
            gate == nil ? "The request had closed before it arrived." : "The request changed after you opened it."
        var fields: Fields = [
            "decision": decision?.words, "isLate": gate == nil && isChanged,
            "run": Fields(run.summary), "cause": run.cause?.printableLines, "parameters": Fields.pairs(run.parameters),
            "refusal": refusal.map { isChanged ? change : $0.detail },
            "paragraphs": Fields.prose(run.description),
            "isChanged": isChanged && gate != nil, "others": others, "seen": run.timelineLength,
            "comment": visit.form["comment"], "retryOf": run.retryOf,
            "changes": run.timeline.filter { $0.number >= seen && $0.weight != "detail" }.suffix(Self.changeLimit).map {
                Fields($0)
            },
        ]
        var query = shown("step").map { "?step=\($0.percentEncoded)" } ?? ""
        if let gate {
            fields["isQuestion"] = gate.answers != nil
            let status = try await self.control.status(of: nil, as: visit.principal)
            fields["gate"] = Self.fields(of: gate, in: visit.form, at: status.at, isTriggered: run.cause != nil)
            // The requester may answer a question without this permission, and then has no obstacle.
            fields["vote"] = Fields(
                control: .approve,
                on: run.summary.runbook,
                inEach: run.summary.clusters,
                for: visit.principal
            )
            fields["situation"] = try await self.situation(of: run, at: gate, status, as: visit.principal)
            fields["dryRun"] = await self.dryRunForm(for: run, at: gate, as: visit.principal)
            fields["diagnosis"] = run.diagnosis.map { Fields($0) }
            fields["properties"] = Fields(try await self.control.properties(of: .run(id), as: visit.principal))
            query = "?step=\(gate.step.percentEncoded)&digest=\(gate.digest.percentEncoded)&seen=\(seen)"
        }
        return visit.page(
            "approval",
            title: "\(gate?.heading ?? "Request"): \(run.summary.title)",
            fields,
            live: "runs/\(id)/approval\(query)",
            status: refusal?.httpStatus ?? 200
        )
    }

    /// Returns what is wrong now, as far as the caller may read it.
    private func situation(
        of run: RunDetail,
        at gate: GateDetail,
        _ status: StatusReport,
        as principal: Principal
    ) async throws -> Fields {
        let all = status.nodes.isEmpty ? [] : try await self.control.nodes(as: principal)
        let nodes = all.filter { run.summary.clusters.isEmpty || run.summary.clusters.contains($0.cluster) }
        let own = status.problems.filter { $0.run == run.summary.run }
        let problem = own.first { $0.source != "node" } ?? own.first
        let named = Set(run.parameters.values).union((gate.changes ?? []).flatMap { $0.nodes ?? [] })
        let situation = Situation(of: run, problem: problem, named: named, nodes: nodes)
        let diagnosed = run.diagnosis?.nodes.first { !$0.causes.isEmpty }
        let changes = await self.healthChanges(of: nodes, named: named, since: gate.preview?.lookedAt, as: principal)
        return [
            "healthChanges": changes.isEmpty ? nil : changes.brief,
            "headline": situation.headline, "tone": situation.tone, "isOver": situation.isOver,
            "context": situation.context, "since": situation.isOver ? nil : problem.map { Fields.time($0.since) },
            "likely": situation.isOver ? nil : diagnosed?.causes.first?.title.printable,
            "diagnosed": diagnosed?.node.printable,
            "failing": nodes.filter { $0.health != "up" && $0.health != "unmonitored" }.prefix(Self.diagnosisLimit).map
            {
                node -> Fields in ["name": node.name.printable, "address": "nodes/\(node.name.percentEncoded)"]
            },
        ]
    }

    /// Describes the nodes whose health is not what it was; failing and `named` nodes are compared first.
    private func healthChanges(
        of nodes: [NodeStatus],
        named: Set<String>,
        since moment: Int64?,
        as principal: Principal
    ) async -> [String] {
        guard let moment else {
            return []
        }
        func rank(_ node: NodeStatus) -> Int { node.health != "up" ? 0 : named.contains(node.name) ? 1 : 2 }
        let monitored = nodes.filter { $0.health != "unmonitored" }.sorted { rank($0) < rank($1) }
        var changes: [String] = []
        for node in monitored.prefix(Self.comparisonLimit) {
            let spans = (try? await self.control.node(node.name, as: principal))?.health ?? []
            // The record begins a moment after the daemon's start, which may be later than the preview.
            let earlier = spans.last { $0.since <= moment } ?? spans.first
            if let earlier, earlier.health != node.health {
                let state = node.health == "unknown" ? "has unknown health" : "is \(node.health)"
                changes.append("\(node.name.printable) \(state)")
            }
        }
        return changes
    }

    /// Returns the form that asks the start page for a dry run with the run's values, if the daemon has its runbook.
    private func dryRunForm(for run: RunDetail, at gate: GateDetail, as principal: Principal) async -> Fields? {
        let (name, clusters) = (run.summary.runbook, run.summary.clusters)
        guard gate.preview != nil, clusters.count <= 1,
            let runbook = try? await self.control.runbook(name, as: principal),
            runbook.summary.mayStart || !principal.may(.start, on: name, inEach: clusters)
        else {
            return nil
        }
        let values = gate.request.parameters.sorted { $0.key < $1.key }.map { pair -> Fields in
            ["name": Form.valuePrefix + pair.key, "value": pair.value]
        }
        return [
            "address": "runbooks/\(name.percentEncoded)/plan", "cluster": clusters.first, "given": values,
            "start": Fields(control: .start, on: name, inEach: clusters, for: principal),
        ]
    }

    private static func fields(of gate: GateDetail, in form: Form, at now: Int64, isTriggered: Bool) -> Fields {
        let summary = ChangeSummary(gate.changes ?? [])
        let lines = summary.lines.map { line -> Fields in
            ["action": line.action, "place": line.place, "titles": line.steps.joined(separator: " · ")]
        }
        let lasting = (gate.changes ?? []).filter(\.irreversible).map(\.title)
        let steps = gate.steps.filter { $0.prospect != "idle" }.map { step -> Fields in
            var fields = Fields(step)
            fields["isConditional"] = step.prospect == "conditional"
            return fields
        }
        // No person has requested a triggered run, so only its values need a card.
        let values: String? = gate.request.parameters.isEmpty ? nil : "Parameters of this run"
        let caption: String? = isTriggered ? values : "Requested by \(gate.request.requestedBy.printable)"
        let request: Fields = [
            "isManual": !isTriggered, "caption": caption, "parameters": Fields.pairs(gate.request.parameters),
            "overrides": gate.request.overrides.map(\.printable),
        ]
        let idle = gate.steps.count - steps.count
        let question = Fields.prose(parts: gate.question ?? [MessagePart(text: gate.message, isLiteral: false)])
        return [
            "isStart": gate.isStart ?? false, "paragraphs": question, "effects": lines,
            "preview": gate.preview.map { Fields($0) }, "request": request,
            "denial": gate.forecast?.split(separator: "\n").last?.printable,
            "omitted": summary.omitted == 0 ? nil : summary.omitted.counted("more step"),
            "idle": idle == 0 ? nil : idle.counted("step"), "left": Fields.duration(max(0, gate.deadline - now)),
            "laterCount": gate.laterSteps.flatMap { $0.isEmpty ? nil : $0.count.counted("more step") },
            "step": gate.step, "title": gate.title, "message": gate.message.printableLines, "digest": gate.digest,
            "approvers": gate.approvers.map { $0.replacing(":", with: " ") }.joined(separator: " or "),
            "needed": gate.needed,
            "count": gate.approvedBy.count, "approvedBy": gate.approvedBy.joined(separator: ", "),
            "deadline": Fields.time(gate.deadline), "worst": Fields.duration(gate.worstMilliseconds),
            "inputs": gate.inputs.map { Fields($0, in: form) }, "steps": steps,
            "irreversible": lasting.brief,
            "laterSteps": gate.laterSteps.flatMap { $0.isEmpty ? nil : $0.joined(separator: ", ") },
            "obstacle": gate.obstacle, "heading": gate.heading, "isApproval": gate.answers == nil,
            "answers": Self.buttons.filter { gate.answers?.contains($0.answer) ?? false }.map { button -> Fields in
                [
                    "answer": button.answer, "label": button.label, "style": button.style,
                    "hasInputs": button.answer == "done",
                ]
            },
        ]
    }

    private static let buttons: [(answer: String, label: String, style: String)] = [
        ("cannot_do", "Cannot do it", "danger"), ("done", "Done", "primary"),
        ("abort", "Abort", "danger"), ("skip", "Skip", ""), ("retry", "Retry", "primary"),
    ]

    func vote(_ visit: Visit) async throws -> HTTPAnswer {
        let (form, id) = (visit.form, visit[path: "run"])
        guard let decision = OperatorRequest.VoteDecision(rawValue: form["decision"] ?? "") else {
            throw ControlFailure(
                .invalid,
                "the field 'decision' must be granted, denied, done, cannot_do, retry, skip or abort"
            )
        }
        let gates = form.hasEmptyValue ? try await self.control.run(id, from: nil, as: visit.principal).gates : []
        let inputs = form.typedValues(for: gates.first { $0.step == form["step"] }?.inputs ?? [])
        let request = OperatorRequest.vote(
            run: id,
            step: try form.required("step"),
            decision: decision,
            digest: try form.required("digest"),
            comment: form["comment"] ?? "",
            speakingFor: nil,
            inputs: decision == .granted || decision == .done ? inputs : [:]
        )
        do throws(ControlFailure) {
            _ = try await self.control.perform(request, as: visit.principal)
        } catch {
            return try await self.approvalPage(visit, refusal: error)
        }
        let done = decision == .granted ? "approved" : decision == .denied ? "rejected" : "answered"
        return visit.redirect(to: "runs/\(id.percentEncoded)?done=\(done)")
    }
}

extension GateDecision {
    /// A phrase such as `approved by ada: go ahead`.
    var words: String {
        let verb = ["granted": "approved", "denied": "denied"][self.decision] ?? "answered"
        return "\(verb) by \(self.people.joined(separator: ", "))\(self.comment.isEmpty ? "" : ": \(self.comment)")"
            .printable
    }
}

extension GateDetail {
    var heading: String {
        self.kind == "manual_step" ? "Manual step" : self.kind == "failure" ? "Decision needed" : "Approve"
    }
}
