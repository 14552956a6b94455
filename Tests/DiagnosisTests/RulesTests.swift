// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RootCauses
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML
import ServerFixtures
import TestSupport
import Testing

@Suite struct RulesTests {
    private static let node = Node(name: "a", host: "a.example", roles: ["web"])

    private static func page(_ name: String) throws -> String {
        try String(contentsOfFile: "\(Selfheal.repository)/docs/\(name).md", encoding: .utf8)
    }

    private static func example(_ name: String) throws -> String {
        let rest = try #require(
            try self.page("reference/diagnosis").components(separatedBy: "```yaml\n# \(name)\n").dropFirst().first
        )
        return rest.components(separatedBy: "```")[0]
    }

    private static func add(_ text: String, to rules: inout DiagnosisRules) -> [Diagnostic] {
        rules.add(YAMLDocument.parse(SourceFile(path: "rules.yaml", text: text)))
    }

    private static func causes(_ facts: [String: Fact]) -> [String] {
        DiagnosisRules.builtIn.findings(about: self.node, from: facts).causes.map(\.rule)
    }

    @Test func `the documented rule is ranked among the built-in ones`() async throws {
        var rules = DiagnosisRules.builtIn
        #expect(Self.add(try Self.example("rules.yaml"), to: &rules).isEmpty)
        var spot = Self.node
        spot.labels = ["lifecycle": "spot"]
        let facts: [String: Fact] = ["node.name": .string("a"), "node.silent": .bool(true)]
        let causes = rules.findings(about: spot, from: facts).causes
        #expect(causes.map(\.rule) == ["spot_instance_reclaimed", "host_unreachable"])
        #expect(causes.first?.evidence == "a is a spot instance and does not respond.")
        #expect(rules.findings(about: Self.node, from: facts).causes.map(\.rule) == ["host_unreachable"])

        let files = try ["selfheal.yaml", "rules.yaml"].map { ($0, try Self.example($0)) }
        let listed = try await Project(Dictionary(uniqueKeysWithValues: files)).run("diagnose", "--list-rules")
        #expect(listed.status == 0 && listed.output.contains("spot_instance_reclaimed"), "\(listed)")
        #expect(!listed.output.contains("host_overloaded"))
    }

    @Test(arguments: DiagnosisFacts.names) func `every fact is documented`(name: String) throws {
        let parts = name.split(separator: ".").map { "`\($0)`" }
        let rows = try Self.page("reference/diagnosis").split(separator: "\n").map { $0.split(separator: "|") }.filter {
            $0.count > 2
        }
        #expect(rows.contains { $0[0].contains(parts[0]) && $0[1].contains(parts[1]) })
    }

    @Test(arguments: [
        ("score: 5, when: host.disk_usd_percent > 1", "disk_usd_percent"), ("score: 5, when: tcp.port", "bool"),
        ("score: 0, when: node.silent", "'score' cannot be 0"), ("score: 5", "needs 'when'"),
        ("score: 5, when: node.silent, colour: red", "unknown key 'colour'"),
    ])
    func `a file with a wrong rule changes nothing`(keys: String, complaint: String) {
        var rules = DiagnosisRules.builtIn
        let text = "disable: [disk_full]\nrules:\n  own: { title: t, evidence: e, recommendation: r, \(keys) }\n"
        let problems = Self.add(text, to: &rules)
        #expect(problems.count == 1 && problems[0].message.contains(complaint), "\(problems)")
        #expect(problems.first?.span.start.line == 3)
        #expect(rules.rules.map(\.id) == DiagnosisRules.builtIn.rules.map(\.id))
    }

    @Test func `a rule that fails is reported as not checked`() {
        var rules = DiagnosisRules.builtIn
        let rule = "{ title: t, score: 9, when: node.labels.tier == 'a', evidence: e, recommendation: r }"
        #expect(Self.add("rules: { disk_full: \(rule) }", to: &rules).isEmpty)
        let findings = rules.findings(about: Self.node, from: ["host.disk_used_percent": .int(100)])
        #expect(findings.causes.isEmpty)
        #expect(findings.unchecked.contains { $0.rules == ["disk_full"] && $0.reason.contains("tier") })
    }

    @Test func `only recent OOM kills count, and mount points may have spaces`() {
        let output = """
            uptime 9000.50 100.00
            kernel_log
            oom [  100.000000] Out of memory: Killed process 7 (old) total-vm:1kB
            oom [ 8900.120000] web1 kernel: Memory cgroup out of memory: Killed process 4711 (java) total-vm:1kB
            data /dev/sdb 100 91 9 91% /srv/my data
            inodes none 0 0 0 - /srv/my data
            ro /srv/my\\040data
            """
        let facts = HostEvidence(output: output).facts
        #expect(facts["host.oom_killed"] == .strings(["java (pid 4711)"]))
        #expect(facts["host.disk_path"] == .string("/srv/my data"))
        for (state, memoryRule) in [("none", "out_of_memory"), ("open", "recent_oom_kill")] {
            let causes = Self.causes(facts.merging(["tcp.state": .string(state)]) { $1 })
            #expect(causes == ["read_only_filesystem", memoryRule, "disk_nearly_full"])
        }
    }

    @Test func `the process that listens on a port is found`() async throws {
        let port = try ClosedPort()
        let node = Node(name: "web1", host: "127.0.0.1", roles: ["web"])
        let inventory = Inventory(clusterName: "c", clusterID: "", nodes: [node], services: [])
        let words = HostEvidence.command(for: node, in: inventory, port: Int(port.port), configPaths: [])
        func facts() async throws -> [String: Fact] {
            HostEvidence(output: try await Running(Array(words.dropFirst()), program: "/bin/sh").end().output).facts
        }
        #expect(try await facts()["host.listening"] == .bool(false))
        port.listenWithoutAnswering()
        let found = try await facts()
        #expect(found["host.listening"] == .bool(true) && found["process.pid"] == .int(Int64(getpid())))
        withExtendedLifetime(port) {}
    }

    @Test func `output that makes no sense is no evidence`() {
        let facts = HostEvidence(output: "uptime nan\nload 1e400\nprocessors 0\nMemTotal: 0\ndata %\nlisteners -1")
            .facts
        #expect(Self.causes(facts).isEmpty)
    }

    @Test func `a broker depends on ZooKeeper, and a dead voter is not blamed on its quorum`() {
        let members = ["zk1", "zk2", "zk3"].map { Node(name: NodeName($0), host: $0, roles: ["zookeeper"]) }
        let broker = Node(name: "kafka1", host: "kafka1", roles: ["kafka_broker"])
        var health = PeerHealth(in: Inventory(clusterName: "c", clusterID: "", nodes: members + [broker], services: []))
        for node in members + [broker] {
            health.observed[node.name] = ["serving": .bool(false)]
        }
        let refused = HostEvidence.missing(hasSSH: false, because: "no SSH").merging(["tcp.state": .string("refused")])
        { $1 }
        #expect(Self.causes(health.facts(of: broker).merging(refused) { $1 }).first == "quorum_lost")
        #expect(Self.causes(health.facts(of: members[0]).merging(refused) { $1 }) == ["process_not_running"])
    }
}
