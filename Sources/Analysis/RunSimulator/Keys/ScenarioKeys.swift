// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import KeyTables
import RunVocabulary
import WatchSettings

extension FileFormat {
    package static let scenario = FileFormat(
        title: "Selfheal scenario",
        description: "A scenario describes a simulated cluster and its faults, for 'selfheal simulate'.",
        keys: .scenario
    )
}

/// The keys of a scenario, apart from its cluster, commands and answers.
extension KeyTable {
    static let scenario = KeyTable(
        "scenario",
        including: [.simulation],
        [Key("scenario", .nonEmptyString, required: true, "The scenario's name.")],
        rules: [.atLeastOne(["cluster"])]
    )

    /// The keys that a scenario and a test case have in common.
    package static let simulation = KeyTable(
        "simulation",
        [
            Key("title", .string, "A one-line summary."),
            Key(
                "cluster",
                .table(.simulatedCluster),
                "The simulated cluster. A test case without it gets generated nodes."
            ),
            Key("timeline", .list(.table(.fault)), "The faults and their times."),
            Key("durations", .table(.simulatedDurations), "The durations of simulated operations."),
            Key("people", .map(.tableOrNull(.approver)), "The approvers, by name."),
            Key(
                "commands",
                .list(.table(.commandResult)),
                "Failures and output of commands. The first matching entry applies."
            ),
            Key(
                "outputs",
                .map(.map(.either(.text, .list(.text)))),
                "The values of steps' declared outputs, by step id and name."
            ),
            Key(
                "answers",
                .list(.answer),
                "Probe results that the simulator cannot derive. The matching entry with the latest 'from' applies."
            ),
            Key(
                "probe_results",
                .list(.table(.probeResult)),
                "Whole probe results by step, which replace those of the simulated cluster and of 'answers'."
            ),
            Key(
                "scripts",
                .map(.word(of: Scenario.Script.Effect.self)),
                "The effect of a step's command on the brokers' disks, by step id."
            ),
            Key(
                "guard_rails",
                .table(.guardRails),
                "The guard rails that a live engine takes from its configuration and store."
            ),
            Key("monitors", .table(.simulatedMonitors), "The timing of the simulated monitors."),
            Key(
                "watch",
                .table(.simulatedWatch),
                "The settings of the daemon that triggers the runbook. Without them only the runbook is simulated."
            ),
            Key(
                "start",
                .either(.word(["on_trigger"]), .table(.start)),
                "The start of the run. Defaults to on_trigger, or to 0s if no trigger can start the runbook."
            ),
            Key(
                "assume_success",
                .bool,
                "Whether everything that the scenario leaves out is assumed to go well: approvals, required parameters, outputs and probe results. Defaults to true if 'cluster' is left out, or 'start' for a runbook without a trigger."
            ),
            Key("parameters", .map(.texts), "The run's parameters, by name."),
            Key("settings", .map(.text), "The settings of the runbook and of those that it calls, by name."),
            Key(
                "until",
                .simulatedTime(from: .seconds(1)),
                default: Scenario.defaultLimit,
                "The time at which the simulation stops."
            ),
        ]
    )

    static let start = KeyTable(
        "start",
        [Key("at", .simulatedTime, required: true, "The time at which the run starts.")]
    )

    static let fault = KeyTable(
        "fault",
        [Key("at", .distribution, required: true, "The time of the fault.")]
            + Scenario.FaultKind.allCases.map { Key($0.rawValue, .nameList, $0.help) }
            + [.chance("The percentage of simulations in which the fault happens.")],
        rules: [.exactlyOne(of: Scenario.FaultKind.allCases.map(\.rawValue))]
    )

    private static let usual = Scenario.Durations()

    static let simulatedDurations = KeyTable(
        "durations",
        [
            duration(
                "start_member",
                usual.startMember,
                "The time until a started member of ZooKeeper or of a declared quorum answers."
            ),
            duration(
                "stop_member",
                usual.stopMember,
                "The time to stop a member of ZooKeeper or of a declared quorum."
            ),
            duration("start_broker", usual.startBroker, "The time until a started broker accepts connections."),
            duration("stop_broker", usual.stopBroker, "The time to stop a broker."),
            duration(
                "stop_broker_without_quorum",
                usual.stopBrokerWithoutQuorum,
                "The time to stop a broker while there is no quorum."
            ),
            Key(
                "session",
                .simulatedTime,
                default: usual.session,
                "The time until a killed broker's ZooKeeper session expires."
            ),
            Key(
                "registration",
                .simulatedTime,
                default: usual.registration,
                "The time until a started KRaft broker exits if the controllers have no leader."
            ),
            duration("retention", usual.retention, "The time until brokers apply a shortened retention."),
            duration("catch_up", usual.catchUp, "The time until a started broker's replicas are in sync."),
            duration("election", usual.election, "The time to elect or join a leader."),
            duration("command", usual.command, "The overhead of a command on a host."),
            duration("probe", usual.probe, "The time until a probe is answered."),
            duration("notice", usual.notice, "The time to deliver a notification, at most 2m30s."),
        ]
    )

    private static func duration(_ name: String, _ usual: DurationDistribution, _ description: String) -> Key {
        Key(name, .distribution, default: usual.written, description)
    }

    static let approver = KeyTable(
        "person",
        [
            Key("roles", .nameList, "The roles by which gates ask the person."),
            Key(
                "answer",
                .word(of: Scenario.Person.Answer.self),
                default: Scenario.Person.Answer.grant,
                "The person's answer. At a manual step, grant means done and deny means that they cannot do it."
            ),
            Key(
                "at_gates",
                .map(.word(of: Scenario.Person.Answer.self)),
                "The person's answers that differ from 'answer', by the gate's step id."
            ),
            Key(
                "if_asked",
                .oneOrList(.word(of: Scenario.Person.Choice.self)),
                "The person's answers when failed steps ask, in order. The last one repeats. Defaults to abort."
            ),
            Key("after", .distribution, "The time from the opening of a gate to the answer. Defaults to 1m."),
            Key("inputs", .map(.text), "The values that the person gives to the inputs of gates, by name."),
            .chance("The percentage of requests that the person notices."),
        ]
    )

    static let guardRails = KeyTable(
        "guard_rails",
        [
            Key("per_run", .int(1...100_000), "The most targets that one run may change."),
            Key("per_failure_domain", .int(1...100_000), "The most targets in one datacenter that one run may change."),
            Key(
                "freeze_at",
                .simulatedTime,
                "The time at which an operator's freeze begins. The run then pauses at its next change."
            ),
        ]
    )

    private static let monitors = Scenario.Monitors()

    static let simulatedMonitors = KeyTable(
        "monitors",
        [
            Key(
                "every",
                .simulatedTime(from: .seconds(1), days: 1),
                default: monitors.every,
                "The time between probes of a node."
            ),
            Key("timeout", .simulatedTime, default: monitors.timeout, "The timeout of a probe."),
            Key(
                "down_after",
                .int(1...100),
                default: monitors.downAfter,
                "The failed probes in a row after which a node is down."
            ),
            Key(
                "up_after",
                .int(1...100),
                default: monitors.upAfter,
                "The successful probes in a row after which a node is up."
            ),
        ]
    )

    private static let daemon = Scenario.Watch()

    static let simulatedWatch = KeyTable(
        "watch",
        MonitorSettings.watchKeys.filter {
            ["concurrent_runs", "panic_threshold", "ask_if_several_down", "unattended_repairs"].contains($0.name)
        } + [
            Key("ask", .table(.simulatedAsk), "The approval that a triggered run may need before it starts."),
            Key(
                "cooldown",
                .simulatedTime(from: .zero),
                default: daemon.cooldown,
                "The minimum time between the end of a triggered run and the next start."
            ),
            Key(
                "afterwards",
                .simulatedTime(from: .zero),
                default: daemon.afterwards,
                "The time for which the simulation continues after a run, to show what starts next."
            ),
            Key("alerts", .list(.table(.sentAlert)), "The alerts and webhooks that the daemon receives."),
            Key("load", .table(.simulatedLoad), "A limit on the cluster's load, and the load over time."),
        ]
    )

    static let simulatedLoad = KeyTable(
        "load",
        [
            Key("above", .int(0...1_000_000_000), required: true, "Triggers wait while the load is above this."),
            Key("readings", .list(.table(.loadLevel)), "The load over time. It is unknown before the first entry."),
        ]
    )

    static let loadLevel = KeyTable(
        "load_reading",
        [
            Key("at", .simulatedTime(from: .zero), required: true, "The time from which the load has this value."),
            Key("value", .int(0...1_000_000_000), required: true, "The load."),
        ]
    )

    static let simulatedAsk = KeyTable(
        "ask",
        [
            Key(
                "from",
                .oneOrList(.string(matching: "^(role|person):.", label: "approver")),
                "The approvers, as role:NAME or person:NAME."
            ),
            Key(
                "timeout",
                .simulatedTime(from: .seconds(1)),
                default: daemon.approvalTimeout,
                "The time that approvers have to answer."
            ),
        ]
    )

    static let sentAlert = KeyTable(
        "sent_alert",
        [
            Key("at", .distribution, required: true, "The time at which it arrives."),
            Key("alert", .nonEmptyString, "The name of an alert from Alertmanager."),
            Key("webhook", .nonEmptyString, "The name of a webhook."),
            Key("labels", .map(.text), "Its labels."),
        ],
        rules: [.exactlyOne(of: ["alert", "webhook"])]
    )
}

extension Scenario.FaultKind {
    fileprivate var help: String {
        switch self {
        case .kill: "The process dies, and its disk stays intact."
        case .wipe: "The process dies, and its disk is emptied."
        case .cut: "The node becomes unreachable for Selfheal and for its peers."
        case .hang: "The process accepts connections, but does not answer."
        case .heal: "Ends 'cut', 'hang' and 'isolate'. A killed process stays down."
        case .start: "The process is started outside Selfheal."
        case .isolate: "A KRaft controller keeps running and answering, but cannot reach the other controllers."
        case .fillDisk: "A broker's disk is nearly full. The broker keeps running, but cannot start on it."
        case .failDirectory: "One log directory of a broker is offline until the broker restarts with free space."
        }
    }
}

extension Scenario.Person.Answer: SettingValue {}
