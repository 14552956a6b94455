// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunActions
import RunCore
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing
import WatchSettings

/// Tests the holds that each command of a run meets.
@Suite struct NodeClaimsTests {
    private static let now = Instant(milliseconds: 100)

    /// Three voters, the first of which shares its SSH endpoint with an application server.
    private static var inventory: Inventory {
        let nodes = [("app", 1), ("v1", 1), ("v2", 2), ("v3", 3)].map { name, number in
            var node = Node(
                name: NodeName(name),
                host: "10.0.0.\(number)",
                roles: [name == "app" ? "app" : "zookeeper"]
            )
            node.ssh = SSHAccess(address: node.host, port: 22, user: "ops", hostKeys: [], identityFile: "id")
            return node
        }
        return Inventory(clusterName: "shop", clusterID: "", nodes: nodes, services: [])
    }

    private static func hold(_ node: NodeName, since: Int64 = 50) -> Hold {
        Hold(
            nodes: [node],
            by: "ada",
            reason: "fsck",
            since: Instant(milliseconds: since),
            until: self.now + .minutes(60)
        )
    }

    /// A run that has decided its first command, and has claimed its node if that takes one down.
    private struct Run {
        let binding: RunBinding
        let act: Action
        var admission: Admission

        init(
            _ id: RunID = "run",
            on node: String = "app",
            run: String = "targets: parameters.node, command: [bounce], effect: restarts",
            isTriggered: Bool = false,
            in records: inout NodeClaims,
            _ change: (inout RunBinding) -> Void = { _ in }
        ) throws {
            let text = "{ runbook: job, parameters: { node: { type: node } }, steps: [{ id: act, run: { \(run) } }] }"
            var binding = RunBinding(
                run: id,
                plan: try PlanFixture.plan(text),
                parameters: ["node": .string(node)],
                inventory: NodeClaimsTests.inventory,
                requestedBy: "lin"
            )
            change(&binding)
            var machine = RunMachine(binding: binding)
            let effects = try machine.handle(.started(at: now))
            records.follow(.started(at: now), causing: effects, of: binding)
            self.binding = binding
            self.act = try #require(effects.compactMap { if case .act(let act) = $0 { act } else { nil } }.first)
            self.admission = Admission(binding, isUnattended: isTriggered, panicThreshold: 100)
        }

        func pause(_ records: inout NodeClaims) -> String? {
            let report = self.admission.deferral(of: self.act, at: now, records: &records)
            return if report?.deferredBy == .hold, case .notSent(let reason)? = report?.ending { reason } else { nil }
        }

        mutating func refusal(_ records: inout NodeClaims, down: NodeName? = nil) -> String? {
            var seen = Admission.Observations()
            seen.monitored = self.binding.inventory.nodes.map {
                ProbeReport(target: $0.name, facts: ["serving": .bool($0.name != down)])
            }
            var ticket = records.announce(self.act, in: self.binding.inventory, at: now)
            let evidence = Admission.Evidence(now: now, limits: BlastRadiusLimits(), observations: seen)
            let refusal = self.admission.admit(&ticket, given: evidence, records: &records)?.reason
            self.admission.finish(ticket, wasSent: refusal == nil, at: now, records: &records)
            return refusal
        }

        func isReleased(_ records: NodeClaims) -> Bool {
            self.admission.holdRules.isReleased(self.act, in: records, at: now)
        }
    }

    @Test(
        arguments: [
            ("app", "targets: parameters.node, command: [bounce], effect: restarts"),
            ("app", "local: true, command: [depool], effect: changes"),
            ("v1", "targets: parameters.node, command: [reboot], effect: restarts"),
            ("v1", "targets: parameters.node, command: [power-cycle], effect: restarts, whole_machine: true"),
        ] as [(NodeName, String)]
    )
    func `a manual run pauses at a hold until it ends`(held: NodeName, command: String) throws {
        var records = NodeClaims(stored: [Self.hold(held)])
        let run = try Run(run: command, in: &records)
        #expect(run.pause(&records)?.hasPrefix("\(held) is held by ada") == true && !run.isReleased(records))
        _ = try records.release([held], at: Self.now)
        #expect(run.pause(&records) == nil && run.isReleased(records))
    }

    @Test(arguments: [("v2", true), ("v3", false)] as [(NodeName, Bool)])
    func `a local command counts for each node of a list parameter`(held: NodeName, pauses: Bool) throws {
        let plan = try PlanFixture.plan(
            """
            runbook: job
            parameters: { hosts: { type: nodes } }
            steps: [{ id: act, run: { local: true, command: [play], effect: changes } }]
            """
        )
        var records = NodeClaims(stored: [Self.hold(held)])
        let run = try Run(in: &records) { binding in
            binding = RunBinding(
                run: binding.run,
                plan: plan,
                parameters: ["hosts": .strings(["app", "v2"])],
                inventory: binding.inventory,
                requestedBy: "lin"
            )
        }
        #expect(run.binding.nodesThatMayChange == ["app", "v2"])
        #expect((run.pause(&records) != nil) == pauses && run.isReleased(records) != pauses)
    }

    @Test func `a triggered run that has changed nothing is refused instead`() throws {
        var records = NodeClaims(stored: [Self.hold("app")])
        var run = try Run(isTriggered: true, in: &records)
        #expect(run.pause(&records) == nil && run.refusal(&records)?.hasPrefix("app is held by ada") == true)
    }

    @Test(arguments: [(50, false), (70, true)] as [(Int64, Bool)])
    func `--force covers only the holds that it found`(since: Int64, pauses: Bool) throws {
        var records = NodeClaims(stored: [Self.hold("app", since: since)])
        let run = try Run(in: &records) { $0.forcedAt = Instant(milliseconds: 60) }
        #expect((run.pause(&records) != nil) == pauses)
    }

    @Test func `of two runs that claim a node, the later one waits, and needs an operator after a lapse`() throws {
        var records = NodeClaims()
        let (first, second) = (try Run("first", in: &records), try Run("second", in: &records))
        #expect(first.pause(&records) == nil && second.pause(&records) == "app is held by run first of 'job'")
        records.follow(.clockReached(at: Self.now), causing: [.note(.returned("app"))], of: second.binding)
        records.lapse("first", at: Self.now)
        #expect(second.pause(&records) == nil && !second.isReleased(records))
        #expect(second.admission.inheritsOutage(of: "app", in: records, at: Self.now))
    }

    @Test func `after a later hold has expired, a run waits for an operator, and may then start its node`() throws {
        var records = NodeClaims()
        let run = try Run(isTriggered: true, in: &records)
        try records.place(Self.hold("app", since: 200))
        let (rules, later) = (run.admission.holdRules, Self.now + .minutes(90))
        #expect(
            run.admission.lastObstacle(to: run.act, freeze: nil, records: records, at: later) == nil
                && !rules.isReleased(run.act, in: records, at: later)
        )
        _ = try records.release(["app"], at: later)
        #expect(rules.isReleased(run.act, in: records, at: later))
    }

    @Test func `a run does not start what a forced run has taken over`() throws {
        var records = NodeClaims()
        let first = try Run("first", in: &records)
        let forced = try Run("forced", in: &records) { $0.forcedAt = Self.now }
        #expect(forced.pause(&records) == nil && first.pause(&records) == "app is held by run forced of 'job'")
    }

    @Test(arguments: [(true, true), (true, false), (false, true)])
    func `a successful start ends the intended stop of an unmonitored node`(isIntended: Bool, succeeds: Bool) throws {
        var records = NodeClaims()
        _ = try Run("first", run: "targets: parameters.node, command: [halt-app], effect: stops", in: &records)
        records.lapse("first", at: Self.now, intending: isIntended ? ["app"] : [])
        let start = try Run(run: "targets: parameters.node, command: [launch], effect: starts", in: &records)
        #expect(records.stored.map(\.nodes) == [["app"]])
        let end = RunEvent.ended(start.act.effect, CommandReport(.exited(status: succeeds ? 0 : 1)), at: Self.now)
        #expect(records.isAffected(by: end, causing: [], of: start.binding) == isIntended)
        records.follow(end, causing: [], of: start.binding)
        #expect(records.stored.isEmpty == (isIntended && succeeds))
    }

    @Test func `two runs that wait for each other are reported`() throws {
        var records = NodeClaims()
        _ = (try Run("a", on: "v1", in: &records), try Run("b", on: "v2", in: &records))
        let (first, second) = (try Run("a", on: "v2", in: &records), try Run("b", on: "v1", in: &records))
        #expect(first.pause(&records) == "v2 is held by run b of 'job'")
        #expect(second.pause(&records)?.contains("in turn waits for this run") == true)
    }

    @Test func `a reboot counts for the voter on its machine`() throws {
        var records = NodeClaims()
        var restart = try Run(in: &records)
        var reboot = try Run(run: "targets: parameters.node, command: [reboot], effect: restarts", in: &records)
        #expect(restart.refusal(&records, down: "v3") == nil)
        #expect(reboot.refusal(&records, down: "v3")?.hasPrefix("without v1 there would be no quorum") == true)
        #expect(reboot.refusal(&records) == nil)
    }

    @Test func `a node that is left out counts as down, and no reboot reaches it`() throws {
        var records = NodeClaims()
        var voter = try Run(on: "v2", in: &records) { $0.leaveOut(["v1"], skippingHeld: false, under: []) }
        #expect(voter.refusal(&records)?.hasPrefix("without v2 there would be no quorum") == true)
        var reboot = try Run(run: "targets: parameters.node, command: [reboot], effect: restarts", in: &records) {
            $0.leaveOut([], skippingHeld: true, under: [Self.hold("v1"), Self.hold("v3")])
        }
        #expect(reboot.binding.leftOut == ["v1"] && reboot.refusal(&records)?.contains("v1, which is left out") == true)
    }

    @Test func `a hold follows its node through a rename, also for a run that knows the old name`() throws {
        var records = NodeClaims()
        records.adopt(Self.inventory)
        try records.place(Self.hold("app"))
        records = NodeClaims(stored: try JSONDecoding.decode(from: JSONEncoding.encode(records.stored)))
        var renamed = Self.inventory
        renamed.nodes[0].name = "front"
        records.adopt(renamed)
        #expect(records.holds(at: Self.now).map(\.nodes) == [["front"]])
        let (old, new) = (
            try Run("old", in: &records), try Run("new", on: "front", in: &records) { $0.inventory = renamed }
        )
        #expect(
            old.pause(&records)?.contains("held by ada") == true && new.pause(&records)?.contains("held by ada") == true
        )
    }
}
