// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunPlan
import RunVocabulary
import TestSupport
import Testing

// The shell probes of the shipped runbooks report what their comments claim. Each is extracted from the compiled plan
// and run against stubs that print what Kafka's tools would.
@Suite struct ProbeProgramTests {
    struct Case: Sendable, CustomTestStringConvertible {
        var runbook: String
        var program: String
        var arguments: [String]
        var status: Int32
        var says: String

        var testDescription: String { "\(self.program) \(self.arguments) → \(self.status)" }
    }

    static let cases: [Case] = [
        Case(runbook: "broker_disk_full", program: "has-room", arguments: ["/", "101"], status: 0, says: "% used"),
        Case(runbook: "broker_disk_full", program: "has-room", arguments: ["/", "0"], status: 1, says: "% used"),
        Case(runbook: "broker_disk_full", program: "has-room", arguments: ["/nowhere", "50"], status: 2, says: ""),
        Case(
            runbook: "broker_disk_full",
            program: "has-room",
            arguments: ["/,/tmp", "101"],
            status: 0,
            says: "% used"
        ),
        Case(runbook: "broker_disk_full", program: "has-room", arguments: ["/,/nowhere", "101"], status: 2, says: ""),
        Case(runbook: "broker_disk_full", program: "has-room", arguments: ["", "101"], status: 2, says: ""),
        Case(
            runbook: "broker_disk_full",
            program: "topic-is-there",
            arguments: ["clicks", ".", "0", "0"],
            status: 1,
            says: "no partition"
        ),
        Case(
            runbook: "broker_disk_full",
            program: "topic-is-there",
            arguments: ["clicks", ".", "101", "0"],
            status: 0,
            says: ""
        ),
    ]

    @Test(arguments: cases)
    func `a probe script returns what its runbook expects`(one: Case) async throws {
        try await Self.withFolder { directory in
            for partition in ["orders-12", "clicks-eu-0", "kafka-configs.sh"] {
                try await Self.write("#!/bin/sh\n", directory, partition)
            }
            let (status, output) = try await Self.run(one.runbook, one.program, one.arguments, in: directory)
            #expect(status == one.status, "\(output)")
            #expect(one.says.isEmpty || output.contains(one.says), "\(output)")
        }
    }

    // The disk needs 60 KiB, and each of the two segments has 40 KiB.
    @Test(arguments: [
        ("touch -d 2020-01-01 *.log", 0, "would free 80 KiB on /data, and 60 KiB are needed"),
        ("touch -d 2020-01-01 0.log", 1, "would free 40 KiB"),
        ("touch -d 2020-01-01 1.log", 1, "would free 0 KiB"),
        (#"printf '\0\0\1\0\0\0\0\0\0\0\0\1' | tee 0.timeindex >1.timeindex"#, 0, "would free 80 KiB"),
    ])
    func `a deletion must free enough space`(ageing: String, status: Int, says: String) async throws {
        try await Self.withFolder { directory in
            try await Self.write("#!/bin/sh\n", directory, "kafka-configs.sh")
            let setup = """
                df() { echo heading; echo '/dev/sdb 1000 900 100 90% /data'; }
                mkdir orders-0
                (cd orders-0; head -c 40960 /dev/urandom | tee 0.log >1.log; \(ageing))
                cp -a orders-0 orders-eu-0

                """
            let script = try setup + Self.text(of: "topic-is-there", in: "broker_disk_full")
            let result = try await Self.run(
                ["-c", script, "sh", "orders", ".", "85", "3600000"],
                in: directory
            )
            #expect(Int(result.status) == status && result.output.contains(says), "\(result)")
        }
    }

    @Test(arguments: [true, false])
    func `the retention is lowered and restored, and a default is the default again`(isOwn: Bool) async throws {
        let plan = try SimulationFixture.plan("broker_disk_full")
        try await Self.withFolder { directory in
            try await Self.write("#!/bin/sh\nshift 7\necho \"$@\"\n", directory, "kafka-configs.sh")
            var output = ""
            for (_, state) in plan.states where state.step == "let_records_go" || state.step == "set_retention_back" {
                guard case .run(let action) = state.action, case .script(let text, _) = action.command else { continue }
                let variables = "TOPIC=orders SETTING=retention.ms KEEP=5 OLD=60 IS_OWN=\(isOwn)\n"
                output += try await Self.run(["-c", variables + text], in: directory).output
            }
            let changes = "--add-config retention.ms=5\n--add-config retention.ms=60\n"
            #expect(output == changes + (isOwn ? "" : "--delete-config retention.ms\n"))
        }
    }

    @Test func `a missing Kafka tool fails, and names the setting`() async throws {
        try await Self.withFolder { directory in
            let (status, output) = try await Self.run(["-c", "run_tool kafka-topics --list 2>&1"], in: directory)
            #expect(status == 127 && output.contains("kafka_bin"), "\(output)")
        }
    }

    @Test(arguments: ["", "/etc/kafka/an admin.properties"], ["kafka-topics", "kafka-topics.sh"])
    func `the client properties arrive as one argument, or not at all`(file: String, tool: String) async throws {
        try await Self.withFolder { directory in
            try await Self.write("#!/bin/sh\nprintf '<%s>' \"$@\"\n", directory, tool)
            let (_, output) = try await Self.run(["-c", "run_tool kafka-topics --list"], config: file, in: directory)
            let option = file.isEmpty ? "" : "<--command-config><\(file)>"
            #expect(output == "<--bootstrap-server><k1:9092>\(option)<--list>")
        }
    }

    // A YAML alias copies a probe without its step's `uses`.
    @Test(arguments: [
        "abort_hanging_transaction", "broker_disk_full", "clear_reassignment", "kraft_quorum_loss",
        "replace_broker_disk", "restore_preferred_leaders",
    ])
    func `every script lists what it uses`(runbook: String) throws {
        for (_, state) in try SimulationFixture.plan(runbook).states {
            var text = state.action.probe?.sshWords?.map(\.text).joined(separator: " ") ?? ""
            if case .run(let action) = state.action, case .script(let script, _) = action.command {
                text += script
            }
            let tools = text.matches(of: /run_tool ([a-z-]+)/).map { String($0.1) }
            let needed = Set(tools + (text.contains("host_paths") ? ["files"] : []))
            #expect(needed.isSubset(of: state.uses ?? []), "\(state.step)")
        }
    }

    @Test func `an election gets the option that every version of its tool takes`() async throws {
        try await Self.withFolder { directory in
            try await Self.write("#!/bin/sh\necho $3 $4\n", directory, "kafka-leader-election.sh")
            let (_, output) = try await Self.run(["-c", "run_tool kafka-leader-election"], config: "a", in: directory)
            #expect(output == "--admin.config a\n")
        }
    }

    // A controller without a leader replaces quorum-state at every election round.
    @Test func `a metadata log is copied while its directory keeps changing`() async throws {
        let state = try #require(
            try SimulationFixture.plan("kraft_quorum_loss").states.first { $0.1.step == "copy_logs" }?.1
        )
        guard case .run(let action) = state.action, case .script(let script, _) = action.command else {
            Issue.record("copy_logs is not a script")
            return
        }
        let harness = """
            log=data/__cluster_metadata-0
            mkdir -p $log; : >data/meta.properties; echo 0 >$log/quorum-state
            head -c 8000000 /dev/zero >$log/00000000000000000000.log
            while [ ! -e stop ]; do echo 1 >$log/quorum-state.tmp; mv $log/quorum-state.tmp $log/quorum-state; done &
            status=0
            for run in 1 2 3 4 5; do
              BACKUP=$PWD/backup NODE=c1 RUN=$run DATA=$PWD/data sh -c "$1" >/dev/null || status=1
            done
            : >stop; wait
            tar -tf backup/c1-5/metadata.tar; ls backup/c1-5/quorum-state
            exit $status
            """
        try await Self.withFolder { directory in
            let (status, output) = try await Self.run(
                ["-c", harness, "harness", ToolSite.script(script)],
                in: directory
            )
            #expect(status == 0)
            #expect(
                output.split(separator: "\n") == [
                    "meta.properties", "__cluster_metadata-0/00000000000000000000.log", "backup/c1-5/quorum-state",
                ]
            )
        }
    }

    // MARK: Running

    private static func run(
        _ runbook: String,
        _ program: String,
        _ arguments: [String],
        in directory: URL
    ) async throws -> (status: Int32, output: String) {
        try await self.run(["-c", try self.text(of: program, in: runbook), program] + arguments, in: directory)
    }

    /// Runs a shell as a step with `uses` does, with Kafka's tools in the directory.
    private static func run(
        _ arguments: [String],
        config: String = "",
        in directory: URL
    ) async throws -> (status: Int32, output: String) {
        let settings = ["kafka_bin": directory.path, "command_config": config].map {
            PlanSetting(name: $0, kind: .string, value: .string($1), description: nil)
        }
        let node = Node(name: "k1", host: "k1", roles: [])
        let inventory = Inventory(clusterName: "test", clusterID: "", nodes: [node], services: [])
        let site = KafkaTools(uses: [], settings: settings).site(on: node, in: inventory)
        let words = site.command(["sh"] + arguments, timeout: .minutes(1))
        let outcome = try await TestProcess("/usr/bin/env", words, directory: directory.path, output: .captured).end()
        return (outcome.status, outcome.output)
    }

    /// Returns the `sh -c` script of the probe with this program name.
    private static func text(of program: String, in runbook: String) throws -> String {
        let plan = try SimulationFixture.plan(runbook)
        let commands = plan.states.compactMap { _, state -> [Template]? in
            switch state.action {
            case .probe(let action): action.probe.sshWords
            case .wait(let action): action.probe.sshWords
            default: nil
            }
        }
        let words = commands.map { $0.map(\.text) }
        let found = words.first { $0.count > 3 && $0[0] == "sh" && $0[1] == "-c" && $0[3] == program }
        return try #require(found, "no probe of \(runbook) is called \(program)")[2]
    }

    private static func withFolder(_ body: (URL) async throws -> Void) async throws {
        let directory = FileManager.default.temporaryDirectory.appending(path: "selfheal-programs-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: directory) }
        try await body(directory)
    }

    private static func write(_ text: String, _ directory: URL, _ name: String) async throws {
        try await writeProgram(text, to: directory.appending(path: name).path())
    }
}

extension ProbeSpecification {
    fileprivate var sshWords: [Template]? {
        if case .ssh(let words, _) = self { words } else { nil }
    }
}
