// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
import Monitoring
import Outbox
import ProblemTracking
import RunActions
import RunCore
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing
import WatchSettings

/// Tests what a person's own run writes to the outbox, and leaves to the monitor.
@Suite struct RunIncidentTests {
    private struct Drill {
        var machine: RunMachine
        var incident: RunIncident
        var routes: NoticeRoutes
        var changes = OutboxChanges()
        let isFollowed: Bool

        init(
            channels: String = "chat, sms",
            before: String = "pause: 1ms",
            severity: String = "critical",
            sources: [NoticeSource]? = nil,
            reportsTo: String? = nil,
            targets: String? = nil,
            isFollowed: Bool = false,
            adjust: (inout RunBinding) -> Void = { _ in }
        ) throws {
            let plan = try PlanFixture.plan(
                """
                runbook: drill
                severity: \(severity)
                \(targets.map { "targets: { \($0) }" } ?? "")
                \(reportsTo.map { "report_to: [\($0)]" } ?? "")
                steps:
                  - { id: first, \(before) }
                  - id: allow
                    approve: { message: Go?, from: [role:sre], channels: [\(channels)], timeout: 15m, on_timeout: refused }
                """
            )
            var binding = RunBinding(
                run: "run-1",
                plan: plan,
                parameters: [:],
                inventory: MonitorFixture.inventory(nodes: 1),
                requestedBy: "lin"
            )
            adjust(&binding)
            self.isFollowed = isFollowed
            var level = EscalationPolicy.Level(after: .zero)
            level.channels = ["pager"]
            var rules = EscalationRules(policies: [EscalationPolicy(name: "sre", levels: [level])])
            (rules.wakingChannels, rules.patience) = (["sms", "pager"], .minutes(1))
            rules.policies[0].selector.sources = sources
            (self.machine, self.incident) = (RunMachine(binding: binding), RunIncident(binding))
            self.routes = NoticeRoutes(title: "", channels: ["chat", "sms"], escalation: rules)
            try self.send(.started(at: Instant(milliseconds: 0)))
            try self.send(.clockReached(at: Instant(milliseconds: 1)))
        }

        /// Every command fails.
        mutating func send(_ event: RunEvent) throws {
            let effects = try self.machine.handle(event)
            let daemon = NoticeRoutes.Driver(isFollowed: self.isFollowed)
            self.routes.add(event, causing: effects, of: &self.incident, daemon: daemon, to: &self.changes)
            for case .act(let action) in effects {
                try self.send(.began(action.effect, at: event.moment))
                try self.send(.ended(action.effect, CommandReport(.exited(status: 1)), at: event.moment))
            }
        }

        mutating func deny() throws {
            let digest = try #require(self.changes.added.first?.message.digest)
            let vote = Vote(person: "ada", roles: ["sre"], decision: .denied, digest: digest, comment: "")
            try self.send(.voted(StepKey("allow"), vote, at: Instant(milliseconds: 5_000)))
        }

        /// The rows that may wake a person, with their times in seconds.
        var pages: [String] {
            self.changes.added.filter { ["sms", "pager"].contains($0.channel) && $0.message.isQuiet != true }
                .map { "\($0.channel) \($0.dueAt.milliseconds / 1_000)" }
        }
    }

    @Test(arguments: ["", "report_to: [pager]", "report_to: [chat]"], ["changes", "reads"])
    func `a repair that has changed something leaves one record in chat`(report: String, effect: String) throws {
        let plan = try PlanFixture.plan(
            "runbook: heal\n\(report)\nsteps: [{ run: { local: true, command: [heal], effect: \(effect) } }]"
        )
        let inventory = MonitorFixture.inventory(nodes: 1)
        var binding = RunBinding(run: "run-1", plan: plan, parameters: [:], inventory: inventory, requestedBy: "serve")
        binding.incident = "problem-1"
        var rules = EscalationRules(policies: [])
        rules.wakingChannels = ["pager", "sms"]
        let routes = NoticeRoutes(title: "", channels: ["chat", "sms"], escalation: rules)
        var (machine, incident, changes) = (RunMachine(binding: binding), RunIncident(binding), OutboxChanges())
        let now = Instant(milliseconds: 0)
        var events: [RunEvent] = [.started(at: now)]
        while !events.isEmpty {
            let event = events.removeFirst()
            let effects = try machine.handle(event)
            routes.add(event, causing: effects, of: &incident, daemon: NoticeRoutes.Driver(), to: &changes)
            for case .act(let action) in effects {
                events += [
                    .began(action.effect, at: now), .ended(action.effect, CommandReport(.exited(status: 0)), at: now),
                ]
            }
        }
        let channels = changes.added.filter { !$0.message.kind.isFollowUp }.map(\.channel).filter { $0 != "pager" }
        #expect(channels == (effect == "changes" || report.contains("chat") ? ["chat"] : []))
    }

    @Test func `a question pages when it stays unanswered, and at once if nothing else would show it`() throws {
        #expect(try Drill().pages == ["sms 60", "pager 60"])
        #expect(try Drill(channels: "sms").pages == ["sms 0", "pager 0"])
        #expect(try Drill(sources: [.manual]).pages == ["sms 60", "pager 0"])
    }

    @Test func `a check that fails after the approval tells the approver what resuming would do`() throws {
        let plan = try PlanFixture.plan(
            """
            runbook: drill
            targets: { all: { role: node } }
            steps:
              - { id: look, probe: { tcp: { port: 80 }, targets: all } }
              - ensure: steps.look.results.all(r, r.answered)
              - { id: allow, approve: { message: Go?, from: [role:sre], channels: [dba], timeout: 1h, on_timeout: refused } }
              - { title: Prepare, run: { targets: all, command: [prepare], effect: changes } }
              - { title: Wipe, run: { targets: all, command: [wipe], effect: wipes } }
            """
        )
        let nodes = [Node(name: "n1", host: "n1", roles: ["node"])]
        let inventory = Inventory(clusterName: "c", clusterID: "", nodes: nodes, services: [])
        let binding = RunBinding(run: "run-1", plan: plan, parameters: [:], inventory: inventory, requestedBy: "lin")
        var (machine, incident, changes) = (RunMachine(binding: binding), RunIncident(binding), OutboxChanges())
        let routes = NoticeRoutes(title: "", channels: ["chat"], escalation: EscalationRules(policies: []))
        var events = [RunEvent.started(at: Instant(milliseconds: 0))]
        while let event = events.popLast() {
            let effects = try machine.handle(event)
            routes.add(event, causing: effects, of: &incident, daemon: NoticeRoutes.Driver(), to: &changes)
            for case .probe(let id, _) in effects {
                let report = ProbeReport(target: "n1", facts: ["answered": .bool(event.moment.milliseconds == 0)])
                events.append(.probed(id, reports: [report], at: event.moment))
            }
            for case .openGate(let gate) in effects {
                let vote = Vote(person: "ada", roles: ["sre"], decision: .granted, digest: gate.digest, comment: "")
                events.append(.voted(gate.step, vote, at: Instant(milliseconds: 360_000)))
            }
        }
        let rows = changes.added.filter { $0.message.purpose == .failure }
        #expect(rows.map(\.channel) == ["chat", "dba"])
        let text = try #require(rows.first?.message.text)
        #expect(
            text.contains("approval by ada") && text.contains("'Prepare' on n1, and later 'Wipe', which erases"),
            "\(text)"
        )
    }

    @Test(arguments: ["warning", "critical"])
    func `a request that expires needs an operator only if its runbook is critical`(severity: String) throws {
        var drill = try Drill(severity: severity, reportsTo: "chat")
        try drill.send(.clockReached(at: Instant(milliseconds: 1_000_000)))
        let report = try #require(drill.changes.added.last { $0.message.step == "report_to" })
        #expect(report.message.severity == (severity == "critical" ? .critical : .info))
        #expect(drill.incident.remarks.needsOperator(.failed) == (severity == "critical"))
    }

    @Test(arguments: [("severity: info", Severity.info), ("severity: warning", .warning), ("", .critical)])
    func `a job fails with the severity that its author has written`(head: String, severity: Severity) throws {
        let plan = try PlanFixture.plan(
            """
            runbook: drill
            \(head)
            triggers: [{ cron: "* * * * *" }]
            report_to: [chat]
            steps: [{ run: { local: true, command: [import], effect: changes } }]
            """
        )
        let drill = try Drill { ($0.plan, $0.isJob, $0.incident) = (plan, true, "job") }
        let report = try #require(drill.changes.added.first { $0.channel == "chat" })
        #expect(report.message.severity == severity && report.message.text.contains("exit status 1"))
    }

    @Test(arguments: [true, false]) func `a followed run that fails notifies only if it leaves a drain`(
        drains: Bool
    ) throws {
        let command = "run: { local: true, command: [drain], effect: changes\(drains ? ", drains: node" : "") }"
        let step = "for_each: { as: node, in: all }, steps: [{ \(command) }]"
        let drill = try Drill(before: step, targets: "all: { role: node }", isFollowed: true) {
            // The run would first wait for the probe of a monitored node.
            let nodes = [Node(name: "n1", host: "n1", roles: ["node"])]
            $0.inventory = Inventory(clusterName: "c", clusterID: "", nodes: nodes, services: [])
        }
        try #require(drill.machine.outcome == .failed)
        let rows = drill.changes.added.filter { $0.channel == "chat" }
        #expect(rows.map(\.message.severity) == (drains ? [.critical] : []))
    }

    @Test func `an unanswered question that is not urgent pages only by the site's policy`() throws {
        #expect(try Drill(severity: "warning").pages == ["pager 60"])
        let change = "run: { local: true, command: [migrate], effect: changes }, if_failed: allow"
        #expect(try Drill(before: change, severity: "warning").pages == ["sms 60", "pager 60"])
    }

    @Test(arguments: ["sre", "cto"]) func `only a question for another role is a new alert`(role: String) throws {
        var drill = try Drill(
            before:
                "approve: { message: Begin?, from: [role:\(role)], channels: [sms], timeout: 5m, on_timeout: refused }"
        )
        let digest = try #require(drill.changes.added.first?.message.digest)
        let vote = Vote(person: "ada", roles: [role], decision: .granted, digest: digest, comment: "")
        try drill.send(.voted(StepKey("first"), vote, at: Instant(milliseconds: 5_000)))

        let question = try #require(drill.changes.added.last { $0.channel == "sms" && $0.message.step == "allow" })
        #expect((question.message.worsening != nil) == (role == "cto"))
    }

    private static let request = """
        Override: --force lets it change held nodes, and start beside an unfinished run.
        Requested by lin (version=2.0).
        """

    private static func force(_ binding: inout RunBinding) {
        (binding.parameters, binding.forcedAt) = (["version": .string("2.0")], Instant(milliseconds: 0))
    }

    @Test func `a question, its reminder, its page and the ending have the request`() throws {
        var drill = try Drill(adjust: Self.force)
        #expect(Set(drill.changes.added.map(\.channel)) == ["chat", "sms", "pager"])
        #expect(drill.changes.added.contains { $0.message.id.hasSuffix("-unanswered") })
        #expect(drill.changes.added.allSatisfy { $0.message.text.contains("Go?\n\(Self.request)\n") })
        try drill.deny()

        #expect(drill.changes.added.last?.message.text.hasSuffix(Self.request) == true)
    }

    @Test func `the message that closes an approval has the request`() throws {
        var drill = try Drill(adjust: Self.force)
        try drill.deny()

        let closed = try #require(drill.changes.added.first { $0.message.kind == .approvalClosed })
        #expect(closed.message.text.hasPrefix("Approval closed: ") && closed.message.text.hasSuffix(Self.request))
    }

    @Test(arguments: [nil, "chat"]) func `the report of a failure has the request`(channel: String?) throws {
        let change = "run: { local: true, command: [migrate], effect: changes }, timeout: 1m, if_failed: fail"
        let drill = try Drill(before: change, reportsTo: channel, adjust: Self.force)
        let message = try #require(drill.changes.added.first?.message)

        #expect(message.step == (channel == nil ? nil : "report_to"))
        #expect(message.text.contains("\n\(Self.request)"), "\(message.text)")
    }

    @Test func `a denial withdraws the pages and ends the incident`() throws {
        var drill = try Drill()
        try drill.deny()

        #expect(drill.pages.isEmpty && drill.changes.added.last?.message.kind == .runHealed)
    }

    @Test func `a denial does not hide a failed change before it`() throws {
        var drill = try Drill(
            before: "run: { local: true, command: [migrate], effect: changes }, timeout: 1m, if_failed: allow"
        )
        try drill.deny()

        #expect(drill.pages == ["sms 5", "pager 5"] && drill.changes.added.contains { $0.message.kind == .runEnded })
    }

    @Test(arguments: [
        "if_failed: fail", "if_failed: [{ finish: { outcome: escalated, message: Call the DBA. } }]",
    ])
    func `a page has the first error once, whatever ends the run`(route: String) throws {
        let drill = try Drill(
            before: "run: { local: true, command: [migrate], effect: changes }, timeout: 1m, \(route)"
        )
        let text = try #require(drill.changes.added.last?.message.text)

        #expect(text.ranges(of: "exit status 1").count == 1, "\(text)")
    }

    @Test func `a job that waits for a hold wakes no one`() throws {
        let drill = try Drill(before: "run: { local: true, command: [rotate], effect: changes }, timeout: 1m")
        var (binding, changes) = (drill.incident.binding, OutboxChanges())
        (binding.isJob, binding.incident) = (true, "job")
        var (machine, incident) = (RunMachine(binding: binding), RunIncident(binding))
        let now = Instant(milliseconds: 0)
        for case .act(let action) in try machine.handle(.started(at: now)) {
            let event = RunEvent.ended(action.effect, CommandReport(deferredBy: .hold, reason: "n1 is held"), at: now)
            drill.routes.add(event, causing: try machine.handle(event), of: &incident, daemon: .init(), to: &changes)
        }

        #expect(changes.added.map(\.message.isQuiet) == [true, true])
    }

    @Test(arguments: [
        (PauseCause.freeze, 2, ["node"], false), (.freeze, 1, ["node"], true), (.hold, 2, ["node"], true),
        (.freeze, 2, [], false), (.freeze, 1, [], true),
    ])
    func `a freeze pages at first only if the run has stopped a whole role`(
        cause: PauseCause,
        count: Int,
        roles: [String],
        pagesEarly: Bool
    ) throws {
        let plan = try PlanFixture.plan(
            """
            runbook: deploy
            targets: { all: { nodes: [n1\(count == 2 ? ", n2" : "")] } }
            steps:
              - for_each: { as: node, in: all }
                steps:
                  - { id: stop, run: { targets: node, command: [stop], effect: stops } }
                  - { id: back, run: { targets: node, command: [back], effect: starts } }
            """
        )
        let nodes = (1...count).map { Node(name: NodeName("n\($0)"), host: "n\($0)", roles: roles) }
        let inventory = Inventory(clusterName: "c", clusterID: "", nodes: nodes, services: [])
        let binding = RunBinding(run: "run-1", plan: plan, parameters: [:], inventory: inventory, requestedBy: "lin")
        var drill = try Drill()
        (drill.machine, drill.incident, drill.changes) = (RunMachine(binding: binding), RunIncident(binding), .init())
        let now = Instant(milliseconds: 0)
        var events = [RunEvent.started(at: now)]
        while !events.isEmpty {
            let event = events.removeFirst()
            let effects = try drill.machine.handle(event)
            drill.routes.add(event, causing: effects, of: &drill.incident, daemon: .init(), to: &drill.changes)
            for case .act(let action) in effects {
                events +=
                    action.step.stepName == "stop"
                    ? [
                        .began(action.effect, at: now),
                        .ended(action.effect, CommandReport(.exited(status: 0)), at: now),
                    ]
                    : [.ended(action.effect, CommandReport(deferredBy: cause, reason: "by ada"), at: now)]
            }
        }
        let told = try #require(drill.changes.added.first { $0.channel == "chat" }?.message)
        #expect(told.text.contains("Out of service: n1") && told.severity == (pagesEarly ? .critical : .warning))
        #expect(drill.pages == (pagesEarly ? ["sms 60"] : []))
        try drill.send(.clockReached(at: now + .minutes(30)))
        #expect(drill.pages.last == "sms 1800" && drill.changes.added.last?.message.severity == .critical)
    }

    @Test(arguments: [true, false]) func `a change that was never sent concerns only its starter`(isSent: Bool) throws {
        let drill = try Drill(before: "run: { local: true, command: [migrate], effect: changes }, timeout: 1m")
        var (machine, remarks) = (RunMachine(binding: drill.incident.binding), RunRemarks())
        let now = Instant(milliseconds: 0)
        let effects = try machine.handle(.started(at: now))
        remarks.wasSeen = true
        remarks.add(.started(at: now), causing: effects)
        for case .act(let action) in effects {
            let report = CommandReport(isSent ? .exited(status: 1) : .notSent(reason: "refused"))
            remarks.add(.ended(action.effect, report, at: now))
        }

        #expect(remarks.hasActed && remarks.concernsOnlyItsStarter != isSent)
        remarks.isAdHoc = true
        #expect(!remarks.needsOperator(.failed))
    }

    @Test(arguments: ["undo_it", "continue"])
    func `a page has the errors that the author's message leaves out`(route: String) throws {
        let command = "timeout: 1m, run: { local: true, command: [work], effect: changes }"
        let drill = try Drill(
            before: """
                \(command), if_failed: \(route) }
                  - { ensure: steps.first.succeeded, else: Call the DBA. }
                  - { id: undo_it, \(command), if_failed: [{ finish: { outcome: failed, message: Call the DBA. } }]
                """
        )
        let text = try #require(drill.changes.added.last?.message.text)

        #expect(text.contains("First error, at 'first': the engine's machine: exit status 1"), "\(text)")
        #expect(text.contains("Last error, at 'undo it': the engine's machine: exit status 1") == (route != "continue"))
    }

    @Test(arguments: [true, false]) func `denials suspend no repair and leave no problem`(isDenied: Bool) throws {
        var drill = try Drill()
        try drill.deny()
        var watching = MonitorFixture([try MonitorFixture.plan()])
        for run in (1...3).map({ RunID("drill-\($0)") }) {
            watching.send(.asked(run, runbook: "heal", by: "lin", isAnyway: false, at: watching.now))
            watching.send(.runEnded(run, .failed, isDenied ? drill.incident.remarks : RunRemarks(), at: watching.now))
        }

        #expect(watching.machine.openProblems.isEmpty == isDenied)
        #expect(watching.notified.contains { $0.contains("are suspended") } != isDenied)
    }

    @Test(arguments: [true, false], ["none", "restore", "migrate"])
    func `a followed run pages unless it has undone everything`(isFollowed: Bool, left: String) throws {
        let plan = try PlanFixture.plan(
            """
            runbook: push
            targets: { all: { role: node } }
            report_to: [chat, sms]
            on_failure: undo
            steps:
              - { id: migrate, when: \(left == "migrate"), run: { local: true, command: [migrate], effect: changes } }
              - id: write
                run: { targets: all, command: [write], effect: changes }
                undo: { run: { command: [restore], effect: changes } }
              - { id: check, run: { targets: all, command: [check], effect: reads } }
            """
        )
        let nodes = [Node(name: "n1", host: "n1", roles: ["node"])]
        let inventory = Inventory(clusterName: "c", clusterID: "", nodes: nodes, services: [])
        let binding = RunBinding(run: "run-1", plan: plan, parameters: [:], inventory: inventory, requestedBy: "lin")
        var drill = try Drill()
        (drill.machine, drill.incident, drill.changes) = (RunMachine(binding: binding), RunIncident(binding), .init())
        let (now, daemon) = (Instant(milliseconds: 0), NoticeRoutes.Driver(isFollowed: isFollowed))
        var events = [RunEvent.started(at: now)]
        while !events.isEmpty {
            let event = events.removeFirst()
            let effects = try drill.machine.handle(event)
            drill.routes.add(event, causing: effects, of: &drill.incident, daemon: daemon, to: &drill.changes)
            for effect in effects {
                if case .act(let action) = effect {
                    let fails = action.step.stepName == "check" || action.step.isUndo && left == "restore"
                    let report = CommandReport(.exited(status: fails ? 1 : 0))
                    events += [.began(action.effect, at: now), .ended(action.effect, report, at: now)]
                } else if case .notify(let notice) = effect {
                    events.append(.notified(notice.id, deliveries: [], at: now))
                }
            }
        }

        let isHarmless = isFollowed && left == "none"
        let report = try #require(drill.changes.added.first { $0.channel == "chat" }?.message)
        #expect(drill.pages.isEmpty == isHarmless && report.severity == (isHarmless ? .warning : .critical))
        #expect(drill.incident.remarks.needsOperator(try #require(drill.machine.outcome)) != isHarmless)
        #expect(report.title.contains("the rollback failed on n1") == (left == "restore"))
    }
}
