// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookCompiler
import RunbookSource
import TestSupport
import Testing

/// Tests the rules about unchecked assumptions.
///
/// Each rule's page also has a wrong and a correct example, which another test checks.
@Suite struct TrustRuleTests {
    // MARK: Broker log recovery

    private static func restartLoop(_ waiting: String, _ route: String = "if_timed_out: restart_broker") -> String {
        runbook(
            """
              - id: ❷restart_broker❷
                run: { targets: "[brokers[0]]", service: kafka, do: restart }
                require: size(ensemble.filter(n, n.serving)) >= quorum(ensemble)
                timeout: 10m
                max_visits: 3
              - id: it_is_back
                wait: { targets: "[brokers[0]]", tcp: { port: broker }, until: result.open, every: 5s }
                timeout: \(waiting)
                \(route)
            """
        )
    }

    @Test func `a short wait that loops back to a restart is reported`() {
        expectProblem(
            447,
            "a broker that is not back after 2m is restarted, although it may be recovering its logs",
            help: "allow 30m or more, and notify an operator after the timeout",
            severity: .warning,
            note: "it is restarted here",
            in: Self.restartLoop("❶2m❶")
        )
    }

    @Test(arguments: [
        ("30m", "if_timed_out: restart_broker"), ("2m", "if_timed_out: done"), ("2m", "if_refused: done"),
    ])
    func `a wait that is long enough or escalates is not reported`(waiting: String, route: String) {
        let source = MarkedSource(Self.restartLoop(waiting, route))
        #expect(!compile(source).diagnostics.contains { $0.code.number == 447 })
    }

    // MARK: Clients

    private static func roll(
        _ signal: String,
        of service: String = "kafka",
        over selection: String = "brokers"
    ) -> String {
        runbook(
            """
              - id: ❶roll❶
                for_each: { as: node, in: \(selection) }
                steps:
                  - id: ❷restart_node❷
                    run: { targets: "[node]", service: \(service), do: restart }
                    require: \(selection).all(n, n.serving)
                    timeout: 10m
                  - id: it_is_back
                    wait: { targets: "[node]", \(signal), every: 5s, consecutive: 2 }
                    timeout: 30m
                if_failed: done
            """
        )
    }

    @Test func `a rolling restart of brokers must check client health`() {
        expectProblem(
            448,
            "'roll' restarts brokers without checking the health of clients",
            help: "add a 'wait' to the loop that checks a canary or a client monitor, with http or ssh",
            severity: .warning,
            note: "a broker is restarted here",
            in: Self.roll("tcp: { port: broker }, until: result.open")
        )
    }

    @Test(arguments: [
        "ssh: { command: [/opt/canary] }, until: result.exit_status == 0",
        "http: { port: broker, path: /health }, until: result.status == 200",
    ])
    func `a canary or a monitor counts as a client health check`(signal: String) {
        #expect(compile(MarkedSource(Self.roll(signal))).diagnostics == [])
    }

    @Test func `ensemble members need no client health check`() {
        let text = Self.roll(
            "zookeeper: { ask: [srvr] }, until: result.serving",
            of: "zookeeper",
            over: "\"ensemble.sortBy(n, n.mode == 'leader')\""
        )
        .replacing(
            "require: \"ensemble.sortBy(n, n.mode == 'leader')\".all(n, n.serving)",
            with: "require: ensemble.all(n, n.serving)"
        )
        #expect(compile(MarkedSource(text)).diagnostics == [])
    }

    // MARK: Notifications

    private static func reported(_ route: String) -> String {
        runbook(
            """
              - id: tell
                notify: { channels: [oncall], severity: warning, message: It begins. }
                \(route)
              - id: start_member
                run: { targets: "[ensemble[0]]", service: zookeeper, do: start }
            """
        )
    }

    @Test func `a failed notification must not block an action`() {
        expectProblem(
            437,
            "if the notification of 'tell' cannot be delivered, 'start_member' does not run",
            help: "remove 'if_failed': a failed delivery is recorded in the journal, and the run continues",
            severity: .warning,
            in: Self.reported("❶if_failed❶: done")
        )
    }

    @Test func `a fallback notification is not reported`() {
        let text = Self.reported("if_failed: tell_others\n    next: start_member").replacing(
            "  - id: start_member",
            with: """
                  - id: tell_others
                    notify: { channels: [mail], severity: warning, message: It begins. }
                  - id: start_member
                """
        )
        #expect(compile(MarkedSource(text)).diagnostics == [])
    }

    // MARK: Identity

    private static func wipe(_ asked: String) -> String {
        runbook(
            """
              - id: ask_people
                approve: { message: Move the data aside?, from: [role:sre], needed: 2, timeout: 15m, on_timeout: refused }
                if_refused: done
              - id: copy_data
                run:
                  targets: ensemble
                  script: tar -cf /var/backups/data.tar -C /data . && tar -tf /var/backups/data.tar
                  effect: changes
              - id: look
                probe: { targets: ensemble, zookeeper: { ask: [\(asked)] } }
              - id: ❶clear❶
                run: { targets: "[ensemble[0]]", command: [rm, -rf, /data/version-2], effect: wipes }
                require: "steps.look.results.exists(r, r.serving)"
            """
        )
    }

    @Test func `epochs must not be compared across clusters`() {
        expectProblem(
            429,
            "'clear' destroys data without checking that the other members belong to the same cluster",
            help: "add cluster_id to 'ask', and continue only if it equals cluster.id",
            severity: .warning,
            in: Self.wipe("srvr, disk_epoch")
        )
        #expect(compile(MarkedSource(Self.wipe("srvr, disk_epoch, cluster_id"))).diagnostics == [])
    }

    // MARK: Simulation

    private static func automatic(_ autonomy: String, _ properties: String = "") -> String {
        """
        runbook: mend
        targets:
          ensemble: { role: zookeeper }
        triggers:
          - condition: size(ensemble.filter(n, n.serving)) < size(ensemble)
            for: 30s
            limit: 2 per 24h
        autonomy: \(autonomy)
        locks: [cluster]
        \(properties)
        steps:
          - id: make_room
            run: { targets: "ensemble.filter(n, !n.answered)", command: [/opt/bin/make-room], effect: changes }
          - id: bring_back
            run: { targets: "ensemble.filter(n, !n.answered)", service: zookeeper, do: start }

        """
    }

    @Test func `an automatic runbook must declare safety properties`() {
        expectProblem(
            449,
            "the runbook acts without approval, and has no properties to verify",
            help: "add 'properties:' (invariants) and check them with 'selfheal verify', or write autonomy: approve",
            severity: .warning,
            in: Self.automatic("❶automatic❶")
        )
    }

    // A runbook triggered by an alert or a webhook is checked like one triggered by a condition.
    @Test(arguments: ["alert: KafkaBrokerDown", "webhook: deploy_failed"])
    func `a runbook started by an alert or webhook counts as automatic too`(trigger: String) {
        let source = """
            runbook: mend
            targets:
              ensemble: { role: zookeeper }
            triggers:
              - \(trigger)
            autonomy: automatic
            steps:
              - id: make_room
                run: { targets: "ensemble.filter(n, !n.answered)", command: [/opt/bin/make-room], effect: changes }
              - id: bring_back
                run: { targets: "ensemble.filter(n, !n.answered)", service: zookeeper, do: start }

            """
        let numbers = Set(compile(MarkedSource(source)).diagnostics.map(\.code.number))
        #expect(numbers.isSuperset(of: [445, 449]), "\(numbers)")
    }

    @Test(arguments: [("approve", ""), ("automatic", "properties: [{ possible: { ends: succeeded } }]")])
    func `a runbook with approval or properties is not reported`(autonomy: String, properties: String) {
        #expect(compile(MarkedSource(Self.automatic(autonomy, properties))).diagnostics == [])
    }
}
