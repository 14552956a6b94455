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
        /// The output of the stubbed Kafka tool.
        var prints = ""
        var status: Int32
        var says: String

        var testDescription: String { "\(self.program) \(self.arguments) → \(self.status)" }
    }

    private static let table = """
        GROUP TOPIC PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG CONSUMER-ID HOST CLIENT-ID\\n\
        billing orders 0 100 150 50 - - -\\nbilling orders 1 - 10 - - - -\\nbilling orders 2 5 12 7 - - -
        """
    private static let complaints = """
        \\tTopic: t\\tPartition: 0\\tLeader: 1\\tReplicas: 1,2,3\\tIsr: 1,3\\tElr: \\tLastKnownElr: \\n\
        \\tTopic: t\\tPartition: 1\\tLeader: 3\\tReplicas: 2,3,12\\tIsr: 3,12
        """

    private static func state(_ word: String) -> String {
        "GROUP COORDINATOR (ID) ASSIGNMENT-STRATEGY STATE #MEMBERS\\nbilling k2:9092 (2) range \(word) 2"
    }

    static let cases: [Case] = [
        .healthChecks(
            "under_replicated_partitions",
            "missed-by-all",
            complaints,
            0,
            says: "out of sync in 2 of 2 partitions\n2"
        ),
        .healthChecks("under_replicated_partitions", "missed-by-all", complaints + "\\n\\tReplicas: 1,3\\tIsr: 1", 1),
        .healthChecks(
            "under_replicated_partitions",
            "missed-by-all",
            complaints + "\\nLeader: none Replicas: 2 Isr: 2",
            4
        ),
        .healthChecks("under_replicated_partitions", "missed-by-all", "", 3),
        .healthChecks("consumer_lag", "lag-within", table, 0, ["billing", "57"], says: "57"),
        .healthChecks("consumer_lag", "lag-within", table, 1, ["billing", "56"], says: "57"),
        .healthChecks("consumer_lag", "lag-shrinks", table, 0, ["billing", "58", "1"], says: "57"),
        .healthChecks("consumer_lag", "lag-shrinks", table, 1, ["billing", "57", "1"], says: "57"),
        .healthChecks(
            "consumer_lag",
            "lag-within",
            "Error: Consumer group 'billing' does not exist.",
            3,
            ["billing", "9"]
        ),
        .healthChecks("consumer_lag", "group-state", state("Stable"), 0, ["billing"]),
        .healthChecks("consumer_lag", "group-state", state("Empty"), 1, ["billing"]),
        .healthChecks("consumer_lag", "group-state", state("PreparingRebalance"), 4, ["billing"]),
        .healthChecks("consumer_lag", "group-state", state("Fine"), 2, ["billing"]),
        .healthChecks("consumer_lag", "group-is-stable", state("Stable"), 0, ["billing"]),
        .healthChecks("consumer_lag", "group-is-stable", state("Empty"), 1, ["billing"]),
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
        .healthChecks(
            "broker_disk_full",
            "topic-is-there",
            "orders\\nclicks",
            1,
            ["clicks", ".", "0", "0"],
            says: "no partition"
        ),
        .healthChecks("broker_disk_full", "topic-is-there", "orders\\nclicks", 0, ["clicks", ".", "101", "0"]),
        .healthChecks("broker_disk_full", "topic-is-there", "orders\\nclicks", 1, ["order"], says: "no topic 'order'"),
        .healthChecks(
            "broker_disk_full",
            "topic-is-there",
            "orders\\nclicks",
            1,
            [""],
            says: "the topic parameter is not set"
        ),
    ]

    @Test(arguments: cases)
    func `a probe script returns what its runbook expects`(one: Case) async throws {
        try await Self.withFolder { directory in
            for name in ["kafka-topics", "kafka-configs", "kafka-consumer-groups"] {
                try await Self.write("#!/bin/sh\nprintf '\(one.prints)\\n'\n", directory, "\(name).sh")
            }
            for partition in ["orders-12", "clicks-eu-0"] {
                try await Self.write("", directory, partition)
            }
            let (status, output) = try await Self.run(one.runbook, one.program, one.arguments, in: directory)
            #expect(status == one.status, "\(output)")
            #expect(one.says.isEmpty || output.contains(one.says), "\(output)")
        }
    }

    // The disk needs 60 KiB, and each of the two segments has 40 KiB.
    @Test(arguments: [
        ("touch -d 2020-01-01 *.log", "", 0, "would free 80 KiB on /data, and 60 KiB are needed"),
        ("touch -d 2020-01-01 0.log", "", 1, "would free 40 KiB"),
        ("touch -d 2020-01-01 1.log", "", 1, "would free 0 KiB"),
        (#"printf '\0\0\1\0\0\0\0\0\0\0\0\1' | tee 0.timeindex >1.timeindex"#, "", 0, "would free 80 KiB"),
        ("touch -d 2020-01-01 *.log", "cleanup.policy=compact", 1, "is compacted"),
        ("touch -d 2020-01-01 *.log", "cleanup.policy=compact,delete", 0, "would free 80 KiB"),
        ("touch -d 2020-01-01 *.log", "remote.storage.enable=true", 0, "tiered storage"),
    ])
    func `a deletion must free enough space`(ageing: String, setting: String, status: Int, says: String) async throws {
        try await Self.withFolder { directory in
            try await Self.write("#!/bin/sh\necho orders\n", directory, "kafka-topics.sh")
            try await Self.write("#!/bin/sh\necho '  \(setting) sensitive=false'\n", directory, "kafka-configs.sh")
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

    @Test(arguments: [
        ("tiered storage", "local.retention.ms=5\nlocal.retention.ms=60\n"), ("not yet tiered", ""),
    ])
    func `only the local retention of a tiered topic is lowered and restored`(
        shown: String,
        changes: String
    ) async throws {
        let plan = try SimulationFixture.plan("broker_disk_full")
        try await Self.withFolder { directory in
            let tool = #"""
                #!/bin/sh
                for last; do :; done
                [ "$last" = --describe ] || exec echo "$last"
                printf '  %s sensitive=false\n' local.retention.ms=60 remote.storage.enable=true retention.ms=900
                """#
            try await Self.write(tool, directory, "kafka-configs.sh")
            var output = ""
            for (_, state) in plan.states where state.step == "let_records_go" || state.step == "set_retention_back" {
                guard case .run(let action) = state.action, case .script(let text, _) = action.command else { continue }
                let variables = "HOME=$PWD RUN=1 TOPIC=orders KEEP=5 APPROVED='\(shown)'\n"
                output += try await Self.run(["-c", variables + text], in: directory).output
            }
            #expect(output == changes)
        }
    }

    @Test func `a missing Kafka tool gives an unknown result`() async throws {
        try await Self.withFolder { directory in
            for (runbook, program) in [
                ("consumer_lag", "lag-within"), ("consumer_lag", "group-state"),
                ("under_replicated_partitions", "missed-by-all"),
            ] {
                let (status, _) = try await Self.run(
                    runbook,
                    program,
                    ["g", "1"],
                    in: directory
                )
                #expect(status == 2, "\(program)")
            }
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
        "abort_hanging_transaction", "broker_disk_full", "clear_reassignment", "consumer_lag", "kraft_quorum_loss",
        "replace_broker_disk", "restore_preferred_leaders", "under_replicated_partitions",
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

    @Test(arguments: ["--admin.config", "--command-config"])
    func `an election gets the newest option that its tool lists`(option: String) async throws {
        try await Self.withFolder { directory in
            let tool = "#!/bin/sh\n[ $1 = --help ] || exec echo $3 $4\nprintf '%s\\n' --admin.config \(option) >&2\n"
            try await Self.write(tool, directory, "kafka-leader-election.sh")
            let (_, output) = try await Self.run(["-c", "run_tool kafka-leader-election"], config: "a", in: directory)
            #expect(output == "\(option) a\n")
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

extension ProbeProgramTests.Case {
    /// Returns a case for a probe that uses one of Kafka's tools.
    fileprivate static func healthChecks(
        _ runbook: String,
        _ program: String,
        _ prints: String,
        _ status: Int32,
        _ more: [String] = [],
        says: String = ""
    ) -> Self {
        Self(
            runbook: runbook,
            program: program,
            arguments: more,
            prints: prints,
            status: status,
            says: says
        )
    }
}

extension ProbeSpecification {
    fileprivate var sshWords: [Template]? {
        if case .ssh(let words, _) = self { words } else { nil }
    }
}
