// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunbookSource
import TestSupport
import Testing

/// Tests errors in parameters and in the semantics of verbs and their keys.
@Suite struct VerbDiagnosticTests {
    // MARK: Parameters

    @Test(
        arguments: [
            ("int", "many", "a whole number"), ("bool", "yes", "true or false"), ("int", "1.5", "a whole number"),
            ("duration", "30", "a duration such as 30s"), ("enum, values: [a, b]", "c", "one of a, b"),
        ]
    )
    func `a default must have its parameter's type`(type: String, value: String, what: String) {
        expectProblem(
            210,
            "the default of 'speed' is not \(what)",
            help: nil,
            in: runbook("", head: "parameters:\n  speed: { type: \(type), default: ❶\(value)❶ }")
        )
    }

    @Test func `only an enum has values, and it needs them`() {
        expectProblem(
            211,
            "parameter 'mode' has no values to choose from",
            help: "add 'values: [one, two]'",
            in: runbook("", head: "parameters:\n  mode: { type: ❶enum❶, default: one }")
        )
        expectProblem(
            212,
            "parameter 'mode' has 'values' but is not an enum",
            help: "write 'type: enum'",
            in: runbook("", head: "parameters:\n  mode: { type: string, values: [❶one❶, two] }")
        )
    }

    @Test func `autonomy has three valid values`() {
        expectProblem(
            104,
            "'aprove' is not a valid value for 'autonomy'",
            help: "did you mean 'approve'?",
            in: runbook("", head: "autonomy: ❶aprove❶")
        )
    }

    // MARK: Targets

    @Test(
        arguments: [
            "❶probe❶: { tcp: { port: client } }",
            "❶wait❶: { zookeeper: {}, until: result.serving }\n    timeout: 5s",
            "❶run❶: { service: kafka, do: stop }", "❶probe❶: { http: { port: admin, path: / } }",
        ]
    )
    func `probes and commands need targets`(verb: String) {
        expectProblem(
            220,
            "the step has no targets",
            help: "add 'targets:' with the name of a selection",
            in: runbook("  - id: look\n    \(verb)")
        )
    }

    @Test func `a probe with a full address needs no targets`() throws {
        _ = try plan(of: runbook("  - id: look\n    probe: { http: { url: 'http://127.0.0.1:1/' } }"))
    }

    @Test func `a local command has no targets`() {
        expectProblem(
            221,
            "a local command cannot have targets",
            help: "remove one of them",
            note: "this makes the command local",
            in: runbook("  - id: act\n    run: { local: ❷true❷, targets: ❶ensemble❶, command: [ls], effect: reads }")
        )
    }

    // MARK: Wait and approve

    @Test func `a wait and a gate have a timeout`() {
        expectProblem(
            222,
            "'wait' has no timeout",
            help: "add a time limit, such as 'timeout: 10m'",
            in: runbook("  - id: look\n    ❶wait❶: { targets: ensemble, zookeeper: {}, until: result.serving }")
        )
        expectProblem(
            222,
            "'approve' has no timeout",
            help: "add a time limit, such as 'timeout: 10m'",
            in: runbook("  - id: ask\n    approve: ❶{ message: May I?, from: [role:sre], on_timeout: refused }❶")
        )
    }

    @Test func `a gate needs a valid on_timeout`() {
        expectProblem(
            223,
            "'approve' needs 'on_timeout'",
            help: "add 'on_timeout: refused' or 'on_timeout: timed_out'",
            in: runbook("  - id: ask\n    approve: ❶{ message: May I?, from: [role:sre], timeout: 5m }❶")
        )
        expectProblem(
            104,
            "'granted' is not a valid value for 'on_timeout'",
            help: "use one of refused, timed_out",
            in: runbook(
                "  - id: ask\n    approve: { message: May I?, from: [role:sre], timeout: 5m, on_timeout: ❶granted❶ }"
            )
        )
    }

    @Test(arguments: ["ada", "role:", "group:sre", ":sre"])
    func `an approver is a role or a person`(text: String) {
        expectProblem(
            224,
            "'\(text)' is not a valid approver",
            help: "write 'role:sre' or 'person:ada'",
            in: runbook(
                "  - id: ask\n    approve: { message: May I?, from: [❶'\(text)'❶], timeout: 5m, on_timeout: refused }"
            )
        )
    }

    @Test func `a channel list must not be empty`() throws {
        expectProblem(
            237,
            "this 'notify' sends no notification, because its list of channels is empty",
            help: "name a channel of the configuration, such as 'channels: [oncall]'",
            in: runbook("  - id: tell\n    notify: { channels: ❶[]❶, message: m }")
        )
        let gate = "approve: { message: m, from: [role:sre], timeout: 5m, on_timeout: refused"
        expectProblem(
            237,
            "this 'approve' sends no notification, because its list of channels is empty",
            help: "name a channel of the configuration, such as 'channels: [oncall]', or remove 'channels'",
            in: runbook("  - id: ask\n    \(gate), channels: ❶[]❶ }")
        )
        _ = try plan(of: runbook("  - id: ask\n    \(gate) }"))
    }

    @Test func `a gate needs enough eligible approvers`() {
        func gate(_ rest: String) -> String {
            runbook("  - id: ask\n    approve: { message: May I?, timeout: 5m, on_timeout: refused, \(rest) }")
        }
        expectProblem(
            225,
            "2 approvals are needed, but only 1 may approve",
            help: "name more people, or a role",
            in: gate("from: [person:ada], needed: ❶2❶")
        )
        expectProblem(
            225,
            "2 approvals are needed, but only 1 may approve",
            help: "name more people, or a role",
            in: gate("from: [person:ada, person:ada], needed: ❶2❶")
        )
        expectProblem(
            225,
            "1 approvals are needed, but only 0 may approve",
            help: "name more people, or a role",
            in: gate("from: ❶[]❶")
        )
    }

    // MARK: Choose

    @Test func `a choice needs otherwise`() {
        expectProblem(
            226,
            "'choose' needs 'otherwise'",
            help: "add '- otherwise: STEP'",
            in: runbook("  - id: route\n    choose: ❶[{ when: 1 > 0, next: done }]❶")
        )
    }

    static let act = "  - id: act\n    run: { targets: ensemble, service: zookeeper, do: start }"

    @Test func `a choice that leads to an action needs if_unknown`() {
        let message = "'choose' needs 'if_unknown' because a branch runs a command"
        let help = "add '- if_unknown: STEP' to choose the step that follows if a condition is unknown"
        expectProblem(
            227,
            message,
            help: help,
            in: runbook("  - id: route\n    ❶choose❶: [{ when: 1 > 0, next: act }, { otherwise: done }]\n\(Self.act)")
        )
        expectProblem(
            227,
            message,
            help: help,
            in: runbook("  - id: route\n    ❶choose❶: [{ when: 1 > 0, next: done }, { otherwise: act }]\n\(Self.act)")
        )
    }

    @Test func `a choice that leads only to probes needs no if_unknown`() throws {
        _ = try plan(
            of: runbook(
                """
                  - id: route
                    choose: [{ when: 1 > 0, next: look }, { otherwise: done }]
                  - id: look
                    run: { targets: ensemble, service: zookeeper, do: status }
                """
            )
        )
    }

    // MARK: Run

    @Test func `a command needs an effect`() {
        expectProblem(
            228,
            "the command needs an 'effect'",
            help:
                "add 'effect:' with one of reads, starts, stops, restarts, wipes, moves_data, promotes, fences, changes",
            in: runbook("  - id: act\n    ❶run❶: { targets: ensemble, command: [ls] }")
        )
    }

    @Test func `a service operation implies its effect`() {
        expectProblem(
            229,
            "the effect is 'stops', not 'reads'",
            help: "'do' implies the effect; remove 'effect'",
            in: runbook("  - id: act\n    run: { targets: ensemble, service: kafka, do: stop, effect: ❶reads❶ }")
        )
    }

    @Test func `nothing is interpolated in a script`() {
        expectProblem(
            230,
            "'${{ }}' is not allowed in a script",
            help: "pass the value in 'env:' and use it as \"$NAME\"",
            in: runbook(
                """
                  - id: act
                    run:
                      targets: ensemble
                      effect: reads
                      script: |
                        set -eu
                        echo ❶${{❶ target.name }}
                """
            )
        )
    }

    @Test(arguments: ["9LIVES", "A-B", "A B"])
    func `an environment variable needs a valid shell name`(name: String) {
        expectProblem(
            231,
            "'\(name)' is not a valid environment variable name",
            help: "use letters, digits and '_', and do not start with a digit",
            in: runbook("  - id: act\n    run: { targets: ensemble, script: ls, effect: reads, env: { ❶\(name)❶: x } }")
        )
    }

    @Test(arguments: ["❶-kafka❶", "❶\"a b\"❶", "❶{ user: kafka, receipts: below }❶"])
    func `become needs a valid user name, and receipts an absolute path`(become: String) {
        let user = become.contains("kafka,") ? "kafka" : become.filter { !"❶\"".contains($0) }
        expectProblem(
            531,
            "'\(user)' is not a valid user for 'become', or its 'receipts' is not an absolute path",
            help: "write become: kafka, or become: { user: kafka, receipts: /var/lib/kafka/receipts }",
            in: runbook("  - id: act\n    run: { targets: ensemble, command: [ls], effect: reads, become: \(become) }")
        )
    }

    @Test func `become is refused for local commands`() {
        expectProblem(
            234,
            "'become' has no effect with 'local'",
            help: "change the user in the command itself, or remove 'become'",
            in: runbook("  - id: act\n    run: { local: true, command: [ls], effect: reads, become: ❶kafka❶ }")
        )
    }

    @Test func `an environment belongs to a command or a script`() {
        expectProblem(
            234,
            "'env' has no effect with 'service'",
            help: "a service's commands are defined in the configuration",
            in: runbook("  - id: act\n    run: { targets: ensemble, service: kafka, do: stop, env: { ❶A❶: x } }")
        )
    }

    @Test func `an HTTP probe needs an address`() {
        expectProblem(
            232,
            "'http' has no address",
            help: "give it a 'url', or a 'port' of its targets and a 'path'",
            in: runbook("  - id: look\n    probe: { targets: ensemble, ❶http❶: { path: / } }")
        )
    }

    @Test(arguments: [
        ("tls: {}", "tls", "an 'address'"), ("jmx: { mbean: \"a:b=c\", attribute: d }", "jmx", "a 'url'"),
    ])
    func `TLS and JMX probes need an address`(probe: String, kind: String, key: String) {
        expectProblem(
            232,
            "'\(kind)' has no address",
            help: "give it \(key), or a 'port' of its targets",
            in: runbook("  - id: look\n    probe: { targets: ensemble, ❶\(kind)❶\(probe.dropFirst(kind.count)) }")
        )
    }

    @Test(arguments: ["kafka1", "kafka1:", "kafka1:0", "kafka1:99999", "2001:db8::1:9093", ":9093", "a b:1"])
    func `a TLS address needs a host and a port`(address: String) {
        expectProblem(
            261,
            "'\(address)' is not a host and port",
            help: "write kafka1.example:9093, or [2001:db8::1]:9093",
            in: runbook("  - id: look\n    probe: { tls: { address: ❶\"\(address)\"❶ } }")
        )
    }

    @Test func `an MBean name needs a domain and properties`() {
        expectProblem(
            262,
            "'java.lang.Memory' is not a valid MBean name",
            help: "write a domain, a colon and properties: java.lang:type=Memory",
            in: runbook(
                "  - id: look\n    probe: { targets: ensemble, jmx: { port: 1, mbean: ❶java.lang.Memory❶, attribute: a } }"
            )
        )
    }

    @Test func `pods are selected by name or by labels`() {
        let help = "write pod: kafka-0 for one pod, or selector: app=kafka for all pods with that label"
        expectProblem(
            134,
            "the probe needs 'pod' or 'selector'",
            help: help,
            in: runbook("  - id: look\n    probe: { ❶kubernetes❶: { namespace: kafka } }")
        )
        expectProblem(
            134,
            "'pod' and 'selector' cannot be used together",
            help: help,
            in: runbook("  - id: look\n    probe: { ❶kubernetes❶: { namespace: kafka, pod: a, selector: b } }")
        )
        for probe in ["namespace: ❶Kafka❶, pod: a", "namespace: kafka, pod: ❶a/b❶", "namespace: kafka, pod: ❶-a❶"] {
            let name = probe.split(separator: "❶", omittingEmptySubsequences: false)[1]
            expectProblem(
                135,
                "'\(name)' is not a valid Kubernetes name",
                help: "use lowercase letters, digits, '-' and '.', such as kafka-0",
                in: runbook("  - id: look\n    probe: { kubernetes: { \(probe) } }")
            )
        }
    }

    @Test(arguments: [
        "prometheus: { url: ❶prometheus:9090❶, query: up }",
        "jmx: { url: ❶kafka1:8778❶, mbean: \"a:b=c\", attribute: d }",
    ])
    func `a Prometheus probe needs an HTTP URL`(probe: String) {
        expectProblem(
            250,
            "this is not an HTTP URL",
            help: "begin it with 'http://' or 'https://'",
            in: runbook("  - id: look\n    probe: { \(probe) }")
        )
    }

    @Test func `a command that is never repeated cannot be retried`() {
        expectProblem(
            233,
            "a command with 'repeat: never' cannot be retried",
            help: "remove one of them",
            note: "this forbids repeating it",
            in: runbook(
                """
                  - id: act
                    run: { targets: ensemble, command: [ls], effect: changes, repeat: ❷never❷ }
                    retry: ❶{ attempts: 2 }❶
                """
            )
        )
    }

    @Test(
        arguments: [
            ("require: ❶1 > 0❶", "require", "use 'when' to skip the step"),
            (
                "retry: ❶{ attempts: 3 }❶", "retry",
                "only 'run' and 'request' can be retried; 'wait' repeats its probe automatically"
            ),
            (
                "verify: ❶{ tcp: { port: '1' }, expect: result.open }❶", "verify",
                "only 'run' and 'request' are verified"
            ),
            ("timeout: ❶5s❶", "timeout", "use 'deadline' to limit the whole step"),
        ]
    )
    func `a guard on a verb that ignores it is an error`(line: String, key: String, help: String) {
        expectProblem(
            234,
            "'\(key)' has no effect with 'pause'",
            help: help,
            in: runbook("  - id: rest\n    pause: 5s\n    \(line)")
        )
    }

    @Test func `a gate's timeout belongs inside it, and nothing follows a finish`() {
        expectProblem(
            234,
            "'timeout' has no effect with 'approve'",
            help: "write 'timeout' inside 'approve', beside 'on_timeout'",
            in: runbook(
                "  - id: ask\n    approve: { message: Hm, from: [role:a], timeout: 5m, on_timeout: refused }\n    timeout: ❶5m❶"
            )
        )
        expectProblem(
            234,
            "'next' has no effect with 'choose'",
            help: "each branch sets its own next step",
            in: runbook(
                "  - id: route\n    choose: [{ when: 1 > 0, next: done }, { otherwise: done }]\n    next: ❶done❶"
            )
        )
        expectProblem(
            234,
            "'next' has no effect with 'finish'",
            help: "'finish' ends the run",
            in: "runbook: mend\nsteps:\n  - id: end\n    finish: { outcome: failed }\n    next: ❶end❶\n"
        )
    }

    @Test func `a finish cannot have the outcome cancelled`() {
        expectProblem(
            104,
            "'cancelled' is not a valid value for 'outcome'",
            help: "use one of succeeded, not_needed, failed, escalated",
            in: "runbook: mend\nsteps:\n  - id: end\n    finish: { outcome: ❶cancelled❶ }\n"
        )
    }

    @Test func `a loop needs a list`() {
        expectProblem(
            235,
            "'in' is int, not a list",
            help: "give 'in' an expression that returns a list",
            in: runbook(
                "  - id: each\n    for_each: { as: n, in: ❶size(ensemble)❶ }\n    steps: [{ id: rest, pause: 5s }]"
            )
        )
    }

    @Test func `invalid values of ask and backoff are reported`() {
        expectProblem(
            104,
            "'srv' is not a valid value for 'ask'",
            help: "did you mean 'srvr'?",
            in: runbook("  - id: look\n    probe: { targets: ensemble, zookeeper: { ask: [❶srv❶] } }")
        )
        expectProblem(
            104,
            "'quadratic' is not a valid value for 'backoff'",
            help: "use one of fixed, exponential",
            in: runbook("\(Self.act)\n    retry: { attempts: 2, backoff: ❶quadratic❶ }")
        )
    }
}
