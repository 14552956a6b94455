// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunActions
import RunCore
import RunPlan
import RunPorts
import RunTestSupport
import RunVocabulary
import Testing

@testable import SelfhealEngine

/// Tests that no action breaks a quorum, whatever the runbook says.
@Suite struct AvailabilityGuardTests {
    /// Members with scripted probe answers.
    private struct ProbeSources: ProbeRunner {
        let serving: [NodeName: Bool]
        /// The members' answers when they are probed directly.
        var own: [NodeName: Bool] = [:]
        /// Further facts in those answers.
        var facts: [String: Fact] = [:]

        func probe(_ order: ProbeRequest, in inventory: Inventory) async -> [ProbeReport] {
            self.own.map { node, isServing in
                let facts: [String: Fact] = ["answered": .bool(true), "serving": .bool(isServing)]
                return ProbeReport(target: node, facts: facts.merging(self.facts) { $1 })
            }
        }

        func observe(_ nodes: [NodeName], in inventory: Inventory) async -> [ProbeReport] {
            nodes.map { node in
                ProbeReport(target: node, facts: self.serving[node].map { ["serving": .bool($0)] } ?? [:])
            }
        }
    }

    /// A command runner that responds when released.
    private final class BlockingRunner: CommandRunner {
        let began = AsyncStream<NodeName>.makeStream()
        let end = AsyncStream<Void>.makeStream()
        let isSlow: Bool

        init(isSlow: Bool = false) {
            self.isSlow = isSlow
        }

        func run(
            _ act: Action,
            on node: Node?,
            onOutput: @escaping @Sendable (CommandOutput) -> Void
        ) async -> CommandReport {
            self.began.continuation.yield(node?.name ?? "here")
            if self.isSlow {
                for await _ in self.end.stream {
                    break
                }
            }
            return CommandReport(.exited(status: 0))
        }

        func inquire(_ act: Action, on node: Node?) async -> CommandReport {
            CommandReport(.exited(status: 0))
        }

        func stop(_ effect: EffectID) async {}
    }

    private struct Server: RequestRunner {
        func send(_ act: Action) async -> CommandReport { CommandReport(.exited(status: 200)) }
        func inquire(_ act: Action) async -> CommandReport { await self.send(act) }
        func stop(_ effect: EffectID) async -> Bool { false }
    }

    private static func guardRails(
        _ probeRunner: ProbeSources,
        _ inventory: Inventory,
        kept: Int? = nil,
        threshold: Int? = nil,
        records: SharedRecords = SharedRecords(),
        runbook: String = "{ runbook: one, steps: [{ id: rest, pause: 1s }] }"
    ) throws -> AdmissionGuard {
        let plan = try PlanFixture.plan(runbook)
        let binding = RunBinding(run: "r", plan: plan, parameters: [:], inventory: inventory, requestedBy: "ada")
        return AdmissionGuard(
            Admission(binding, isUnattended: threshold != nil, panicThreshold: threshold ?? 0),
            records: records,
            probes: AdmissionProbes(runner: probeRunner, inventory: inventory) { _ in kept }
        )
    }

    private static func members(_ count: Int, role: String = "zookeeper") -> Inventory {
        let nodes = (1...count).map { Node(name: NodeName("zk\($0)"), host: "zk\($0)", roles: [role]) }
        return Inventory(clusterName: "c", clusterID: "", nodes: nodes, services: [])
    }

    private static func act(_ effect: String, on inventory: Inventory) throws -> Action {
        let plan = try PlanFixture.plan(
            """
            runbook: one
            targets: { members: { nodes: [zk1] } }
            steps:
              - id: act
                run: { targets: members, command: ["true"], effect: \(effect) }
                timeout: 20s
            """
        )
        let binding = RunBinding(run: "r", plan: plan, parameters: [:], inventory: inventory, requestedBy: "ada")
        var machine = RunMachine(binding: binding, hasObligations: false)
        let effects = try machine.handle(.started(at: Instant(milliseconds: 0)))
        return try #require(effects.compactMap { if case .act(let act) = $0 { act } else { nil } }.first)
    }

    private func send(
        _ effect: String,
        seeing serving: [NodeName: Bool],
        of count: Int = 3,
        role: String = "zookeeper"
    ) async throws -> CommandReport.Ending {
        let inventory = Self.members(count, role: role)
        return try await self.send(effect, seeing: serving, in: inventory, threshold: nil)
    }

    private func send(
        _ effect: String,
        seeing serving: [NodeName: Bool],
        in inventory: Inventory,
        threshold: Int?
    ) async throws -> CommandReport.Ending {
        let margins = try Self.guardRails(ProbeSources(serving: serving), inventory, threshold: threshold)
        let commands = ActionPipeline([margins], commands: BlockingRunner())
        return await commands.run(try Self.act(effect, on: inventory), on: inventory["zk1"]) { _ in }.ending
    }

    private static let done = CommandReport.Ending.exited(status: 0)

    @Test(arguments: ["zookeeper", "kraft_controller"])
    func `the quorum is that of the ensemble's own size if the inventory lists fewer voters`(role: String) async throws
    {
        let cases: [(listed: Int, size: Int64, synced: Int64?, isSent: Bool)] = [
            (3, 5, 3, false), (3, 5, nil, false), (3, 5, 4, true), (3, 3, nil, true), (2, 3, 2, false),
            (2, 3, 3, true), (1, 3, nil, false), (1, 1, nil, true), (2, 2, 2, true), (3, .max, .max, true),
        ]
        for (listed, size, synced, isSent) in cases {
            let inventory = Self.members(listed, role: role)
            var sources = ProbeSources(serving: [:], facts: ["quorum_size": .int(size)])
            sources.own = Dictionary(uniqueKeysWithValues: inventory.nodes.map { ($0.name, true) })
            if role == "zookeeper" {
                sources.facts["synced_followers"] = synced.map { .int($0 - 1) }
            } else {
                sources.facts["synced_voters"] = synced.map { .int($0) }
            }
            let commands = ActionPipeline([try Self.guardRails(sources, inventory)], commands: BlockingRunner())
            let report = await commands.run(try Self.act("restarts", on: inventory), on: inventory["zk1"]) { _ in }
            let isExplained = "\(report.ending)".contains("has \(size) voters, but the inventory lists only \(listed)")
            #expect(isSent ? report.ending == Self.done : isExplained, "\(listed) of \(size): \(report.ending)")
        }
    }

    @Test func `a member may be stopped while the others are a quorum`() async throws {
        #expect(try await self.send("stops", seeing: ["zk1": true, "zk2": true, "zk3": true]) == Self.done)
    }

    @Test(arguments: ["stops", "restarts", "wipes", "fences"])
    func `a member may not be stopped if that would break the quorum`(effect: String) async throws {
        let ending = try await self.send(effect, seeing: ["zk1": true, "zk2": true])
        let reason =
            "without zk1 there would be no quorum: 1 of the other 2 voters are serving, and the quorum is 2 (zk3 is unreachable)"
        #expect(ending == .notSent(reason: reason))
    }

    @Test(arguments: [("changes", false), ("starts", true)])
    func `a member that was just stopped counts as down until it is started`(between: String, isSent: Bool) async throws
    {
        let inventory = Self.members(3, role: "zookeeper")
        let probeRunner = ProbeSources(serving: ["zk1": true, "zk2": true, "zk3": true])
        let margins = try Self.guardRails(probeRunner, inventory)
        var ending = Self.done
        for (effect, node) in [("stops", "zk1"), (between, "zk1"), ("stops", "zk2")] as [(String, NodeName)] {
            ending = await margins.send(try Self.act(effect, on: inventory).sent(to: node)) { CommandReport(Self.done) }
                .ending
        }
        #expect((ending == Self.done) == isSent)
    }

    @Test func `KRaft controllers are protected like ZooKeeper members`() async throws {
        let ending = try await self.send("stops", seeing: ["zk1": true, "zk2": true], role: "kraft_controller")
        #expect(ending != Self.done)
    }

    @Test func `a member that is not serving may be changed, so a lost quorum can be restored`() async throws {
        #expect(try await self.send("wipes", seeing: ["zk1": false, "zk2": false]) == Self.done)
        #expect(try await self.send("restarts", seeing: ["zk1": false]) == Self.done)
    }

    @Test func `an unreachable member may be needed for the quorum`() async throws {
        #expect(try await self.send("restarts", seeing: ["zk2": true]) != Self.done)
    }

    @Test func `non-disruptive actions and ensembles without a margin are not checked`() async throws {
        #expect(try await self.send("starts", seeing: [:]) == Self.done)
        #expect(try await self.send("stops", seeing: ["zk1": true], of: 1) == Self.done)
    }

    @Test func `the second of two concurrent actions counts the first one's target as down`() async throws {
        let inventory = Self.members(3)
        let hand = BlockingRunner(isSlow: true)
        let commands = ActionPipeline(
            [try Self.guardRails(ProbeSources(serving: ["zk1": true, "zk2": true, "zk3": true]), inventory)],
            commands: hand
        )
        let act = try Self.act("restarts", on: inventory)
        async let first = commands.run(act, on: inventory["zk1"]) { _ in }
        for await node in hand.began.stream {
            #expect(node == "zk1")
            break
        }
        let second = await commands.run(act.sent(to: "zk2"), on: inventory["zk2"]) { _ in }
        guard case .notSent(let reason) = second.ending else {
            Issue.record("the second was sent: \(second)")
            return
        }
        #expect(reason.contains("zk1 has a command in progress"))
        hand.end.continuation.finish()
        #expect(await first.ending == Self.done)
    }

    // MARK: Automatic runs

    /// Sends a stop from an automatic run to the first of several brokers.
    private func stop(
        _ effect: String = "stops",
        seeing serving: [NodeName: Bool],
        of count: Int,
        threshold: Int? = 40
    ) async throws
        -> CommandReport.Ending
    {
        var inventory = Self.members(count, role: "kafka_broker")
        for index in inventory.nodes.indices {
            inventory.nodes[index].monitor = .tcp(port: "broker")
        }
        return try await self.send(effect, seeing: serving, in: inventory, threshold: threshold)
    }

    @Test func `failures since the start of the run count before each action`() async throws {
        #expect(try await self.stop(seeing: ["zk1": true, "zk2": true, "zk3": true], of: 3) == Self.done)
        let ending = try await self.stop("restarts", seeing: ["zk1": true, "zk2": false, "zk3": false], of: 3)
        guard case .notSent(let reason) = ending else {
            Issue.record("the last one that serves was restarted")
            return
        }
        #expect(
            reason.hasPrefix("without zk1, 3 of 3 nodes in its peer group would be down or unknown")
        )
        // Stopping a node that does not serve has no impact, and an operator is responsible for a manual run.
        #expect(try await self.stop(seeing: ["zk1": false, "zk2": false, "zk3": false], of: 3) == Self.done)
        #expect(try await self.stop(seeing: ["zk1": true], of: 3, threshold: nil) == Self.done)
        #expect(
            try await self.stop(seeing: ["zk1": true, "zk2": false, "zk3": true, "zk4": true, "zk5": true], of: 5)
                == Self.done
        )
    }

    // No automatic batch, however large, takes down a whole peer group. Three brokers are stopped in quick succession,
    // and each keeps answering for a moment.
    @Test func `only one of three brokers is stopped`() async throws {
        var inventory = Self.members(3, role: "kafka_broker")
        for index in inventory.nodes.indices {
            inventory.nodes[index].monitor = .tcp(port: "broker")
        }
        let probes = ProbeSources(serving: ["zk1": true, "zk2": true, "zk3": true])
        let commands = ActionPipeline(
            [try Self.guardRails(probes, inventory, threshold: 40)],
            commands: BlockingRunner()
        )
        let stop = try Self.act("stops", on: inventory)
        var sent: [Bool] = []
        for node in inventory.nodes {
            sent.append(await commands.run(stop.sent(to: node.name), on: node) { _ in }.ending == Self.done)
        }
        #expect(sent == [true, false, false])
        // A broker that is started again counts as available.
        _ = await commands.run(try Self.act("starts", on: inventory), on: inventory["zk1"]) { _ in }
        #expect(await commands.run(stop.sent(to: "zk2"), on: inventory["zk2"]) { _ in }.ending == Self.done)
    }

    // MARK: Brokers

    static let brokerMonitors: [ProbeSpecification?] = [.kafka(ask: [.metadata]), .tcp(port: "broker"), nil]

    private static func brokers(_ monitor: ProbeSpecification?) -> Inventory {
        let nodes = (1...3).map { number in
            var node = Node(name: NodeName("zk\(number)"), host: "b", roles: ["kafka_broker"])
            node.monitor = monitor
            return node
        }
        return Inventory(clusterName: "c", clusterID: "", nodes: nodes, services: [])
    }

    @Test(arguments: [nil, 0, 12] as [Int?], brokerMonitors)
    func `a broker is not stopped if partitions need it for writes`(
        kept: Int?,
        monitor: ProbeSpecification?
    ) async throws {
        let (inventory, isSent) = (Self.brokers(monitor), kept != 12)
        let commands = ActionPipeline(
            [try Self.guardRails(ProbeSources(serving: [:]), inventory, kept: kept)],
            commands: BlockingRunner()
        )
        let ending = await commands.run(try Self.act("restarts", on: inventory), on: inventory["zk1"]) { _ in }.ending
        #expect((ending == Self.done) == isSent)
        if case .notSent(let reason) = ending {
            #expect(reason.contains("12 partitions would have too few in-sync replicas"))
        }
    }

    @Test(arguments: [("zk1", nil, true), ("zk2", nil, false), ("zk1", 100, false)] as [(String, Int?, Bool)])
    func `a full stop exempts only its own brokers, and not in an unattended run`(
        declared: String,
        threshold: Int?,
        isSent: Bool
    ) async throws {
        let inventory = Self.brokers(.tcp(port: "broker"))
        let runbook = """
            runbook: one
            targets: { all: { role: kafka_broker }, stopped: { nodes: [\(declared)] } }
            assume: { full_stop: [stopped] }
            steps:
              - { id: look, probe: { targets: all, tcp: { port: broker } } }
              - { id: stop, run: { targets: stopped, command: ["true"], effect: stops }, timeout: 20s }
            """
        let probes = ProbeSources(serving: ["zk1": true, "zk2": true, "zk3": true])
        let rails = try Self.guardRails(probes, inventory, kept: 12, threshold: threshold, runbook: runbook)
        let report = await rails.send(try Self.act("stops", on: inventory)) { CommandReport(Self.done) }
        #expect(report.wasNeverSent != isSent, "\(report.ending)")
    }

    @Test(arguments: brokerMonitors)
    func `the second of two concurrent broker actions is not sent`(monitor: ProbeSpecification?) async throws {
        let inventory = Self.brokers(monitor)
        let records = SharedRecords()
        let first = try Self.guardRails(ProbeSources(serving: [:]), inventory, kept: 0, records: records)
        let second = try Self.guardRails(ProbeSources(serving: [:]), inventory, kept: 0, records: records)
        let act = try Self.act("restarts", on: inventory)
        let report = await first.send(act.sent(to: "zk2")) {
            #expect(await second.send(act) { CommandReport(Self.done) }.wasNeverSent)
            return CommandReport(Self.done)
        }
        #expect(report.ending == Self.done)
        #expect(await second.send(act) { CommandReport(Self.done) }.ending == Self.done)
    }

    @Test(arguments: [["zk1": false, "zk2": false, "zk3": true], ["zk1": true, "zk2": true, "zk3": true]])
    func `a member's own status takes precedence over its monitors`(seen: [NodeName: Bool]) async throws {
        let inventory = Self.members(3)
        let probeRunner = ProbeSources(serving: seen, own: ["zk1": true, "zk2": false, "zk3": true])
        let margins = try Self.guardRails(probeRunner, inventory)
        let report = await margins.send(try Self.act("stops", on: inventory)) { CommandReport(Self.done) }
        #expect(report.wasNeverSent)
    }

    @Test func `a request to a member's host is held to the same margin`() async throws {
        var inventory = Self.members(3)
        inventory.nodes.insert(Node(name: "beside", host: "zk1", roles: ["app"]), at: 0)
        inventory.nodes[1].host = "ZK1"
        var act = try Self.act("stops", on: inventory)
        act.target = nil
        act.command = .request(.init(method: "POST", url: "http://zk1:80/stop", headers: [], body: nil, expected: []))
        let probeRunner = ProbeSources(serving: ["zk1": true, "zk2": true])
        let margins = try Self.guardRails(probeRunner, inventory)
        #expect(await margins.send(act) { CommandReport(Self.done) }.wasNeverSent)
        // Querying a request's outcome would resend it.
        let ending = await ActionPipeline([margins], commands: FakeHosts(), requests: Server()).requests.inquire(act)
            .ending
        #expect({ if case .inDoubt = ending { true } else { false } }())
    }
}

extension Action {
    fileprivate func sent(to node: NodeName) -> Action {
        var act = self
        act.target = node
        return act
    }
}
