// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import HTTPService
import RunVocabulary

/// The route table.
extension WebAPI {
    private static let cluster = APIRoute.Parameter(name: "cluster", description: "Only this cluster.")
    private static let runbook = APIRoute.Parameter(name: "runbook", description: "Only this runbook.")
    static let idempotencyKey = APIRoute.Parameter(
        name: "Idempotency-Key",
        description: "A repeated request with the same key returns the same run, for 24 hours.",
        isHeader: true
    )
    private static let runFilters: [APIRoute.Parameter] = [
        runbook, cluster, .init(name: "state", description: "A state, an outcome, or 'unfinished'."),
        .init(
            name: "scheduled",
            description: "'false' leaves out the runs that a schedule started, and 'true' all others."
        ),
        .init(name: "details", description: "With 'true', each run has its parameters and nodes."),
        .init(name: "outcome", description: "Another name for 'state'."),
        .init(name: "search", description: "A part of the run's id, or of its runbook's name or title, in any case."),
        .init(
            name: "node",
            description: "Only runs with a command or parameter for this node. A request reads 1,000 runs."
        ),
        .init(
            name: "since",
            description: "The earliest start: an age (30d), a date, a time (by default UTC) or Unix time."
        ),
        .init(name: "until", description: "The latest start, in the same forms. A date includes its day."),
        .init(name: "before", description: "The 'next' of the previous page."),
        .init(name: "limit", description: "The size of the page: 1 to 500, and 50 by default.", isNumber: true),
    ]
    private static let firstLine = APIRoute.Parameter(
        name: "from",
        description: "The first line of the timeline. By default its last 500 lines are returned.",
        isNumber: true
    )

    var clusterRoutes: [APIRoute] {
        let control = self.control
        let events = APIRoute(
            method: "GET",
            path: "/events",
            rule: .permission(.read),
            name: "followEvents",
            summary: "Server-sent events about runs, nodes, freezes and holds.",
            contentType: EventStream.contentType
        ) { EventStream.answer(try await control.changes(as: $0.principal)) }
        return [
            .get("/me", "getCaller", "The caller's name, roles and permissions.", rule: .signedIn) { call in
                CallerStatus(
                    name: call.principal.name.text,
                    roles: call.principal.roles,
                    permissions: call.principal.permissions.map(\.text)
                )
            },
            .get(
                "/status",
                "getStatus",
                "The open problems, unfinished runs, nodes, freezes, holds and instances.",
                rule: .permission(.read),
                parameters: [Self.cluster]
            ) { call in
                try await control.status(of: call.request.query["cluster"], as: call.principal)
            },
            .post(
                "/problems/{problem}/close",
                "closeProblem",
                "Closes a problem whose end the daemon cannot observe.",
                rule: .permission(.cancel)
            ) { (call, body: CloseBody) in
                try await self.confirm(.closeProblem(call[path: "problem"], because: body.reason ?? ""), call)
            },
            .post(
                "/problems/{problem}/ack",
                "acknowledgeProblem",
                "Stops the pages of a problem and of its run.",
                rule: .permission(.approve)
            ) { (call, body: AcknowledgeBody) in
                try await self.confirm(.acknowledge(run: call[path: "problem"], because: body.reason ?? ""), call)
            },
            .get("/nodes", "listNodes", "The nodes and their health.", rule: .permission(.read)) {
                try await control.nodes(as: $0.principal)
            },
            .get("/nodes/{node}", "getNode", "A node with its facts and its last week.", rule: .permission(.read)) {
                try await control.node($0[path: "node"], as: $0.principal)
            },
            .get(
                "/why",
                "explain",
                "Why runbooks did or did not start.",
                rule: .permission(.read),
                parameters: [Self.runbook, Self.cluster]
            ) { call in
                try await self.confirm(
                    .why(runbook: call.request.query["runbook"], cluster: call.request.query["cluster"]),
                    call
                )
            },
            .get("/freezes", "listFreezes", "The active freezes.", rule: .permission(.read)) {
                try await control.freezes(as: $0.principal)
            },
            .post(
                "/freeze",
                "freeze",
                "Blocks triggers and commands that change something.",
                rule: .permission(.freeze)
            ) { (call, body: FreezeBody) in
                try await self.confirm(
                    .freeze(because: Self.required(body.reason), cluster: body.cluster),
                    call
                )
            },
            .post("/unfreeze", "unfreeze", "Lifts a freeze.", rule: .permission(.freeze)) {
                (call, body: UnfreezeBody) in
                try await self.confirm(body.cluster.map { .unfreezeCluster($0) } ?? .unfreeze, call)
            },
            events,
        ]
    }

    var runbookRoutes: [APIRoute] {
        let control = self.control
        return [
            .get(
                "/runbooks",
                "listRunbooks",
                "The runbooks that the daemon has loaded.",
                rule: .permission(.read),
                parameters: [
                    Self.cluster, .init(name: "search", description: "Words in a runbook's name, title or group."),
                ]
            ) { call in
                try await control.runbooks(
                    CatalogueQuery(search: call.request.query["search"], cluster: call.request.query["cluster"]),
                    as: call.principal
                )
            },
            .get("/runbooks/{runbook}", "getRunbook", "A runbook's source and parameters.", rule: .permission(.read)) {
                try await control.runbook($0[path: "runbook"], as: $0.principal)
            },
            .post(
                "/runbooks/{runbook}/plan",
                "planRun",
                "The commands that a run would send. No host is contacted.",
                rule: .permission(.read)
            ) { (call, body: RunOptions) in
                try await control.plan(call[path: "runbook"], body, as: call.principal)
            },
            .post(
                "/runbooks/{runbook}/dry-run",
                "dryRun",
                "A dry run, which probes the hosts and changes nothing.",
                rule: .permission(.start)
            ) { (call, body: RunOptions) in
                try await control.dryRun(call[path: "runbook"], body, as: call.principal)
            },
            .post(
                "/runbooks/{runbook}/simulate",
                "simulate",
                "The distribution of outcomes and times in a scenario. No host is contacted.",
                rule: .permission(.read)
            ) { (call, body: SimulationOptions) in
                try await control.simulate(call[path: "runbook"], body, as: call.principal)
            },
            .post(
                "/runbooks/{runbook}/start",
                "startRun",
                "Starts a run.",
                rule: .permission(.start),
                parameters: [Self.idempotencyKey],
                status: 201
            ) { (call, body: RunOptions) in
                try await control.start(
                    call[path: "runbook"],
                    body,
                    idempotencyKey: call.request.header("idempotency-key"),
                    as: call.principal
                )
            },
        ]
    }

    var runRoutes: [APIRoute] {
        let control = self.control
        return [
            .get(
                "/runs",
                "listRuns",
                "A page of runs, newest first.",
                rule: .permission(.read),
                parameters: Self.runFilters
            ) { call in
                try await control.runs(RunQuery(call), as: call.principal)
            },
            .get(
                "/runs/{run}",
                "getRun",
                "A run with its open gates, commands and timeline.",
                rule: .permission(.read),
                parameters: [Self.firstLine]
            ) {
                try await control.run($0[path: "run"], from: $0.number("from"), as: $0.principal)
            },
            .post("/runs/{run}/approve", "approve", "Approves the gate with this digest.", rule: .permission(.approve))
            { (call, body: VoteBody) in
                try await self.confirm(body.request(.granted, in: call[path: "run"]), call)
            },
            .post("/runs/{run}/deny", "deny", "Denies the gate with this digest.", rule: .permission(.approve)) {
                (call, body: VoteBody) in
                try await self.confirm(body.request(.denied, in: call[path: "run"]), call)
            },
            .post(
                "/runs/{run}/answer",
                "answer",
                "Answers a manual step or a failed step. Needs 'approve', or 'start' for the run's requester.",
                rule: .permission(.read)
            ) { (call, body: AnswerBody) in
                try await self.confirm(body.request(in: call[path: "run"]), call)
            },
            .post(
                "/runs/{run}/ack",
                "acknowledge",
                "Stops the run's pages, without voting.",
                rule: .permission(.approve)
            ) {
                (call, body: AcknowledgeBody) in
                try await self.confirm(.acknowledge(run: call[path: "run"], because: body.reason ?? ""), call)
            },
            .post(
                "/runs/{run}/cancel",
                "cancelRun",
                "Cancels a run, and with 'undo' rolls it back.",
                rule: .permission(.cancel)
            ) {
                (call, body: CancelBody) in
                let (run, reason) = (call[path: "run"], body.reason ?? "")
                return try await self.confirm(
                    body.undo == true ? .undo(run: run, because: reason) : .cancel(run: run, because: reason),
                    call
                )
            },
            .post(
                "/runs/{run}/settle",
                "settle",
                "Records whether a command in doubt took effect.",
                rule: .permission(.settle)
            ) { (call, body: SettleBody) in
                try await self.confirm(
                    .settle(
                        run: call[path: "run"],
                        step: body.step,
                        target: body.target,
                        happened: body.happened,
                        because: Self.required(body.reason)
                    ),
                    call
                )
            },
        ]
    }

    private static func required(_ reason: String) throws(ControlFailure) -> String {
        guard reason.contains(where: { !$0.isWhitespace }) else {
            throw ControlFailure(.invalid, "'reason' must not be empty")
        }
        return reason
    }

    private func confirm(_ request: DaemonRequest, _ call: APIRoute.Call) async throws -> Confirmation {
        Confirmation(message: try await self.control.perform(request, as: call.principal).text)
    }

    func confirm(_ request: OperatorRequest, _ call: APIRoute.Call) async throws -> Confirmation {
        Confirmation(message: try await self.control.perform(request, as: call.principal).text)
    }
}

extension RunQuery {
    fileprivate init(_ call: APIRoute.Call) throws(ControlFailure) {
        let query = call.request.query
        guard query["state"] == nil || query["outcome"] == nil else {
            throw ControlFailure(.invalid, "give either 'state' or 'outcome'")
        }
        self.init(
            runbook: query["runbook"],
            state: query["state"] ?? query["outcome"],
            cluster: query["cluster"],
            before: query["before"],
            limit: try call.number("limit")
        )
        (self.search, self.node) = (query["search"], query["node"])
        func flag(_ name: String) throws(ControlFailure) -> Bool? {
            guard query[name].map({ Bool($0) != nil }) ?? true else {
                throw ControlFailure(.invalid, "'\(name)' must be true or false")
            }
            return query[name].flatMap { Bool($0) }
        }
        (self.scheduled, self.details) = (try flag("scheduled"), try flag("details"))
        (self.since, self.until) = (query["since"], query["until"])
    }
}

extension AnswerBody {
    fileprivate func request(in run: String) throws(ControlFailure) -> OperatorRequest {
        guard let decision = OperatorRequest.VoteDecision(rawValue: self.answer), !decision.isAboutApproval else {
            throw ControlFailure(.invalid, "'answer' must be done, cannot_do, retry, skip or abort")
        }
        return VoteBody(digest: self.digest, step: self.step, comment: self.comment, inputs: self.inputs)
            .request(decision, in: run)
    }
}

extension VoteBody {
    fileprivate func request(_ decision: OperatorRequest.VoteDecision, in run: String) -> OperatorRequest {
        .vote(
            run: run,
            step: self.step,
            decision: decision,
            digest: self.digest,
            comment: self.comment ?? "",
            speakingFor: nil,
            inputs: self.inputs ?? [:]
        )
    }
}
