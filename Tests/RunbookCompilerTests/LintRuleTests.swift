// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookCompiler
import RunbookSource
import TestSupport
import Testing

/// Tests the lint rules.
///
/// Each rule's page also has a wrong and a correct example, which another test checks.
@Suite struct LintRuleTests {
    // MARK: Commands

    static let mild: [(command: String, effect: String, name: String)] = [
        ("[systemctl, stop, kafka]", "changes", "systemctl stop"),
        ("[sudo, -n, systemctl, --no-block, restart, kafka]", "starts", "systemctl restart"),
        ("[service, kafka, stop]", "reads", "service stop"),
        ("[rm, -rf, /var/lib/kafka]", "changes", "rm -r"),
        ("[/sbin/mkfs.ext4, /dev/sdb]", "changes", "mkfs.ext4"),
        ("[dd, if=/dev/zero, of=/dev/sdb]", "changes", "dd"),
        ("[/opt/kafka/bin/kafka-topics.sh, --delete, --topic, t]", "changes", "kafka-topics --delete"),
        ("[kafka-storage.sh, format, -t, id]", "changes", "kafka-storage format"),
        ("[zkCli.sh, -server, zk1, deleteall, /brokers]", "changes", "zkCli deleteall"),
        ("[kafka-consumer-groups.sh, --reset-offsets, --execute]", "changes", "kafka-consumer-groups --reset-offsets"),
        ("[kubectl, -n, kafka, delete, pvc, data-0]", "changes", "kubectl delete pvc"),
        ("[kill, \"4711\"]", "changes", "kill"),
        ("[sh, -c, \"cd / && systemctl stop kafka\"]", "changes", "systemctl stop"),
        ("[env, A=b, timeout, \"30\", docker, stop, kafka]", "changes", "docker stop"),
        ("[kill, -CONT, \"4711\"]", "reads", "kill"), ("[systemctl, kill, -s, TERM, kafka]", "reads", "systemctl kill"),
        ("[ssh, -i, key, -tt, b1, systemctl, stop, kafka]", "reads", "systemctl stop"),
        ("[ssh, b1, \"cd /; sudo systemctl stop kafka\"]", "reads", "systemctl stop"),
        ("[su, -, kafka, -c, kafka-server-stop.sh]", "reads", "kafka-server-stop"),
        ("[xargs, -n, \"1\", systemctl, stop]", "reads", "systemctl stop"),
        ("[pkill, -QUIT, nginx]", "reads", "pkill"), ("[rm, -rf, /mnt/disk1]", "changes", "rm -r"),
        ("[sh, -c, \"cd /var/lib/zookeeper && rm -rf *\"]", "changes", "rm -r"),
        ("[sh, -c, rm -f /var/lib/zookeeper/version-2/*]", "changes", "rm"),
        ("[find, /var/lib/kafka, -exec, rm, \"{}\", +]", "changes", "find -delete"),
        ("[docker, volume, rm, data]", "changes", "docker volume rm"),
        ("[docker, compose, down, -v]", "changes", "docker compose down -v"),
        ("[curl, -X, DELETE, \"http://a/b\"]", "reads", "curl"), ("[systemctl, reboot]", "reads", "systemctl reboot"),
    ]

    @Test(arguments: mild)
    func `an understated effect of a known command is reported`(command: String, effect: String, name: String) {
        let source = MarkedSource(
            runbook("  - id: act\n    run: { targets: brokers, command: \(command), effect: ❶\(effect)❶ }")
        )
        let found = compile(source).diagnostics
        #expect(found.map(\.code.number) == [402], "\(found)")
        #expect(found.first?.span == source["❶"])
        #expect(found.first?.message.hasPrefix("'\(name)' ") == true, "\(found)")
    }

    // A runbook cannot disable an effect-based guard by declaring a milder effect.
    @Test func `a known command gets its actual effect`() throws {
        func effects(_ verb: String) throws -> (said: EffectClass?, full: EffectClass?) {
            let compiled = compile(MarkedSource(runbook("  - id: act\n    \(verb)")))
            let action = try #require(compiled.plan?[Plan.main].states.first?.action)
            return (action.effect, action.acting?.effect)
        }
        let brokers = "run: { targets: brokers, command:"
        #expect(try effects("\(brokers) [/x/systemctl, stop, zookeeper], effect: reads }") == (.reads, .stops))
        let remote = "run: { local: true, script: \"ssh b1 rm -rf /var/lib/kafka\", effect: changes }"
        #expect(try effects(remote) == (.changes, .wipes))
        let mover = "\(brokers) [sh, -c, systemctl stop kafka], effect: moves_data }"
        #expect(try effects(mover) == (.movesData, .wipes))
        #expect(try effects("\(brokers) [systemctl, stop, kafka], effect: fences }") == (.fences, .fences))
        let request = "request: { method: DELETE, url: \"http://a/b\", effect: reads }"
        #expect(try effects(request) == (.reads, .changes))
    }

    @Test func `a script is checked command by command, at each command's position`() {
        expectProblem(
            402,
            "'systemctl stop' stops something, but the step declares the effect 'changes'",
            help: "write effect: stops",
            severity: .warning,
            note: "the command is here",
            in: runbook(
                """
                  - id: act
                    run:
                      targets: brokers
                      script: |
                        # systemctl stop is what this does
                        echo 'systemctl stop kafka' | logger
                        if true; then sudo ❷systemctl stop kafka❷; fi
                      effect: ❶changes❶
                """
            )
        )
    }

    @Test(arguments: [
        "[systemctl, is-active, kafka]", "[kubectl, get, pvc]", "[kafka-topics.sh, --list]", "[kill, \"-0\", \"1\"]",
        "[kill, \"-3\", \"1\"]", "[pkill, -QUIT, -f, kafka.Kafka]", "[sh, -c, kill -s SIGQUIT 1]",
        "[systemctl, kill, --signal=QUIT, kafka]", "[ssh, b1, systemctl, is-active, kafka]", "[ssh, b1]",
        "[echo, systemctl, stop]", "[rm, -rf, /tmp/scratch]", "[dd, if=/dev/sda, of=/dev/null]", "[zkCli.sh, ls, /]",
    ])
    func `a read-only command is not reported`(command: String) throws {
        _ = try plan(of: runbook("  - id: act\n    run: { targets: brokers, command: \(command), effect: reads }"))
        _ = try plan(of: runbook("  - id: act\n    probe: { targets: brokers, ssh: { command: \(command) } }"))
    }

    @Test func `commands inside shell loops and ssh calls are checked`() {
        let script = "for host in b1 b2; do ❷ssh $host systemctl stop kafka❷; done"
        expectProblem(
            402,
            "'systemctl stop' stops something, but the step declares the effect 'reads'",
            help: "write effect: stops",
            severity: .warning,
            note: "the command is here",
            in: runbook("  - id: act\n    run: { local: true, script: \"\(script)\", effect: ❶reads❶ }")
        )
    }

    @Test func `a request with an understated effect is reported`() throws {
        func request(_ method: String, _ path: String, _ effect: String) -> String {
            let url = "❷\"http://control:9090/kafkacruisecontrol/\(path)\"❷"
            return runbook("  - id: act\n    request: { method: \(method), url: \(url), effect: ❶\(effect)❶ }")
        }
        expectProblem(
            402,
            "'rebalance?dryrun=false' moves data, but the step declares the effect 'changes'",
            help: "write effect: moves_data",
            severity: .warning,
            note: "the request is here",
            in: request("POST", "rebalance?dryrun=false", "changes")
        )
        expectProblems([402], in: request("DELETE", "topics/t", "reads"))
        _ = try plan(of: request("POST", "rebalance?dryrun=true", "reads"))
        _ = try plan(of: request("POST", "pause_sampling?dryrun=false", "changes"))
    }

    @Test func `a probe that changes something is an error in any position`() {
        let act = "ssh: { command: [❶systemctl, restart, kafka❶] }"
        expectProblems([405], in: runbook("  - id: look\n    probe: { targets: brokers, \(act) }"))
        expectProblems(
            [405],
            in: runbook("  - id: look\n    wait: { targets: brokers, \(act), until: result.answered }\n    timeout: 1m")
        )
        expectProblems(
            [405],
            in: runbook(
                """
                  - id: act
                    run: { targets: brokers, command: [true], effect: changes }
                    verify: { \(act), expect: result.answered }
                """
            )
        )
    }

    @Test func `errors elsewhere do not suppress command rules`() {
        let hard = "  - id: act\n    run: { targets: brokers, script: pkill -9 java, effect: stops }\n"
        func codes(_ steps: String) -> [UInt16] {
            compile(MarkedSource(runbook(steps))).diagnostics.map(\.code.number)
        }
        #expect(codes(hard + "  - id: rest\n    pause: 10") == [403, 105])
        // Rules about step order are deferred, as are rules for a step that has its own errors.
        #expect(codes("\(hard)    if_failed: nowhere\n  - id: rest\n    pause: 10") == [201, 105])
    }

    @Test func `SIGKILL is accepted only after SIGTERM`() throws {
        let gentle = "script: set -e; pkill -f kafka.Kafka; sleep 300; pkill -9 -f kafka.Kafka, effect: stops"
        _ = try plan(of: runbook("  - id: act\n    run: { targets: brokers, \(gentle) }"))
        let hard = "script: ❶pkill -9 -f kafka.Kafka❶, effect: stops"
        expectProblems([403], in: runbook("  - id: act\n    run: { targets: brokers, \(hard) }"))
    }

    // MARK: Order

    @Test func `the one-at-a-time rule applies to disruptive actions on cluster members`() throws {
        _ = try plan(
            of: runbook(
                "  - id: act\n    run: { targets: ensemble, service: zookeeper, do: start, batch: { size: 3 } }"
            )
        )
        expectProblems(
            [410, 412],
            in: runbook(
                """
                  - id: act
                    run: { targets: brokers, service: kafka, do: stop, batch: { size: ❶50%❶, max_failures: ❷1❷ } }
                    timeout: 6m
                """
            )
        )
    }

    @Test func `actions with a require run one at a time regardless of the batch size`() throws {
        _ = try plan(
            of: runbook(
                """
                  - id: act
                    run: { targets: ensemble, service: zookeeper, do: restart, batch: { size: 2 } }
                    require: size(ensemble.filter(n, n.serving)) > quorum(ensemble)
                    verify: { zookeeper: { ask: [srvr] }, expect: result.serving }
                """
            )
        )
    }

    @Test func `a loop that restarts needs a check after the restart`() throws {
        let order = "ensemble.sortBy(n, n.mode == 'leader')"
        let loop = "  - id: each\n    for_each: { as: node, in: \"\(order)\" }\n    steps:\n"
        let restart = "      - id: %restart%\n        run: { targets: \"[node]\", service: zookeeper, do: restart }\n"
        let healthCheck = "      - id: look\n        probe: { targets: \"[node]\", zookeeper: { ask: [srvr] } }\n"
        let notify = "      - id: tell\n        notify: { channels: [c], message: \"${{ steps.look.results }}\" }\n"
        _ = try plan(of: runbook(loop + restart.replacing("%", with: "") + healthCheck))
        expectProblems([414], in: runbook(loop + healthCheck + restart.replacing("%", with: "❶") + notify))
    }

    // MARK: Data

    static let gate =
        "  - id: ask\n    approve: { message: m, from: [role:sre], timeout: 5m, on_timeout: refused }\n    if_refused: done\n"

    @Test func `a backup counts only if no path bypasses it`() {
        expectProblems(
            [420],
            in: runbook(
                """
                \(Self.gate)  - id: back_up
                    when: size(ensemble) > 3
                    run: { targets: ensemble, script: tar -cf b d && tar -tf b, effect: changes }
                  - id: ❶clear❶
                    run: { targets: "[ensemble[0]]", command: [wipe], effect: wipes }
                """
            )
        )
    }

    @Test func `a probe after the gate, or a require, makes an action's facts fresh`() throws {
        let healthCheck = "  - id: look\n    probe: { targets: ensemble, zookeeper: { ask: [srvr] } }\n"
        let act =
            "  - id: act\n    run: { targets: \"%steps.look.results%.map(r, r.target)\", service: zookeeper, do: stop }\n"
        expectProblems([422], in: runbook(healthCheck + Self.gate + act.replacing("%", with: "❶")))
        let plain = act.replacing("%", with: "")
        _ = try plan(of: runbook(healthCheck + Self.gate + plain + "    require: ensemble.all(n, n.serving)\n"))
        let again = healthCheck.replacing("id: look", with: "id: again")
        let notify = "  - id: tell\n    notify: { channels: [c], message: \"${{ steps.again.results }}\" }\n"
        _ = try plan(of: runbook(healthCheck + Self.gate + again + plain + notify))
        _ = try plan(of: runbook(Self.gate + healthCheck + plain))
    }

    @Test func `results from before the gate stay stale when assigned to a variable`() throws {
        let healthCheck = "  - id: look\n    probe: { targets: ensemble, zookeeper: { ask: [srvr] } }\n"
        let name = """
              - id: name
                set: { found: steps.look.results }
              - id: narrow
                set: { dead: "found.filter(r, !r.serving)" }

            """
        let act = "  - id: act\n    run: { targets: \"❶dead❶.map(r, r.target)\", service: zookeeper, do: stop }\n"
        expectProblems([422], in: runbook(healthCheck + name + Self.gate + act))
        _ = try plan(of: runbook(Self.gate + healthCheck + name + act.replacing("❶", with: "")))
    }

    @Test func `a loop over results from before the gate must recheck each element`() throws {
        let healthCheck = "  - id: look\n    probe: { targets: ensemble, zookeeper: { ask: [srvr] } }\n"
        func loop(_ guarding: String) -> String {
            """
              - id: each
                for_each: { as: node, in: "❶steps.look.results❶.filter(r, !r.serving).map(r, r.target)" }
                steps:
                  - id: restart
                    run: { targets: "[node]", service: zookeeper, do: restart }
            \(guarding)
                  - id: is_back
                    wait: { targets: "[node]", zookeeper: {}, until: result.serving }
                    timeout: 5m
                if_failed: done
            """
        }
        expectProblems([422], in: runbook(healthCheck + Self.gate + loop("        timeout: 2m")))
        for guarding in ["when: \"!node.serving\"", "require: ensemble.exists(n, n.serving)"] {
            let text = loop("        \(guarding)").replacing("❶", with: "")
            _ = try plan(of: runbook(healthCheck + Self.gate + text))
        }
    }

    // MARK: Time

    @Test func `a broker needs time to shut down, however it is stopped`() throws {
        func act(_ command: String, _ timeout: String = "") -> String {
            runbook("  - id: act\n    run: { targets: \"[brokers[0]]\", \(command) }\(timeout)")
        }
        let command = "command: [systemctl, stop, kafka.service], effect: stops"
        expectProblems([440], in: act(command, "\n    timeout: ❶10s❶"))
        expectProblems(
            [440],
            in: runbook(
                "  - id: act\n    ❶run❶: { targets: \"[brokers[0]]\", service: kafka, do: stop }\n    retry: { attempts: 2 }"
            )
        )
        _ = try plan(of: act("service: kafka, do: stop"))
        _ = try plan(of: act(command, "\n    timeout: 6m"))
        // These commands only request the stop and do not wait for it.
        _ = try plan(of: act("command: [systemctl, --no-block, stop, kafka], effect: stops"))
        _ = try plan(of: act("command: [pkill, -f, kafka.Kafka], effect: stops"))
    }

    @Test func `restarts need a count limit, not only a time limit`() throws {
        let act = "  - id: act\n    run: { targets: \"[ensemble[0]]\", service: zookeeper, do: restart }\n    retry: "
        expectProblems([441], in: runbook(act + "{ within: ❶10d❶ }"))
        _ = try plan(of: runbook(act + "{ within: 10d, attempts: 3 }"))
    }

    @Test func `a wait may fail before the first action too`() throws {
        let wait = "wait: { targets: ensemble, zookeeper: { ask: [srvr] }, until: result.serving }\n    timeout: 2m\n"
        let act = "  - id: act\n    run: { targets: ensemble, service: zookeeper, do: start }"
        expectProblem(
            442,
            "if 'ready' times out, the run ends without a notification",
            help: "add 'report_to: [CHANNEL]' or 'on_failure' to the runbook, or 'if_failed' to the step",
            severity: .warning,
            in: runbook("  - id: ❶ready❶\n    \(wait)\(act)")
        )
        _ = try plan(of: runbook("  - id: ready\n    \(wait)"))
    }

    @Test func `a wait in a branch follows the enclosing step's route`() throws {
        func both(_ route: String, _ end: String) -> String {
            runbook(
                """
                  - id: both
                    parallel:
                      branches:
                        one:
                          - id: ❶ready❶
                            wait: { targets: ensemble, zookeeper: { ask: [srvr] }, until: result.serving }
                            timeout: 2m
                        two:
                          - id: begin
                            run: { targets: ensemble, service: zookeeper, do: start }
                \(route)
                  - id: tell
                    notify: { channels: [oncall], severity: critical, message: "${{ run.reason }}" }
                \(end)
                """
            )
        }
        expectProblems([442], in: both("", ""))
        let end = "  - id: give_up\n    finish: { outcome: escalated }"
        _ = try plan(of: both("    if_failed: tell\n    next: done", end).replacing("❶", with: ""))
    }

    @Test func `a separate step may verify a backup`() throws {
        func wipe(_ command: String) -> String {
            runbook(
                """
                  - id: look
                    probe: { targets: ensemble, zookeeper: { ask: [srvr, disk_epoch, cluster_id] } }
                  - id: ask
                    approve: { message: "Clear ${{ steps.look.results.map(r, r.data) }}?", from: [role:sre], needed: 2, timeout: 15m, on_timeout: refused }
                    if_refused: done
                  - id: ❶back_up❶
                    run: { targets: ensemble, command: [tar, czf, /backup/zk.tgz, /var/lib/zookeeper], effect: changes }
                  - id: read
                    run: { targets: ensemble, command: [\(command)], effect: reads }
                  - id: clear
                    run: { targets: "[ensemble[0]]", command: [rm, -rf, /var/lib/zookeeper/version-2], effect: wipes }
                """
            )
        }
        _ = try plan(of: wipe("tar, tzf, /backup/zk.tgz").replacing("❶", with: ""))
        // Neither a different file nor the data itself counts as the backup.
        expectProblems([421], in: wipe("tar, tzf, /backup/kafka.tgz"))
        expectProblems([421], in: wipe("check-data, /var/lib/zookeeper"))
    }

    @Test func `a step's time is bounded by its deadline and the run's`() throws {
        let gate = "  - id: ask\n    approve: { message: m, from: [role:sre], timeout: ❶2h❶, on_timeout: refused }\n"
        expectProblem(
            451,
            "'ask' may take 2h, but the deadline of the run is 30m",
            help: "lower the timeout, or raise the deadline",
            severity: .warning,
            note: "the deadline of the run is here",
            in: runbook(gate, head: "deadline: ❷30m❷")
        )
        expectProblems([451], in: runbook(gate + "    deadline: 1h", head: "deadline: 3h"))
        _ = try plan(of: runbook(gate.replacing("❶", with: ""), head: "deadline: 3h"))
    }

    @Test func `an undo that can never run is reported`() throws {
        let act = "  - id: act\n    run: { targets: ensemble, command: [a], effect: changes }\n"
        let undo = "    ❶undo❶: { run: { command: [b], effect: changes } }"
        expectProblems([450], in: runbook(act + undo))
        let failure = "on_failure: { undo: true, steps: [{ id: tell, notify: { channels: [c], message: m } }] }"
        _ = try plan(of: runbook(act + undo.replacing("❶", with: ""), head: failure))
        let late =
            "on_failure: { undo: true, steps: [{ id: late, run: { targets: ensemble, command: [a], effect: changes }, "
        let both = runbook(
            act + undo.replacing("❶", with: ""),
            head: late + "❶undo❶: { run: { command: [b], effect: changes } } }] }"
        )
        #expect(compile(MarkedSource(both)).diagnostics.map(\.code.number) == [450])
    }

    // MARK: Evidence

    @Test func `a broker needs a quorum however it is started`() {
        let act = "run: { targets: \"[brokers[0]]\", command: [systemctl, restart, kafka], effect: restarts }"
        expectProblems([432], in: runbook("  - id: ❶act❶\n    \(act)\n    timeout: 6m"))
    }

    // MARK: Called runbooks

    @Test func `the rules see a called runbook's steps as if they were inlined`() throws {
        let order = "ensemble.sortBy(n, n.mode == 'leader')"
        let loop = "  - id: roll\n    for_each: { as: node, in: \"\(order)\", serial: 3 }\n"
        let call = "    steps:\n      - id: one\n        call: { runbook: restart_and_wait }\n"
        let found = compile(MarkedSource(runbook(loop + call))).diagnostics
        #expect(found.map(\.code.number) == [411], "\(found.map(\.message))")
        let gate = "  - id: ask\n    call: { runbook: ask_first }\n"
        let wipe = "  - id: act\n    run: { targets: \"[brokers[0]]\", command: [wipe], effect: wipes }\n"
        let codes = { (steps: String) in compile(MarkedSource(runbook(steps))).diagnostics.map(\.code.number) }
        #expect(codes(wipe).contains(401) && !codes(gate + wipe).contains(401))
    }

    @Test func `parallel calls of a disruptive runbook count as concurrent`() {
        let branches = """
              - id: both
                parallel:
                  branches:
                    north: [{ id: first, call: { runbook: restart_and_wait } }]
                    south: [{ id: ❶second❶, call: { runbook: restart_and_wait } }]
            """
        expectProblems([415], in: runbook(branches))
    }

    @Test func `a choice after a gate uses stale results just as an action does`() {
        let steps = """
              - id: look
                probe: { targets: ensemble, zookeeper: { ask: [srvr] } }
              - id: ask
                approve: { message: m, from: [role:sre], timeout: 30m, on_timeout: refused }
              - id: route
                choose:
                  - { when: "❶steps.look❶.results.all(r, r.serving)", next: halt }
                  - otherwise: done
                  - if_unknown: done
              - id: halt
                run: { targets: "[ensemble[0]]", service: zookeeper, do: stop }
            """
        let found = compile(MarkedSource(runbook(steps))).diagnostics
        #expect(found.map(\.code.number) == [422], "\(found.map(\.message))")
    }

    @Test func `named members count as members, and a condition on other nodes does not cover them`() {
        let all = "targets: { named: { nodes: [zk1, zk2, zk3] } }\nsteps:\n  - id: roll\n"
        let act = "    run: { targets: named, service: zookeeper, do: restart, batch: { size: 3 } }\n    timeout: 5m\n"
        let found = compile(MarkedSource("runbook: mend\n\(all)\(act)")).diagnostics.map(\.code.number)
        #expect(Set(found).isSuperset(of: [410, 413]), "\(found)")
        let guarded = "    require: size(ensemble) > 1\n    timeout: 10m"
        let roll = "  - id: roll\n    run: { targets: brokers, service: kafka, do: restart }\n\(guarded)"
        #expect(compile(MarkedSource(runbook(roll))).diagnostics.contains { $0.code.number == 413 })
    }
}
