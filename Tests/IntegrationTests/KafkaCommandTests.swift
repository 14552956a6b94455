// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import LabBrokers
import ServerFixtures
import TestSupport
import Testing

/// `selfheal kafka` against the lab's brokers and mirror.
@Suite struct KafkaCommandTests {
    @Test func `offsets are previewed, move only forward, and are refused for an active group`() async throws {
        let pair = try MirroredPair()
        let missing = try await pair.offsets("--apply")
        #expect(missing.status == 1 && missing.text("problem")?.contains("checkpoints") == true, "\(missing)")
        try pair.west.client.ensureTopic("east.orders", partitions: 6)
        try pair.west.write(100, to: "east.orders", at: LabClient.now)
        for partition: Int32 in [0, 1] { try pair.east.write(20, partition, at: LabClient.now) }
        for group in ["billing", "search"] {
            for partition: Int32 in [0, 1] { try pair.east.client.commit(19, of: "orders", partition, for: group) }
        }
        try pair.mirror.copy()
        pair.east.kill()
        try pair.west.client.commit(5, of: "east.orders", 0, for: "billing")
        try pair.west.client.commit(20, of: "east.orders", 1, for: "billing")
        try pair.west.mark("search", in: "members")
        func rows(_ reply: MirroredPair.Reply) -> [[Int?]]? {
            reply.list("groups").first?.list("partitions").map { row in ["old", "translated", "new"].map(row.number) }
        }

        let preview = try await pair.offsets("--groups", "billing")
        #expect(preview.status == 0 && rows(preview) == [[5, 119, 119], [20, 19, 20]], "\(preview)")
        #expect(try await pair.offsets("--groups", "billing", "--check").status == 1)
        #expect(try pair.west.client.committed(by: "billing") == ["east.orders": [0: 5, 1: 20]])

        let applied = try await pair.offsets("--apply")
        #expect(applied.list("groups").map { $0.text("outcome") } == ["applied", "refused"], "\(applied)")
        #expect(applied.status == 1 && rows(applied) == rows(preview), "\(applied)")
        #expect(try pair.west.client.committed(by: "billing") == ["east.orders": [0: 119, 1: 20]])
        #expect(try pair.west.client.committed(by: "search").isEmpty)
        let state = try await pair.probe()
        #expect(state.number("pending_groups") == 1 && state.number("active_groups") == 1, "\(state)")

        // A repetition after the consumers have started is harmless.
        try pair.west.client.commit(120, of: "east.orders", 0, for: "billing")
        try pair.west.mark("billing", in: "members")
        let again = try await pair.offsets("--groups", "billing", "--apply")
        #expect(again.status == 0 && rows(again) == [[120, 119, 120], [20, 19, 20]], "\(again)")
        #expect(try await pair.offsets("--groups", "billing", "--check").status == 0)
        let unknown = try await pair.offsets("--groups", "biling", "--apply")
        #expect(unknown.status == 1 && unknown.number("failed") == 1, "\(unknown)")
    }

    @Test func `a checkpoint beyond the end of its topic is not applied`() async throws {
        let pair = try MirroredPair()
        try pair.east.write(20, at: LabClient.now)
        try pair.east.client.commit(20, of: "orders", for: "billing")
        try pair.mirror.copy()
        try FileManager.default.removeItem(atPath: "\(pair.west.directory)/records/east.orders-0")
        let reply = try await pair.offsets("--apply")
        #expect(reply.status == 1 && reply.number("failed") == 1, "\(reply)")
        #expect(try pair.west.client.committed(by: "billing").isEmpty)
    }

    @Test func `a canary is written through every broker, and a fence refuses it`() async throws {
        let pair = try MirroredPair()
        let open = try await pair.canary("e1")
        #expect(open.status == 0 && open.list("attempts").map { $0.number("offset") } == [0, 0], "\(open)")
        #expect(try pair.east.client.fetch("selfheal-canary", 1, from: 0).count == 1)
        let unfenced = try await pair.canary("e1", "--expect", "refused")
        #expect(unfenced.status == 1 && unfenced.text("outcome") == "accepted", "\(unfenced)")

        try pair.east.client.ensureTopic("single")
        try pair.east.mark("fenced")
        let denied = try await pair.canary("e1", "--expect", "refused", "--topic", "single")
        #expect(denied.status == 0 && denied.list("attempts").count == 2, "\(denied)")
        #expect(try await pair.canary("e1").status == 1)

        // One stopped broker is no fence, even if it leads the whole topic.
        try pair.west.client.ensureTopic("single")
        try pair.west.client.ensureTopic("selfheal-canary", partitions: 2)
        pair.west.brokers[0].kill()
        for topic in ["single", "missing"] {
            #expect(try await pair.canary("w1", "--topic", topic).text("outcome") == "failed")
        }
        let half = try await pair.canary("w1", "--expect", "refused")
        #expect(half.status == 1 && half.text("outcome") == "partial", "\(half)")
        let single = try await pair.canary("w1", "--expect", "refused", "--topic", "single")
        #expect(single.status == 1 && single.text("outcome") == "failed", "\(single)")
        pair.west.kill()
        #expect(try await pair.canary("w1", "--expect", "refused").status == 0)
    }

    @Test func `the canary probe blames only a live broker that refuses clients`() async throws {
        let (pair, closed) = (try MirroredPair(), try ClosedPort())
        defer { withExtendedLifetime(closed) {} }
        func expect(_ reply: MirroredPair.Reply, accepted: Bool?, refuses: Bool?) {
            #expect(
                ["accepted", "refuses_clients"].map { reply.object[$0] as? Bool } == [accepted, refuses],
                "\(reply)"
            )
        }
        // The west's brokers have no ids, and are recognized by their addresses.
        for node in ["e1", "e2", "w2"] {
            expect(try await pair.probeCanary(node), accepted: true, refuses: false)
        }
        for partition: Int32 in [0, 1] {
            #expect(try pair.east.client.fetch("selfheal-canary", partition, from: 0).count == 1)
        }
        try pair.east.client.ensureTopic("single")
        for node in ["e1", "e2"] {
            expect(try await pair.probeCanary(node, "--arg", "topic=single"), accepted: true, refuses: false)
        }
        #expect(try pair.east.client.fetch("single", from: 0).count == 1, "only its leader writes")

        expect(try await pair.probeCanary("e1", "--port", "\(closed.port)"), accepted: false, refuses: true)
        try pair.east.mark("fenced")
        expect(try await pair.probeCanary("e1"), accepted: nil, refuses: nil)
        pair.east.brokers[0].kill()
        expect(try await pair.probeCanary("e1", "--port", "\(closed.port)"), accepted: nil, refuses: false)
        pair.east.kill()
        expect(try await pair.probeCanary("e1"), accepted: nil, refuses: false)
    }

    @Test func `a broker that does not answer is unreachable, not refused`() async throws {
        let silent = try ScriptedServer { connection, _ in connection.waitUntilClosed() }
        defer { silent.stop() }
        let pair = try MirroredPair(
            extra: "    - { name: e3, host: 127.0.0.1, port: \(silent.port), datacenter: east }"
        )
        pair.east.kill()
        let reply = try await pair.canary("e1", "--expect", "refused", "--timeout", "1s")
        #expect(reply.status == 1 && reply.text("outcome") == "unreachable", "\(reply)")
    }

    private static func runbook(_ steps: String) -> [String: String] {
        ["move.yaml": "runbook: move\ntargets: { standby: { role: kafka_broker, datacenter: west } }\nsteps:\n\(steps)"]
    }

    @Test func `a runbook runs the commands without the program in its PATH or a configuration`() async throws {
        let steps = """
              - id: offsets
                run:
                  local: true
                  command: [selfheal, kafka, offsets, "${{ standby[0].name }}", --source-alias, east, --apply, --format, json]
                  effect: changes
              - id: canary
                when: fromJSON(steps.offsets.results[0].stdout).applied == 1
                run: { local: true, command: [selfheal, kafka, canary, w2], effect: changes }
            """
        let pair = try MirroredPair(files: Self.runbook(steps))
        try pair.east.write(5, at: LabClient.now)
        try pair.east.client.commit(5, of: "orders", for: "billing")
        try pair.mirror.copy()
        let run = try await Selfheal.run(
            pair.project.arguments(["run", "move.yaml"]),
            environment: ["PATH": "/usr/bin:/bin"]
        )
        #expect(run.status == 0, "\(run)")
        #expect(try pair.west.client.committed(by: "billing") == ["east.orders": [0: 5]])
        #expect(try pair.west.client.fetch("selfheal-canary", from: 0).count == 1)
    }

    @Test func `the command of a run gets the Kafka password, which is not stored`() async throws {
        let pair = try MirroredPair(
            extra: "kafka: { sasl: { mechanism: PLAIN, user: selfheal, password: '${MIRROR_PASSWORD}' } }",
            files: Self.runbook(
                "  - { id: c, run: { local: true, command: [selfheal, kafka, canary, w1], effect: changes } }"
            )
        )
        let run = try await Selfheal.run(
            pair.project.arguments(["run", "move.yaml"]),
            environment: ["MIRROR_PASSWORD": "pl4nted-password"]
        )
        // The login starts only with a password, and stand-in brokers do not support it.
        #expect(run.status == 1 && "\(run)".contains("SaslHandshake"), "\(run)")
        #expect(try await runProgram("/usr/bin/grep", ["-rq", "pl4nted-password", pair.project.directory]) == 1)
    }

    @Test(arguments: [
        ["offsets", "w1", "--source-alias", "east", "--apply", "--check"], ["offsets", "w1", "--source-alias", ""],
        ["canary", "w1", "--topic", "a b"], ["canary", "w9"],
    ])
    func `wrong usage exits with status 2`(words: [String]) async throws {
        let project = try Project(["selfheal.yaml": "cluster: { kafka_brokers: [{ name: w1, host: 127.0.0.1 }] }"])
        defer { withExtendedLifetime(project) {} }
        let outcome = try await Selfheal.run(project.arguments(["kafka"] + words))
        #expect(outcome.status == 2, "\(outcome)")
    }

    @Test func `the lab's clients follow a failover, and lose only what was not copied`() async throws {
        let pair = try MirroredPair()
        let directory = pair.project.directory
        func point(at cluster: MirroredPair.Cluster) throws {
            _ = try Selfheal.write(cluster.client.bootstrap.text, "bootstrap", in: directory)
        }
        func workload(_ log: String) throws -> LabWorkload {
            try LabWorkload(
                bootstrapFile: "\(directory)/bootstrap",
                log: "\(directory)/\(log)",
                topic: "orders",
                timeoutSeconds: 120
            )
        }
        func numbers(_ log: String) throws -> [Int] {
            try String(contentsOfFile: "\(directory)/\(log)", encoding: .utf8).split(separator: "\n")
                .compactMap { Int($0.prefix(while: \.isNumber)) }.sorted()
        }
        let (producer, consumer) = (try workload("produced"), try workload("consumed"))
        try point(at: pair.east)
        for _ in 1...8 { try producer.produce() }
        try consumer.consume(as: "billing")
        try pair.mirror.copy()
        try producer.produce()
        // A mirror that restarts continues where the last one stopped.
        try LabMirror(
            source: ("east", pair.east.client.bootstrap),
            target: ("west", pair.west.client.bootstrap),
            timeoutSeconds: 120
        )
        .copy()
        try producer.produce()
        try pair.east.mark("fenced")
        #expect(throws: LabClient.Failure.self) { try producer.produce() }

        #expect(try await pair.offsets("--apply").status == 0)
        try point(at: pair.west)
        try producer.produce()
        try consumer.consume(as: "billing")
        #expect(try numbers("produced") == Array(1...10) + [12])
        #expect(try numbers("consumed") == Array(1...9) + [12])
    }
}
