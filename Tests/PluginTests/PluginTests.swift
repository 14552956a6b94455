// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

@Suite(.timeLimit(.minutes(10))) struct PluginTests {
    private static let examples = "\(Selfheal.repository)/examples/plugins"
    private static let node = "cluster: { nodes: [{ name: web1, host: 127.0.0.1 }] }"

    private static func probe(_ kind: String, _ command: String, _ more: String...) async throws -> String {
        let project = try Project(["selfheal.yaml": Self.node])
        let words = project.arguments(["probe", kind, "web1", "--command", command, "--format", "json"] + more)
        return try await Selfheal.run(words, environment: ["THE_SECRET": "opensesame"]).output
    }

    /// One fenced YAML block of the documentation, with the paths of this checkout.
    private static func documented(_ index: Int) throws -> String {
        let page = try String(contentsOfFile: "\(Selfheal.repository)/docs/integrations/plugins.md", encoding: .utf8)
        return String(page.matches(of: /(?s)```yaml\n(.*?)```/)[index].1).replacing("/opt/plugins", with: Self.examples)
    }

    @Test func `the documented monitors follow a port, and the channel receives a notification`() async throws {
        let port = try ClosedPort()
        let project = try Project(["count.yaml": try Self.documented(1).replacing("> 1000000", with: "> 0")])
        let configuration = try Self.documented(0).replacing("8080", with: "\(port.port)").replacing(
            "/var/log/selfheal",
            with: project.directory
        )
        _ = try Selfheal.write(configuration, "selfheal.yaml", in: project.directory)
        let down = try await project.run("probe", "monitors", "web1")
        #expect(down.status == 1 && down.output.contains("Connection refused"), "\(down)")
        port.listenWithoutAnswering()
        let up = try await project.run("probe", "monitors", "web1")
        #expect(up.status == 0, "\(up)")
        let run = try await project.run("run", "count.yaml")
        #expect(run.status == 0, "\(run)")
        #expect(
            try String(contentsOfFile: "\(project.directory)/notices", encoding: .utf8).contains(
                "file handles are in use"
            )
        )
    }

    @Test(arguments: [
        ("plugin", "/nonexistent/program", "cannot be started"),
        ("plugin", "echo nonsense", "did not print one JSON object"),
        ("plugin", #"echo '{"healthy": "yes"}'"#, "not a boolean"),
        ("plugin", "yes", "printed more than 64 KiB"),
        ("plugin", "sh -c 'kill -SEGV $$'", "killed by signal 11"),
        ("plugin", "sh -c 'echo broken >&2; exit 2'", "exited with status 2: broken"),
        ("nagios", "/usr/lib/nagios/plugins/check_dummy 3 unsure", "status 3: UNKNOWN: unsure"),
        ("nagios", "sh -c 'echo Traceback >&2; exit 2'", "status 2: Traceback"),
    ])
    func `a broken plug-in gives an unknown result`(kind: String, command: String, problem: String) async throws {
        let output = try await Self.probe(kind, command)
        #expect(output.contains(problem) && !output.contains(/"(answered|healthy|state)": (true|false|")/), "\(output)")
    }

    @Test(arguments: ["wait", "exit 0"])
    func `a plug-in that hangs is killed with its children`(ending: String) async throws {
        let marker = "86400.\(Int.random(in: 1...1_000_000))"
        let output = try await Self.probe("plugin", "sh -c 'sleep \(marker) & \(ending)'", "--timeout", "2s")
        #expect(!output.contains(#""answered": true"#), "\(output)")
        try await waitUntil("the child to be gone", within: .seconds(30)) {
            try await runProgram("/usr/bin/pgrep", ["-f", "^sleep \(marker)"]) == 1
        }
    }

    @Test func `a plug-in gets its target and its secret, and no other variable`() async throws {
        let command = #"jq '{message: "\(.target.name) \(.input) \(.secret) \(.secret | length) \(env.THE_SECRET)"}'"#
        let output = try await Self.probe("plugin", command, "--arg", "input=a;b", "--arg", "secret=${THE_SECRET}")
        #expect(output.contains("web1 a;b <secret> 10 null") && !output.contains("opensesame"), "\(output)")
    }

    @Test func `variables in a plug-in's arguments are used, but neither shown nor stored`() async throws {
        let project = try Project([
            "selfheal.yaml": """
            \(Self.node)
            monitoring: { monitors: [{ nagios: { command: "${DIRECTORY}/test ${A} = ${B}" } }] }
            notifications: { channels: { own: { kind: plugin, command: [echo, --token, "${A}"] } } }
            """,
            "one.yaml": "{ runbook: one, steps: [{ id: end, finish: { outcome: succeeded } }] }",
        ])
        let environment = ["DIRECTORY": "/usr/bin", "A": "opensesame", "B": "opensesame"]
        for words in [["probe", "monitors", "web1"], ["config", "show"], ["run", "one.yaml"]] {
            let outcome = try await Selfheal.run(project.arguments(words), environment: environment)
            #expect(outcome.status == 0 && !"\(outcome)".contains("opensesame"), "\(outcome)")
        }
        #expect(try await runProgram("/bin/grep", ["-rq", "opensesame", project.directory]) == 1)
    }

    @Test func `each node gets its own result in the daemon`() async throws {
        let project = try Project([
            "selfheal.yaml": """
            cluster: { nodes: [{ name: a, host: a.invalid }, { name: b, host: b.invalid }] }
            monitoring: { interval: 5s, monitors: [{ nagios: { command: /usr/lib/nagios/plugins/check_dummy 2 $HOSTNAME$@$HOSTADDRESS$ } }] }
            """
        ])
        let daemon = try Running(project.arguments(["serve", "--format", "json"]))
        defer { daemon.signal(SIGKILL) }
        try await daemon.writes("b is down: CRITICAL: b@b.invalid")
        try await daemon.writes("a is down: CRITICAL: a@a.invalid")
    }

    @Test func `declared results are checked, simulated and verified`() async throws {
        let runbook = try Self.documented(1)
        let project = try Project([
            "good.yaml": runbook, "typo.yaml": runbook.replacing("outputs.used", with: "outputs.usde"),
            "expression.yaml": runbook.replacing("open_files.py }", with: "open_files.py, input: a }").replacing(
                /command: [^,]*/,
                with: #"command: "a ${{ run.id }}""#
            ),
            "good.test.yaml": """
            tests: good.yaml
            given: { cluster: { brokers: 1 }, start: { at: 1s } }
            cases:
              - { case: few, outputs: { count: { used: 5 } }, expect: { notices: [] } }
              - { case: many, outputs: { count: { used: 2000000 } }, expect: { notices: [{ to: oncall }] } }
            """,
        ])
        #expect(try await "\(project.run("check", "typo.yaml"))".contains("usde"))
        #expect(try await "\(project.run("check", "expression.yaml"))".contains("RB0264"))
        let tests = try await Selfheal.run("test", "\(project.directory)/good.test.yaml")
        #expect(tests.output.contains("2 of 2 cases passed"), "\(tests)")
        let proof = try await Selfheal.run("verify", "\(project.directory)/good.yaml")
        #expect(proof.output.contains("✓ every step can be reached"), "\(proof)")
    }

    @Test func `another tool's section becomes monitors`() async throws {
        let configuration = """
            cluster: { kafka_brokers: [{ host: a.invalid, ports: { jolokia: 8778 } }, { host: b.invalid, ports: { jolokia: 8778 } }] }
            plugins:
              monitoring_plugins:
                prometheus_monitoring:
                  priority: 1
                  config:
                    prometheus_url: http://127.0.0.1:1
                    custom_queries: { kafka_lag: sum(lag) by (group), broker_health: up == 1 }
                    alert_thresholds: { lag_threshold: 10000, health_threshold: 0.5 }
                custom_jmx_monitoring:
                  config:
                    jmx_metrics: ["kafka.server:type=BrokerTopicMetrics,name=MessagesInPerSec", "kafka.server:type=ReplicaManager,name=LeaderCount"]
                    thresholds: { messages_per_sec_min: 100, leader_count_max: 9 }
            """
        let project = try Project(["selfheal.yaml": configuration])
        let shown = try await project.run("config", "show")
        for text in [
            "v.value <= 10000.0", "sum() >= 1.0", "OneMinuteRate", "result.value >= 100.0", "result.value <= 9.0",
            "socket",
        ] {
            #expect(shown.status == 0 && shown.output.contains(text), "\(text): \(shown)")
        }
        let wrong = try await Project(["selfheal.yaml": configuration.replacing("lag_threshold", with: "log_threshold")]
        ).run("config", "check")
        #expect(wrong.status == 1 && "\(wrong)".contains("name it after one of kafka_lag, broker_health"), "\(wrong)")
    }
}
