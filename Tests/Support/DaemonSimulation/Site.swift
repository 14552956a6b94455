// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
import Monitoring
import RunPlan
import RunTestSupport
import RunVocabulary
import WatchSettings

/// The simulated installation: four web servers that a runbook restarts, two databases that one only reports, and a
/// cache that none covers.
package struct Site: Sendable {
    static let webServers: [NodeName] = ["web1", "web2", "web3", "web4"]
    static let databases: [NodeName] = ["db1", "db2"]
    static let nodes = webServers + databases + ["cache1"]
    static let queues = ["orders", "mail"]
    /// The two nodes that share a machine.
    static let neighbours: [NodeName] = ["web4", "cache1"]

    let inventory: Inventory
    /// The runbook for web servers, with each autonomy.
    let restart: [Plan]
    /// The same with a command that declares a restart, and so holds its node.
    let holdingRestart: [Plan]
    let upgrade: Plan
    /// The manual runbooks without `verify`: a rolling restart, a reboot, and a stop around another service's restart.
    let roll: Plan
    let reboot: Plan
    let swap: Plan
    let report: Plan
    let drain: Plan
    let promote: Plan
    let maintain: Plan
    /// An automatic repair that asks if its node has crashed before.
    let restartOnEvidence: Plan
    let restartWhenHung: Plan
    let generatedRepairs: [Plan]
    /// The repair that an alert about a node starts, with each autonomy.
    let revive: [Plan]
    let jobs: [Plan]
    /// A manual runbook that changes every web server, and then waits for long.
    let deploy: Plan
    let routes: NoticeRoutes

    package init() throws {
        let nodes = Self.nodes.map { name in
            var node = Node(name: name, host: name.text, roles: [String(name.text.dropLast())])
            node.monitor = .tcp(port: "app")
            node.machine = Self.neighbours.contains(name) ? "shared" : nil
            return node
        }
        let service = Service(name: "app", commands: ["start": ["boot"], "stop": ["stop-app"]])
        self.inventory = Inventory(clusterName: "shop", clusterID: "", nodes: nodes, services: [service])
        self.roll = try PlanFixture.plan(Self.roll)
        self.reboot = try PlanFixture.plan(Self.reboot)
        self.swap = try PlanFixture.plan(Self.swap)
        let autonomies = ["automatic", "approve", "observe"]
        self.restart = try autonomies.map { try PlanFixture.plan(Self.restart($0, effect: "changes")) }
        self.holdingRestart = try autonomies.map { try PlanFixture.plan(Self.restart($0, effect: "restarts")) }
        self.restartOnEvidence = try PlanFixture.plan(
            Self.restart("automatic", effect: "changes").replacing("for: 20s", with: #"for: 20s, objection: "''""#)
        )
        self.restartWhenHung = try PlanFixture.plan(
            Self.restart("automatic", effect: "changes").replacing("== 'down'", with: "== 'down' || n.hung")
        )
        self.upgrade = try PlanFixture.plan(Self.upgrade)
        self.report = try PlanFixture.plan(Self.report)
        self.drain = try PlanFixture.plan(Self.drain)
        self.promote = try PlanFixture.plan(Self.promote)
        self.maintain = try PlanFixture.plan(Self.maintain)
        self.generatedRepairs = try Self.generatedRepairs()
        self.revive = try autonomies.map {
            let trigger = "{ alert: NodeDown, parameters: { node: node } }"
            return try PlanFixture.plan(Self.repair("revive", triggers: [trigger], autonomy: $0, wait: "1s"))
        }
        self.jobs = try [Self.job("backup", every: 3), Self.job("export", every: 5)].map { try PlanFixture.plan($0) }
        self.deploy = try PlanFixture.plan(Self.deploy)
        var level = EscalationPolicy.Level(after: .seconds(45))
        (level.channels, level.remindEvery, level.reminders) = (["sms"], .seconds(90), 30)
        self.routes = NoticeRoutes(
            title: "Selfheal",
            channels: ["pager"],
            escalation: EscalationRules(policies: [EscalationPolicy(name: "sre", levels: [level])])
        )
    }

    static var settings: MonitorSettings {
        var settings = MonitorSettings()
        (settings.every, settings.timeout, settings.reportAfter) = (.seconds(20), .seconds(2), .seconds(40))
        (settings.entryApprovers, settings.approvalTimeout) = ([.role("sre")], .minutes(8))
        (settings.channels, settings.cooldown, settings.panicThreshold) = (["pager"], .minutes(2), 50)
        (settings.flapChanges, settings.flapWindow, settings.breakerWindow) = (3, .minutes(4), .minutes(10))
        return settings
    }

    private static func restart(_ autonomy: String, effect: String) -> String {
        """
        runbook: restart
        parameters: { node: { type: string } }
        targets:
          web: { role: web }
          chosen: { role: web, nodes: ["${{ parameters.node }}"] }
        triggers:
          - { for_each: { as: n, in: web }, condition: n.health == 'down', parameters: { node: n.name }, for: 20s }
        autonomy: \(autonomy)
        locks: [web]
        steps:
          - { id: restart, run: { targets: chosen, command: [restart], effect: \(effect) } }
          - { id: undrain, run: { targets: chosen, command: [undrain], effect: changes } }
        """
    }

    private static let upgrade = """
        runbook: upgrade
        parameters: { node: { type: string } }
        targets:
          chosen: { nodes: ["${{ parameters.node }}"] }
        steps:
          - id: halt
            run: { targets: chosen, command: [stop-app], effect: stops }
            undo: { run: { command: [boot], effect: starts } }
          - { id: install, run: { targets: chosen, command: [install], effect: changes } }
          - { id: soak, pause: 2m }
          - { id: boot, run: { targets: chosen, command: [boot], effect: starts }, if_failed: done }
          - { id: done, finish: { outcome: succeeded } }
        """

    private static let roll = """
        runbook: roll
        targets: { web: { role: web } }
        steps: [{ id: bounce, run: { targets: web, command: [bounce], effect: restarts } }]
        """

    private static let reboot = """
        runbook: reboot
        targets: { cache: { role: cache } }
        steps: [{ id: bounce, run: { targets: cache, command: [reboot], effect: restarts } }]
        """

    private static let swap = """
        runbook: swap
        parameters: { node: { type: string } }
        targets:
          chosen: { nodes: ["${{ parameters.node }}"] }
        steps:
          - { id: halt, run: { targets: chosen, service: app, do: stop } }
          - { id: exporter, run: { targets: chosen, command: [restart-exporter], effect: restarts } }
          - { id: soak, pause: 2m }
          - { id: boot, run: { targets: chosen, service: app, do: start } }
        """

    private static let report = """
        runbook: report
        targets: { db: { role: db } }
        triggers: [{ condition: "db.exists(n, n.health == 'down')", for: 20s }]
        autonomy: automatic
        steps:
          - { id: page, notify: { channels: [pager], severity: critical, message: A database is down. } }
        """

    private static let drain = """
        runbook: drain
        parameters: { queue: { type: string } }
        triggers: [{ alert: Stuck, parameters: { queue: queue } }]
        autonomy: approve
        steps:
          - { id: drain, run: { local: true, command: [drain], effect: changes } }
        """

    private static let promote = """
        runbook: promote
        triggers: [{ webhook: promote }]
        autonomy: automatic
        steps:
          - { id: promote, run: { local: true, command: [promote], effect: changes } }
          - { id: page, notify: { channels: [pager], severity: warning, message: Point the clients at it. } }
        """

    private static let maintain = """
        runbook: maintain
        parameters: { node: { type: string } }
        targets:
          chosen: { role: cache, nodes: ["${{ parameters.node }}"] }
        steps:
          - { id: stop, run: { targets: chosen, command: [stop], effect: changes } }
          - { id: swap, approve: { from: [role:sre], message: Swapped?, channels: [pager], timeout: 6m, on_timeout: refused } }
          - { id: restart, run: { targets: chosen, command: [restart], effect: changes } }
        """
}
