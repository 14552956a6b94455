// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
import Monitoring
import RunActions
import RunCore
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing
import WatchSettings

/// The rules `evidence`, `reassessment` and `risk to data`, for a runbook that has no checks of its own.
@Suite struct AssessedStartTests {
    private struct Run {
        let now = Instant(milliseconds: 0)
        var machine: RunMachine
        var events: [RunEvent] = []
        var sent = 0
        var isLockTaken: Bool
        var cluster: KafkaAssessment

        init(
            on cluster: KafkaAssessment,
            isAlone: Bool = false,
            approving question: String? = nil,
            isAuthored: Bool = false,
            effect: String = "starts",
            isLockTaken: Bool = false
        ) throws {
            self.isLockTaken = isLockTaken
            var plan = try PlanFixture.plan(
                """
                runbook: start
                targets: { broker: { nodes: [b0] } }
                steps: [{ id: start, run: { targets: broker, command: [up], effect: \(effect) }, timeout: 20s }]
                """
            )
            plan = question.map { plan.asking([.role("sre")], for: .minutes(5), notifying: [], because: $0) } ?? plan
            let node = Node(name: "b0", host: "b0", roles: ["kafka_broker"])
            let inventory = Inventory(clusterName: "c", clusterID: "", nodes: [node], services: [])
            var binding = RunBinding(run: "r", plan: plan, parameters: [:], inventory: inventory, requestedBy: "bo")
            binding.onEvidence = isAlone ? .unattendedRepairs : nil
            binding.startReasons = isAuthored ? nil : question
            (self.machine, self.cluster) = (RunMachine(binding: binding), cluster)
            try self.handle(.started(at: self.now))
        }

        mutating func handle(_ event: RunEvent) throws {
            self.events.append(event)
            for effect in try self.machine.handle(event) {
                switch effect {
                case .openGate(let gate):
                    let vote = Vote(person: "ada", roles: ["sre"], decision: .granted, digest: gate.digest, comment: "")
                    try self.handle(.voted(gate.step, vote, at: self.now))
                case .act(let act):
                    try self.handle(.began(act.effect, at: self.now))
                    try self.handle(.ended(act.effect, self.send(act), at: self.now))
                default: break
                }
            }
        }

        private mutating func send(_ act: Action) -> CommandReport {
            guard !self.isLockTaken else {
                return CommandReport(deferredBy: .lock, reason: "another run has the lock")
            }
            let binding = self.machine.binding
            var admission = Admission(binding, isUnattended: binding.onEvidence != nil, panicThreshold: 50)
            var (records, seen) = (NodeClaims(), Admission.Observations())
            let checks = admission.checks(for: act, records: NodeClaims())
            let isRunning = self.cluster.findings["b0"]?.kind.isRunning != false
            seen.assessment = checks.assessed == nil || checks.assessesOnlyIfDown && isRunning ? nil : self.cluster
            var ticket = records.announce(act, in: binding.inventory, at: self.now)
            let evidence = Admission.Evidence(now: self.now, limits: BlastRadiusLimits(), observations: seen)
            if let obstacle = admission.admit(&ticket, given: evidence, records: &records) {
                return admission.report(of: obstacle, records: &records)
            }
            self.sent += 1
            return CommandReport(.exited(status: 0))
        }

        /// Continues the run in a new engine.
        mutating func resume() throws {
            self.machine = RunMachine(binding: self.machine.binding)
            for event in self.events {
                _ = try self.machine.handle(event)
            }
            try self.handle(.resumed(at: self.now))
            try self.handle(.continued(Continuation(.resume, by: "ada"), at: self.now))
        }
    }

    /// b0 is down, and the host of b1 is lost with the last copy of these topics.
    private static func cluster(_ state: ServiceState, staleIn topics: [String] = []) -> KafkaAssessment {
        var servers = (0..<3).map {
            KafkaObservations.Server(NodeName("b\($0)"), id: Int32($0), isBroker: true, isVoter: false)
        }
        (servers[0].port, servers[0].service, servers[0].storage, servers[1].port) = (.refused, state, .own, .silent)
        var observations = KafkaObservations(servers: servers, hasQuorum: true)
        observations.partitions = topics.map { .init($0, 0, leader: -1, replicas: [0, 1], inSync: [1]) }
        observations.topics = Dictionary(
            uniqueKeysWithValues: topics.map { ($0, .init(minInSync: 1, allowsUncleanElection: true)) }
        )
        return KafkaAssessment(observations)
    }

    @Test func `without a person only a crashed broker is started`() throws {
        #expect(try Run(on: Self.cluster(.crashed), isAlone: true).sent == 1)
        for cluster in [Self.cluster(.stopped), Self.cluster(.crashed, staleIn: ["pay"])] {
            let run = try Run(on: cluster, isAlone: true)
            #expect(run.sent == 0 && run.machine.outcome == .failed)
        }
    }

    @Test func `an approval or a manual start replaces the evidence`() throws {
        #expect(try Run(on: Self.cluster(.stopped), isAlone: true, approving: "Start it?").sent == 1)
        #expect(try Run(on: Self.cluster(.stopped)).sent == 1)
    }

    @Test func `an approval covers only the risk that it showed`() throws {
        let cluster = Self.cluster(.stopped, staleIn: ["pay"])
        let shown = try #require(cluster.findings["b0"]?.objection)
        #expect(try Run(on: cluster, approving: shown).sent == 1)
        #expect(try Run(on: cluster, approving: "b0 was stopped on request").sent == 0)
        #expect(try Run(on: Self.cluster(.stopped, staleIn: ["pay", "users"]), approving: shown).sent == 0)
    }

    @Test func `consent does not depend on the words of a risk`() throws {
        let cluster = Self.cluster(.stopped, staleIn: ["pay"])
        let risk = try #require(cluster.findings["b0"]?.risks.first)
        let reworded = DataRisk(.staleReplica, to: ["pay-0"], because: "in other words. And; others")
        #expect(try Run(on: cluster, approving: reworded.text).sent == 1)
        #expect(try Run(on: cluster, approving: risk.text.replacing(risk.id.text, with: "00000000")).sent == 0)
    }

    @Test func `an author's words accept no risk, even if they equal the finding`() throws {
        let cluster = Self.cluster(.stopped, staleIn: ["pay"])
        let words = try #require(cluster.findings["b0"]?.objection)
        #expect(try Run(on: cluster, approving: words, isAuthored: true).sent == 0)
    }

    @Test(arguments: ["starts", "restarts"]) func `a manual run pauses for each new risk`(effect: String) throws {
        var run = try Run(on: Self.cluster(.crashed, staleIn: ["pay"]), effect: effect)
        #expect(run.sent == 0 && run.machine.outcome == nil)
        run.cluster = Self.cluster(.crashed, staleIn: ["pay", "users"])
        try run.resume()
        #expect(run.sent == 0 && run.machine.outcome == nil)
        try run.resume()
        #expect(run.sent == 1)
    }

    @Test func `an approval does not cover other partitions with the same first names and number`() throws {
        let cluster = Self.cluster(.stopped, staleIn: ["a", "b", "c", "logs"])
        let shown = try #require(cluster.findings["b0"]?.objection)
        #expect(try Run(on: cluster, approving: shown).sent == 1)
        #expect(try Run(on: Self.cluster(.stopped, staleIn: ["a", "b", "c", "pay"]), approving: shown).sent == 0)
    }

    @Test func `after a wait for the lock, an approved restart needs its fault`() throws {
        func running(isListed: Bool) -> KafkaAssessment {
            var server = KafkaObservations.Server("b0", id: 0, isBroker: true, isVoter: false)
            server.isListed = isListed
            return KafkaAssessment(KafkaObservations(servers: [server], hasQuorum: true))
        }
        let (faulty, healthy) = (running(isListed: false), running(isListed: true))
        for (later, refusal) in [(faulty, nil), (healthy, "it is serving"), (Self.cluster(.stopped), "was stopped")] {
            var run = try Run(on: faulty, approving: "Restart it?", effect: "restarts", isLockTaken: true)
            (run.cluster, run.isLockTaken) = (later, false)
            try run.handle(.continued(Continuation(.lock, by: "selfheal"), at: run.now))
            #expect(run.sent == (refusal == nil ? 1 : 0))
            #expect(refusal.map { run.machine.reason.contains($0) } != false, "\(run.machine.reason)")
        }
        #expect(try Run(on: healthy, effect: "restarts").sent == 1)
    }
}
