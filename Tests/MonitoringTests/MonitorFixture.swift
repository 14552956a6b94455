// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CronCalendar
import Monitoring
import ProblemTracking
import RunActions
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing
import WatchSettings

/// A monitor over simulated nodes, with a clock that the test advances.
struct MonitorFixture {
    var machine: MonitorMachine
    /// The answer of each node.
    ///
    /// A node without an entry times out.
    var answers: [NodeName: [String: Fact]] = [:]
    /// The answer of each node's monitor named `symptoms`.
    var symptoms: [NodeName: [String: Fact]] = [:]
    /// The answers of further monitors, by their names.
    var monitors: [String: (NodeName) -> [String: Fact]] = [:]
    /// The answer of each node's service manager.
    var services: [NodeName: [String: Fact]] = [:]
    private(set) var now = Instant(milliseconds: 0)
    private(set) var launches: [Launch] = []
    private(set) var notices: [IncidentNotice] = []
    private(set) var closed: [ClosedProblem] = []
    private(set) var resolved: [String] = []
    private(set) var endedEscalations: [RunID] = []
    private(set) var calmed: [String] = []
    /// The stored problems.
    private(set) var problems: ProblemSnapshot?
    private(set) var records: StoredNodes?
    private(set) var notes: [MonitorLogEvent] = []
    private(set) var decided: [Decision] = []
    private(set) var healthChecks: [(node: NodeName, at: Instant)] = []
    private(set) var carriedOut: [RunID] = []
    private(set) var declined: [(run: RunID, because: String)] = []
    private(set) var runRequests: [RunRequest] = []
    private(set) var answered: [(number: Int64, text: String)] = []
    private var runs = 0

    static let silence: [String: Fact] = ["problem": .string("timed out")]

    static func settings(_ change: (inout MonitorSettings) -> Void = { _ in }) -> MonitorSettings {
        var settings = MonitorSettings()
        settings.every = .seconds(10)
        settings.timeout = .seconds(3)
        settings.entryApprovers = [.role("on_call")]
        settings.channels = ["oncall"]
        change(&settings)
        return settings
    }

    static func inventory(nodes count: Int) -> Inventory {
        let nodes = (1...count).map { number in
            var node = Node(name: NodeName("n\(number)"), host: "n\(number)", roles: ["node"])
            node.monitor = .tcp(port: "app")
            return node
        }
        return Inventory(clusterName: "c", clusterID: "", nodes: nodes, services: [])
    }

    static func plan(
        _ name: String = "heal",
        autonomy: String = "automatic",
        trigger: String = "for: 20s",
        head: String = "mass_failure: true"
    ) throws -> Plan {
        try PlanFixture.plan(
            """
            runbook: \(name)
            targets:
              nodes: { role: node }
            triggers:
              - condition: nodes.exists(n, n.health == 'down')
                \(trigger)
            autonomy: \(autonomy)
            \(head)
            steps:
              - id: done
                finish: { outcome: succeeded }
            """
        )
    }

    init(
        _ plans: [Plan],
        nodes count: Int = 3,
        inventory given: Inventory? = nil,
        settings: MonitorSettings = MonitorFixture.settings(),
        runs: [KnownRun] = [],
        alerts: [AcceptedAlert] = [],
        answered: [AcceptedAlert] = [],
        freeze: Freeze? = nil,
        zones: [String: ZoneRules] = [:],
        watchedUntil: Instant? = nil,
        objection: String? = nil,
        parameters: (Plan) -> [String: Fact] = { _ in [:] },
        down: [NodeName] = [],
        memory: [String: ConditionSnapshot] = [:],
        answers: [NodeName: [String: Fact]] = [:],
        problems: ProblemSnapshot? = nil,
        records: StoredNodes? = nil,
        earlierRuns: Int = 0,
        at moment: Instant = Instant(milliseconds: 0)
    ) {
        let inventory = given ?? Self.inventory(nodes: count)
        (self.now, self.runs) = (moment, earlierRuns)
        self.machine = MonitorMachine(
            settings: settings,
            inventory: inventory,
            runbooks: plans.map { plan in
                var runbook = WatchedRunbook(
                    plan: plan,
                    parameters: parameters(plan),
                    inventory: inventory,
                    settings: settings
                )
                runbook.objection = objection
                return runbook
            },
            runs: runs,
            freeze: freeze,
            alerts: alerts,
            answered: answered,
            zones: zones,
            watchedUntil: watchedUntil,
            problems: problems
        )
        for node in inventory.nodes {
            self.answers[node.name] = answers[node.name] ?? ["serving": .bool(!down.contains(node.name))]
        }
        self.machine.inherit(memory, nodes: records, at: moment)
        self.send(.began(at: moment))
    }

    mutating func answer(_ facts: [String: Fact], from nodes: String...) {
        for node in nodes {
            self.answers[NodeName(node)] = facts
        }
    }

    /// Sends an event.
    ///
    /// Every probe is answered immediately, and every start succeeds.
    mutating func send(_ event: MonitorEvent) {
        self.follow(self.machine.handle(event))
    }

    mutating func reconfigure(
        _ plans: [Plan],
        nodes count: Int = 3,
        inventory given: Inventory? = nil,
        settings: MonitorSettings = MonitorFixture.settings()
    ) {
        let inventory = given ?? Self.inventory(nodes: count)
        let effects = self.machine.reconfigure(
            settings: settings,
            inventory: inventory,
            runbooks: plans.map {
                WatchedRunbook(plan: $0, parameters: [:], inventory: inventory, settings: settings)
            },
            at: self.now
        )
        self.follow(effects)
    }

    private mutating func follow(_ effects: [MonitorEffect]) {
        for effect in effects {
            switch effect {
            case .healthCheck(let node, by: "symptoms"):
                let report = ProbeReport(target: node, facts: self.symptoms[node] ?? Self.silence)
                self.send(.healthChecked([report], by: "symptoms", at: self.now))
            case .healthCheck(let node, let monitor) where self.monitors[monitor] != nil:
                let report = ProbeReport(target: node, facts: self.monitors[monitor]?(node) ?? [:])
                self.send(.healthChecked([report], by: monitor, at: self.now))
            case .healthCheck(let node, let monitor):
                self.healthChecks.append((node, self.now))
                self.send(
                    .healthChecked(
                        [ProbeReport(target: node, facts: self.answers[node] ?? Self.silence)],
                        by: monitor,
                        at: self.now
                    )
                )
            case .start(let launch):
                self.launches.append(launch)
                self.runs += 1
                self.send(
                    .runBegan(
                        self.run(self.runs),
                        runbook: launch.plan.runbook,
                        subject: launch.subject,
                        at: self.now
                    )
                )
            case .inspect(let node, _): self.send(.inspected(node, self.services[node] ?? [:], at: self.now))
            case .execute(let run): self.carriedOut.append(run)
            case .decline(let run, let reason): self.declined.append((run, reason))
            // Accepted requests are persisted immediately and are deduplicated.
            case .accept(let runRequests):
                let new = runRequests.filter { !self.runRequests.contains($0) }
                self.runRequests += new
                let first = Int64(self.runRequests.count - new.count)
                let taken = new.enumerated().map {
                    AcceptedAlert(number: first + Int64($0), runbook: $1.runbook, alert: $1.alert, at: self.now)
                }
                self.send(.alerted(taken, at: self.now))
            case .answer(let numbers, let text): self.answered += numbers.map { ($0, text) }
            case .record(let update):
                self.notices += update.notices
                self.closed += update.closed
                self.resolved += update.resolutions.map(\.incident)
                self.endedEscalations += update.endedEscalations
                self.calmed += update.calmedIncidents
                self.problems = update.snapshot ?? self.problems
            case .store(let records): self.records = records
            case .note(let note): self.notes.append(note)
            case .decided(let decision): self.decided.append(decision)
            }
        }
    }

    func run(_ number: Int) -> RunID {
        RunID("run-\(number)")
    }

    /// Advances the clock, waking the monitor at each time that it requested.
    mutating func wait(_ span: Milliseconds) {
        let end = self.now + span
        while let moment = self.machine.wakeAt, moment <= end {
            self.now = max(self.now, moment)
            self.send(.clockReached(at: self.now))
        }
        self.now = end
    }

    mutating func end(
        _ number: Int,
        _ outcome: RunOutcome = .succeeded,
        hasActed: Bool = false,
        lastPage: String? = nil
    ) {
        var remarks = RunRemarks()
        (remarks.hasActed, remarks.lastPage) = (hasActed, lastPage)
        self.send(.runEnded(self.run(number), outcome, remarks, at: self.now))
    }

    /// Closes the first open problem as an operator, and returns the reason for a refusal.
    mutating func closeProblem() -> String? {
        let id = self.machine.openProblems.first?.id ?? ""
        let result = self.machine.close(problem: id, by: "ada", because: "", at: self.now)
        self.follow(result.effects)
        return result.refusal
    }

    var notified: [String] { self.notices.map(\.message) }

    /// The queued runbooks, in start order.
    var queue: [String] {
        self.machine.queue.map(\.runbook)
    }

    func decision(on runbook: String = "heal") -> Decision? {
        self.machine.decision(on: runbook)
    }
}
