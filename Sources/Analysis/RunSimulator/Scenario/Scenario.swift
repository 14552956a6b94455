// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Escalations
package import RunPlan
package import RunVocabulary
package import RunbookSource
package import WatchSettings

/// A simulated cluster and its faults, which is all that a simulation needs besides the runbook and a random seed.
package struct Scenario: Hashable, Sendable {
    package var name: String
    package var title: String?
    /// The position of the scenario's name, for diagnostics about the whole scenario.
    package var span: SourceSpan
    package var cluster = Cluster()
    /// The faults in time order.
    package var faults: [Fault] = []
    package var durations = Durations()
    /// Sorted by name.
    package var people: [Person] = []
    package var commandOverrides: [CommandOverride] = []
    var outputs: [GivenOutputs] = []
    /// The answers in time order.
    package var answers: [Answer] = []
    var probeResults: [ProbeResult] = []
    package var scripts: [Script] = []
    package var guardRails = GuardRailSettings()
    package var monitors = Monitors()
    /// The settings of the simulated daemon, or `nil` to simulate the runbook alone.
    package var watch: Watch?
    /// The escalation policies of a configuration, if one was given.
    package var escalation: EscalationRules?
    package var start = Start.onTrigger
    package var parameters: [Parameter] = []
    package var settings: [Parameter] = []
    /// The time limit of the simulation.
    package var until = Scenario.defaultLimit

    /// Whether the results that neither the scenario nor the simulated cluster gives are assumed to be favourable.
    package var assumesSuccess = false
    /// The departures from the first assumptions, or `nil` until they have been searched for.
    var alternatives: [Alternative]?
    /// One sentence for each choice that was made for the user, which the report repeats.
    package var choices: [String] = []
    /// Whether Selfheal chose the faults.
    ///
    /// An assumption may repair those, but never one that an author wrote.
    package var hasGeneratedFaults = false

    package static let defaultLimit = Milliseconds.minutes(6 * 60)

    package init(name: String, span: SourceSpan) {
        self.name = name
        self.span = span
    }

    package enum Start: Hashable, Sendable {
        /// The run starts when one of its triggers fires on the monitors' results.
        case onTrigger
        case at(Milliseconds)
    }

    package struct Parameter: Hashable, Sendable {
        package var name: String
        package var text: String
        package var span: SourceSpan

        package init(name: String, text: String, span: SourceSpan) {
            self.name = name
            self.text = text
            self.span = span
        }
    }
}

// MARK: The cluster

extension Scenario {
    package struct Cluster: Hashable, Sendable {
        package var name = "practice"
        package var id = "practice-cluster-id"
        /// In the order of the scenario.
        package var members: [Member] = []
        package var brokers: [Broker] = []
        package var hosts: [Host] = []
        package var attributes: [NodeName: NodeAttributes] = [:]
        /// The configured inventory that it stands for; a scenario file has none.
        package var originals: [Inventory]? = []
        /// The declared roles, as in a configuration.
        package var roles: [RoleTraits] = []
        /// The services that no node or role names.
        var derivedServices: [String] = []
        /// The number of znodes.
        ///
        /// A newly created tree has ``emptyTree``.
        package var znodes = 137
        /// The number of partitions.
        ///
        /// Each has up to three replicas on consecutive brokers.
        package var partitions = 60
        /// Kafka's `min.insync.replicas`, with Kafka's default.
        package var minInSyncReplicas = 1
        /// Only tests set this.
        package var plantedDefects: Set<ProbeDefect> = []

        /// The number of ZooKeeper's own znodes in an otherwise empty tree.
        package static let emptyTree = 5

        package init() {}

        package var nodeNames: [NodeName] {
            self.members.map(\.name) + self.brokers.map(\.name) + self.hosts.map(\.name)
        }
    }

    /// The configuration of a node that does not depend on its role.
    package struct NodeAttributes: Hashable, Sendable {
        package var labels: [String: String] = [:]
        /// Ports besides those of its role; if `nil`, a probe may name any port.
        package var ports: [String: Int]?
        /// Whether the node has a monitor; only a real configuration can lack one.
        package var isMonitored = true
        /// The name of its cluster, or `nil` for the scenario's own.
        package var cluster: String?

        package init() {}
    }

    package enum Process: String, Hashable, Sendable, CaseIterable {
        case up
        case down
    }

    /// The initial state of a member's disk.
    package enum DiskContents: String, Hashable, Sendable, CaseIterable {
        case intact
        /// Intact, and behind the others.
        case stale
        /// Restored from an older copy: it lacks records that the daemon has seen committed.
        case restored
        case lost
        /// Wiped, and started once: it has the files of a first start, and no record.
        case wiped

        var hasRecords: Bool { self != .lost && self != .wiped }
    }

    /// The initial state of a broker's logs.
    package enum BrokerData: String, Hashable, Sendable, CaseIterable {
        case intact
        case shortLog = "short_log"
    }

    /// The initial state of a KRaft controller's metadata log.
    package enum ControllerData: String, Hashable, Sendable, CaseIterable {
        case intact
        case restored
    }

    /// A ZooKeeper member.
    package struct Member: Hashable, Sendable {
        package var name: NodeName
        package var process = Process.up
        package var holding = DiskContents.intact
        package var epoch: Int64 = 3
        /// `nil` derives the zxid from the epoch and the disk state.
        package var zxid: Int64?
        package var isVoter = true
        package var datacenter = ""

        package init(name: NodeName) {
            self.name = name
        }
    }

    package struct Broker: Hashable, Sendable {
        package var name: NodeName
        /// It is a combined node: the same process is also a KRaft controller.
        package var isController = false
        package var data = BrokerData.intact
        package var process = Process.up
        package var datacenter = ""

        package init(name: NodeName) {
            self.name = name
        }
    }
}

extension Scenario {
    /// A node that is neither a member nor a broker.
    ///
    /// The scenario scripts its answers.
    package struct Host: Hashable, Sendable {
        package var name: NodeName
        package var roles: [String]
        /// The name of its service, for commands that start or stop it.
        package var service: String?
        package var data = ControllerData.intact
        /// Whether it counts towards the quorums of its roles.
        package var isVoter = true
        package var process = Process.up
        package var datacenter = ""

        package init(name: NodeName, roles: [String]) {
            self.name = name
            self.roles = roles
        }
    }
}

// MARK: Faults

extension Scenario {
    package enum FaultKind: String, Hashable, Sendable, CaseIterable {
        /// The process ends; its disk stays as it is.
        case kill
        /// The process ends and its disk is empty.
        case wipe
        /// The node becomes unreachable for both the engine and its peers.
        case cut
        /// The process freezes.
        ///
        /// Connections are accepted but not answered.
        case hang
        /// Ends `cut`, `hang` and `isolate`; what was killed stays down.
        case heal
        /// The process is started outside the run.
        case start
        /// A KRaft controller keeps running and answering, but cannot reach the other controllers.
        case isolate
        /// A broker's disk is nearly full. The broker keeps running, but cannot start on it.
        case fillDisk = "fill_disk"
        /// One of a broker's log directories goes offline until the broker restarts with room on its disk.
        case failDirectory = "fail_directory"
    }

    /// A state of a node that an answer or a command's failure can depend on.
    package enum NodeCondition: String, Hashable, Sendable, CaseIterable {
        case running
        case down
        case diskFull = "disk_full"
        case directoryOffline = "directory_offline"
        /// A running controller without a leader. It rewrites its metadata directory at every election round.
        case electing
        /// A command has drained it, and none has returned it.
        case drained
        /// A command or the timeline has wiped its data.
        case wiped
    }

    /// The effect of a step's command on the brokers' disks, which the simulator cannot read from the script.
    package struct Script: Hashable, Sendable {
        package enum Effect: String, Hashable, Sendable, CaseIterable {
            case freesDisk = "frees_disk"
            case shortensRetention = "shortens_retention"
            case restoresRetention = "restores_retention"
            case nothing
        }

        package var step: Spanned<String>
        package var effect: Effect
    }

    /// The settings of the guard rails that a live engine takes from its configuration and its store.
    package struct GuardRailSettings: Hashable, Sendable {
        package var limits = BlastRadiusLimits()
        /// The time from which an operator's freeze applies.
        package var freezeAt: Milliseconds?
        /// A scenario file cannot switch this off.
        var areApplied = true
    }

    /// The same scenario without guard rails, to show what a runbook itself would do.
    package var withoutGuardRails: Scenario {
        var scenario = self
        scenario.guardRails.areApplied = false
        return scenario
    }

    package struct Fault: Hashable, Sendable {
        /// The time since the start of the scenario.
        package var when: DurationDistribution
        package var kind: FaultKind
        package var nodes: [NodeName]
        /// The probability in percent, or `nil` for always.
        package var chance: Int?

        package init(at moment: Milliseconds, _ kind: FaultKind, _ nodes: [NodeName]) {
            self.when = .always(moment)
            self.kind = kind
            self.nodes = nodes
        }

        /// The earliest possible time.
        package var at: Milliseconds {
            self.when.range.lowerBound
        }
    }

    /// The durations of operations.
    ///
    /// A range is sampled each time.
    package struct Durations: Hashable, Sendable {
        package var startMember = DurationDistribution(Milliseconds.seconds(2)...Milliseconds.seconds(4))
        package var stopMember = DurationDistribution(Milliseconds.seconds(1)...Milliseconds.seconds(2))
        package var startBroker = DurationDistribution(Milliseconds.seconds(20)...Milliseconds.seconds(60))
        package var stopBroker = DurationDistribution(Milliseconds.seconds(2)...Milliseconds.seconds(4))
        /// Without a quorum a broker cannot hand over its partitions, and hangs until it is killed or gives up.
        package var stopBrokerWithoutQuorum = DurationDistribution(Milliseconds.seconds(95)...Milliseconds.seconds(105))
        /// The time for which the ZooKeeper session of a killed broker stays alive.
        package var session = Milliseconds.seconds(18)
        /// The time after its start at which a KRaft broker exits if the controllers have no leader.
        package var registration = Milliseconds.minutes(1)
        /// The time until brokers delete the records that a shortened retention no longer covers.
        package var retention = DurationDistribution(Milliseconds.minutes(1)...Milliseconds.minutes(6))
        /// The time from when a broker accepts connections until its replicas are in sync.
        package var catchUp = DurationDistribution(Milliseconds.seconds(10)...Milliseconds.seconds(60))
        package var election = DurationDistribution(Milliseconds(200)...Milliseconds(1_500))
        /// The duration of a command on a host, excluding its effect.
        package var command = DurationDistribution(Milliseconds(200)...Milliseconds(800))
        package var probe = DurationDistribution(Milliseconds(2)...Milliseconds(20))
        package var notice = DurationDistribution(Milliseconds(100)...Milliseconds(400))

        package init() {}
    }

    package struct Person: Hashable, Sendable {
        package enum Answer: String, Hashable, Sendable, CaseIterable {
            case grant
            case deny
            /// The approver never responds.
            case never
        }

        /// An answer to the question after a failure.
        enum Choice: String, Hashable, Sendable, CaseIterable {
            case retry
            case skip
            case abort
        }

        struct GateAnswer: Hashable, Sendable {
            var step: Spanned<String>
            var answer: Answer
        }

        package var name: PersonName
        package var roles: [String]
        package var answer: Answer
        /// The gates at which the answer differs.
        var atGates: [GateAnswer] = []
        /// The answers to the successive questions after failures, of which the last one repeats.
        var ifAsked: [Choice] = [.abort]
        /// The delay after the gate opens.
        package var after: DurationDistribution
        var inputs: [GivenValue] = []
        /// The probability in percent that the person sees the request, or `nil` for always.
        package var chance: Int?

        package init(
            name: PersonName,
            roles: [String],
            answer: Answer,
            after: DurationDistribution = .always(.minutes(1))
        ) {
            self.name = name
            self.roles = roles
            self.answer = answer
            self.after = after
        }
    }

    /// An entry of `commands`: a failure of a command, or its output.
    package struct CommandOverride: Hashable, Sendable {
        package enum Kind: Hashable, Sendable {
            case succeeds(says: String)
            case fails(status: Int, says: String)
            /// Does not end until it is stopped.
            case hangs
            /// The command runs, but its result is lost.
            case doubtful
        }

        package var verb: String
        /// The step that it applies to, or `nil` for any.
        package var step: Spanned<String>?
        /// If empty, the entry applies to every target and to local commands.
        package var nodes: [NodeName]
        package var kind: Kind
        package var stdout = ""
        /// Whether the entry names an exit status, which the step's `expect_status` then judges.
        package var hasStatus = false
        /// The entry applies only to the step's nth command on a target, counted from one.
        package var attempt: Int?
        /// The number of times that it applies, or `nil` for always.
        package var times: Int?
        /// The probability in percent that a matching command fails, or `nil` for always.
        package var chance: Int?
        /// It happens only while the node meets all of these.
        package var conditions: [NodeCondition] = []
        /// The position of the entry, if it was read from a file.
        package var span: SourceSpan?

        package init(verb: String, step: Spanned<String>? = nil, nodes: [NodeName], kind: Kind, times: Int?) {
            self.verb = verb
            self.step = step
            self.nodes = nodes
            self.kind = kind
            self.times = times
        }
    }

    package struct Monitors: Hashable, Sendable {
        package var every = Milliseconds.seconds(15)
        package var timeout = Milliseconds.seconds(5)
        /// The number of consecutive probe results needed to change a node's health.
        package var downAfter = 1
        package var upAfter = 1

        package init() {}
    }
}

// MARK: The daemon

extension Scenario {
    /// The daemon settings that govern automatic starts.
    package struct Watch: Hashable, Sendable {
        package var entryApprovers: [Approver] = []
        package var approvalTimeout: Milliseconds
        package var cooldown: Milliseconds
        package var concurrentRuns: Int
        package var panicThreshold: Int
        package var asksIfSeveralDown: Bool
        package var repairsUnattended = false
        /// How long monitoring continues after a run has ended, to see what starts next.
        package var afterwards = Milliseconds.zero
        /// The alerts that arrive during the scenario.
        package var alerts: [SentAlert] = []
        var load: Load?

        /// Creates the settings with the daemon's values.
        package init(_ settings: MonitorSettings = MonitorSettings()) {
            self.approvalTimeout = settings.approvalTimeout
            self.cooldown = settings.cooldown
            self.concurrentRuns = settings.concurrentRuns
            self.panicThreshold = settings.panicThreshold
            self.asksIfSeveralDown = settings.asksIfSeveralDown
        }
    }

    package struct SentAlert: Hashable, Sendable {
        /// The time since the start of the scenario.
        package var when: DurationDistribution
        package var kind: PlanAlert.Kind
        package var name: String
        package var labels: [String: String] = [:]
    }

    /// Returns the settings for the simulated daemon's state machine.
    func watchSettings(_ watch: Watch) -> MonitorSettings {
        var settings = MonitorSettings()
        settings.every = self.monitors.every
        settings.timeout = self.monitors.timeout
        settings.downAfter = self.monitors.downAfter
        settings.upAfter = self.monitors.upAfter
        settings.entryApprovers = watch.entryApprovers
        settings.approvalTimeout = watch.approvalTimeout
        settings.limitsOnJobs = watch.cooldown == settings.cooldown ? [] : [.cooldown]
        settings.cooldown = watch.cooldown
        settings.concurrentRuns = watch.concurrentRuns
        settings.panicThreshold = watch.panicThreshold
        settings.asksIfSeveralDown = watch.asksIfSeveralDown
        settings.repairsUnattended = watch.repairsUnattended
        settings.load = watch.load?.rule
        return settings
    }
}
