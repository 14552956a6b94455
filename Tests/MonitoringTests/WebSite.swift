// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import ProblemTracking
import RunActions
import RunCore
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing
import WatchSettings

/// Web servers under a repair with one run for each node, with default timers.
struct WebSite {
    var fixture: MonitorFixture
    private let plan: Plan
    private let inventory: Inventory
    private let settings: MonitorSettings
    /// The start of each node's running process.
    private var processes: [NodeName: Instant] = [:]

    static func repair(trigger: String = "for: 5s", autonomy: String = "automatic") throws -> Plan {
        try PlanFixture.plan(
            """
            runbook: heal
            parameters: { node: { type: node } }
            targets: { web: { role: web } }
            triggers:
              - { for_each: { as: n, in: web }, condition: n.health == 'down' || n.hung, parameters: { node: n.name }, \(trigger) }
            autonomy: \(autonomy)
            steps: [{ run: { targets: parameters.node, service: own, do: start } }]
            """
        )
    }

    init(
        _ plan: Plan,
        nodes count: Int = 3,
        isStateless: Bool = true,
        _ change: (inout MonitorSettings) -> Void = { _ in }
    ) {
        let nodes = (1...count).map { number in
            var node = Node(name: NodeName("web\(number)"), host: "web\(number)", roles: ["web"])
            node.monitor = .tcp(port: "app")
            return node
        }
        let service = Service(name: "app", driver: .systemd(unit: "app.service"))
        var inventory = Inventory(clusterName: "shop", clusterID: "", nodes: nodes, services: [service])
        inventory.roles = [RoleTraits(name: "web", service: "app", hasQuorum: false, isStateless: isStateless)]
        (self.plan, self.inventory, self.settings) = (plan, inventory, MonitorFixture.settings(change))
        self.fixture = MonitorFixture([plan], inventory: inventory, settings: self.settings, parameters: Self.defaults)
        self.wait(.minutes(1))
    }

    private static func defaults(of plan: Plan) -> [String: Fact] {
        plan.parameters.reduce(into: [:]) { $0[$1.name] = $1.defaultValue }
    }

    /// Replaces the daemon while all of its runs wait for approval to start.
    mutating func restartDaemon() {
        let old = self.fixture
        let runs = old.launches.enumerated().map { index, launch in
            var run = KnownRun(run: old.run(index + 1), runbook: self.plan.runbook, began: old.now)
            (run.isAsked, run.isWaiting, run.isResumed, run.isForCondition) = (true, true, true, true)
            run.parameters = launch.parameters
            return run
        }
        self.fixture = MonitorFixture(
            [self.plan],
            inventory: self.inventory,
            settings: self.settings,
            runs: runs,
            parameters: Self.defaults,
            memory: old.machine.memory,
            answers: old.answers,
            problems: old.problems,
            records: old.records,
            earlierRuns: runs.count,
            at: old.now
        )
        self.fixture.services = old.services
    }

    /// Makes nodes refuse connections, with this state of their service.
    mutating func fail(_ nodes: NodeName..., as state: ServiceState = .crashed) {
        for node in nodes {
            self.fixture.answers[node] = ["serving": .bool(false), "answered": .bool(false)]
            self.fixture.services[node] = ["state": .string(state.rawValue), "running": .bool(state == .running)]
            self.processes[node] = state == .running ? self.fixture.now : nil
        }
    }

    mutating func hang(_ nodes: NodeName..., isNewProcess: Bool = false) {
        for node in nodes {
            self.fixture.answers[node] = .failed(.stalled, "no answer")
            self.fixture.services[node] = ["state": .string("running"), "running": .bool(true)]
            self.processes[node] = isNewProcess ? self.fixture.now : Instant(milliseconds: 0)
        }
    }

    /// Makes a node silent, with a service manager that finds its process running, or that does not answer either.
    mutating func silence(_ node: NodeName, isHostUp: Bool) {
        self.hang(node)
        self.fixture.answers[node] = .failed(.silent, "no connection")
        if !isHostUp {
            (self.fixture.services[node], self.processes[node]) = (nil, nil)
        }
    }

    mutating func serve(_ node: NodeName) {
        self.fixture.answers[node] = ["serving": .bool(true), "answered": .bool(true)]
    }

    /// Advances the clock, with the age of the processes, and opens the gates of the runs that ask.
    mutating func wait(_ span: Milliseconds) {
        for _ in 0..<span.count / 1_000 {
            for (node, start) in self.processes {
                self.fixture.services[node]?["uptime"] = .span(self.fixture.now.elapsed(since: start))
            }
            let known = self.fixture.launches.count
            self.fixture.wait(.seconds(1))
            self.openGates(after: known)
        }
    }

    private mutating func openGates(after known: Int) {
        for index in self.fixture.launches.indices.dropFirst(known) where self.fixture.launches[index].plan.hasEntryGate
        {
            self.fixture.send(.runWaits(self.fixture.run(index + 1), true, at: self.fixture.now))
        }
    }

    /// Ends a run with a success, after its node has served for long enough to be up.
    mutating func repair(_ number: Int, _ node: NodeName) {
        self.serve(node)
        self.wait(.seconds(30))
        self.fixture.end(number, hasActed: true)
    }

    mutating func approve(_ number: Int) {
        #expect(self.fixture.machine.admit(self.fixture.run(number)) == nil)
        self.fixture.send(.runWaits(self.fixture.run(number), false, at: self.fixture.now))
    }

    /// Ends a run at its gate.
    mutating func cancel(_ number: Int, isDenied: Bool = false) {
        var remarks = RunRemarks()
        if isDenied {
            remarks.add(.note(.left(StepKey("may_it_start"), .refused, reason: "\(Gate.denialLead)ada")))
        }
        let known = self.fixture.launches.count
        self.fixture.send(.runEnded(self.fixture.run(number), .cancelled, remarks, at: self.fixture.now))
        self.openGates(after: known)
    }

    /// Each start as its node, with a question mark if it needs an approval.
    var starts: [String] {
        self.fixture.launches.map { "\($0.parameters["node"]?.text ?? "")\($0.plan.hasEntryGate ? "?" : "")" }
    }

    /// The text of the latest start's question.
    var question: String {
        guard case .approve(let gate)? = self.fixture.launches.last?.plan[Plan.main].states.first?.action else {
            return ""
        }
        return gate.message.text
    }

    var withdrawals: [String] {
        self.fixture.notes.compactMap { if case .withdrawn(_, let reason) = $0 { reason } else { nil } }
    }

    var needsOperator: Bool { self.fixture.machine.openProblems.contains { $0.state == .needsOperator } }
}
