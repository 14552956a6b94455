// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunVocabulary

/// The keys of a scenario's `cluster`.
extension KeyTable {
    private static let cluster = Scenario.Cluster()
    private static let member = Scenario.Member(name: NodeName("zk1"))
    private static let nodeCount = ValueType.int(0...ScenarioReader.nodeLimit)

    static let simulatedCluster = KeyTable(
        "cluster",
        [
            Key("name", .nonEmptyString, default: cluster.name, "The value of 'cluster.name'."),
            Key(
                "id",
                .nonEmptyString,
                default: cluster.id,
                "The value of 'cluster.id', and the id in ZooKeeper's data."
            ),
            Key(
                "znodes",
                .int(Scenario.Cluster.emptyTree...10_000_000),
                default: cluster.znodes,
                "The number of znodes. An empty tree has five."
            ),
            Key(
                "partitions",
                .int(0...100_000),
                default: cluster.partitions,
                "The number of partitions, each with up to three replicas."
            ),
            Key("min_insync_replicas", .int(1...3), default: cluster.minInSyncReplicas, "Kafka's min.insync.replicas."),
            Key(
                "zookeeper",
                .either(nodeCount, .map(.tableOrNull(.simulatedMember))),
                "The number of members (zk1, zk2, …), or the members by name."
            ),
            Key(
                "brokers",
                .either(nodeCount, .map(.tableOrNull(.simulatedBroker))),
                "The number of brokers (kafka1, kafka2, …), or the brokers by name."
            ),
            Key(
                "controllers",
                .either(.int(0...99), .word(["combined"])),
                "The number of dedicated KRaft controllers (controller1, controller2, …). With 'combined', every broker is also a controller."
            ),
            Key("nodes", .map(.table(.simulatedHost)), "Other nodes, by name."),
            Key("roles", .map(.tableOrNull(.simulatedRole)), "The traits of these nodes' roles, by role name."),
        ]
    )

    static let simulatedRole = KeyTable(
        "role_traits",
        [
            Key("service", .nonEmptyString, "The service whose process makes a node a member of the role."),
            Key(
                "stateless",
                .bool,
                default: false,
                "Whether repair_service may start its service without an approval."
            ),
            Key(
                "quorum",
                .bool,
                default: false,
                "Whether its nodes serve only while a majority runs, which the quorum guard rail protects."
            ),
        ]
    )

    static let simulatedMember = KeyTable(
        "member",
        including: [.simulatedNode],
        [
            Key(
                "data",
                .word(of: Scenario.DiskContents.self),
                default: member.holding.rawValue,
                "The initial state of its data. With 'wiped' it has lost its data, and has been started once since. "
                    + "With 'restored' it lacks records that the daemon has seen committed."
            ),
            Key("epoch", .int(1...0x7FFF_FFFF), default: JSON.int(member.epoch), "The epoch on its disk."),
            Key("zxid", .int(0...Int.max), "The last transaction id on its disk."),
            Key("observer", .bool, default: false, "Whether it is an observer, which does not vote."),
        ]
    )

    static let simulatedBroker = KeyTable(
        "broker",
        including: [.simulatedNode],
        [
            Key("controller", .bool, default: false, "Whether the same process is also a KRaft controller."),
            Key(
                "data",
                .word(of: Scenario.BrokerData.self),
                default: Scenario.BrokerData.intact.rawValue,
                "With 'short_log', its logs lack committed records although it is in sync, as after a power failure."
            ),
        ]
    )

    static let simulatedHost = KeyTable(
        "other_node",
        including: [.simulatedNode],
        [
            Key("roles", .nameList, required: true, "The roles by which runbooks select the node."),
            Key("service", .nonEmptyString, "The service name in commands that start or stop its process."),
            Key("observer", .bool, default: false, "Whether it does not vote in the quorum of its role."),
            Key(
                "data",
                .word(of: Scenario.ControllerData.self),
                default: Scenario.ControllerData.intact.rawValue,
                "With 'restored', a KRaft controller lacks records that the daemon has seen committed."
            ),
        ]
    )

    private static let simulatedNode = KeyTable(
        "node",
        [
            Key(
                "state",
                .word(of: Scenario.Process.self),
                default: member.process.rawValue,
                "The initial state of its process."
            ),
            Key("datacenter", .string, "The node's datacenter. Defaults to its 'cluster'."),
            Key("cluster", .string, "The node's cluster, for selectors with 'cluster'. Defaults to the run's own."),
            Key("labels", .map(.text), "The node's labels, as in the configuration."),
            Key(
                "ports",
                .map(.int(1...65_535)),
                "Named ports besides those of its role. Without this key, a probe may name any port."
            ),
        ]
    )
}
