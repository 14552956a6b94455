// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunVocabulary

/// The keys of `cluster`, `clusters`, `services` and `people`.
extension KeyTable {
    static let cluster = KeyTable(
        "cluster",
        [
            Key("name", .identifier, default: "kafka", "The cluster's name in messages and locks."),
            Key(
                "id",
                .text,
                aliases: ["cluster_id"],
                "The value of /cluster/id in ZooKeeper. Recovery runbooks use it to check that they restored the right data."
            ),
        ] + nodeKeys + ownValueKeys
    )

    private static let ownValueKeys: [Key] = [
        Key("watch", .table(.clusterWatch), "The runbooks, approvers and channels of this cluster."),
        Key("settings", .map(.text), "Settings that override the top-level ones in this cluster."),
        Key("defaults", .map(.map(.text)), "Defaults of parameters that override the top-level ones in this cluster."),
        Key(
            "fixed_parameters",
            .map(.map(.text)),
            "Fixed parameters that override the top-level ones in this cluster."
        ),
        Key("names", .table(.nameMap), "Names that override the top-level ones in this cluster."),
    ]

    private static let nodeKeys: [Key] =
        [
            Key("zookeeper_chroot", .text, "The path at the end of Kafka's zookeeper.connect, such as /kafka."),
            Key(
                "zookeeper_tls",
                .either(.flag, .table(.clientTLS)),
                "Whether the 'port' of the ZooKeeper nodes is their secureClientPort, or the TLS settings for it."
            ),
        ] + NodeList.all.map { Key($0.key, .list(.table(.node)), $0.description) }

    static let node = KeyTable(
        "node",
        [
            Key("name", .identifier, aliases: ["node_id"], "The node's name. Defaults to its host."),
            Key("host", .text, "The host name or address, without a port."),
            Key("pod", .text, "The node's Kubernetes pod, as NAMESPACE/NAME. Restarting its service evicts the pod."),
            Key("discover", .table(.discovery), "A source of nodes, each of which gets the other keys of this entry."),
            Key("port", .port, "The port of the node's service. Its name and default depend on the node's list."),
            Key("jmx_port", .port, "The port named 'jmx'."),
            Key(
                "controller_port",
                .port,
                "The KRaft controller listener. It adds the role 'kraft_controller', so a broker becomes a combined node."
            ),
            Key("ports", .map(.port, keys: .identifier), "Further ports by name, such as { admin: 8080 }."),
            Key("id", ValueType.int(0...Int(Int32.max)).orVariable, "The node's 'broker.id' or 'myid'."),
            Key("datacenter", .text, "The node's datacenter."),
            Key("rack", .text, "The node's failure domain within its datacenter."),
            Key(
                "machine",
                .text,
                "The name of the node's machine. By default, nodes with one SSH endpoint share a machine."
            ),
            Key("voter", .flag, default: true, "Whether the node counts towards a quorum. False for an observer."),
            Key("data_dir", .text, "The data directory on the node. For ZooKeeper it has 'myid' and 'version-2'."),
            Key("log_dir", .text, "The directory of the transaction log, if it is not the data directory."),
            Key("roles", .identifiers, "Further roles by which runbooks select the node."),
            Key("labels", .map(.text), "Labels that expressions can read."),
            Key(
                "ssh",
                .either(.word(["none"]), .table(.nodeSSH)),
                "SSH settings that override the top-level 'ssh', or 'none' for no SSH access."
            ),
            Key("services", .services, "Service commands of this node. They override the top-level 'services'."),
            Key(
                "monitors",
                .monitors,
                aliases: ["methods"],
                "The monitors of this node, in place of those under 'monitoring'. [] turns monitoring off."
            ),
        ],
        rules: [.exactlyOne(of: ["host", "discover"])]
    )

    static let otherCluster = KeyTable(
        "other_cluster",
        [
            Key("name", .identifier, "The cluster's name. Defaults to its key under 'clusters'."),
            Key("id", .text, aliases: ["cluster_id"], "The Kafka cluster id."),
            Key("datacenter", .text, "The cluster's datacenter, which is the default for its nodes."),
            Key("kafka", .table(.kafka), "TLS and SASL for this cluster, in place of the top-level 'kafka'."),
            Key("ssh", .table(.ssh), "The default SSH settings of its nodes, in place of the top-level 'ssh'."),
            Key("services", .services, "Service commands of its nodes. They override the top-level 'services'."),
        ] + nodeKeys + ownValueKeys
    )

    static let service = KeyTable(
        "service",
        [
            Key("systemctl", .identifier, "A systemd unit. Commands that are not given run 'systemctl VERB UNIT'."),
            Key("docker", .identifier, "A Docker container. Commands that are not given run 'docker VERB NAME'."),
            Key("podman", .identifier, "A Podman container. Commands that are not given run 'podman VERB NAME'."),
            Key(
                "sudo",
                .flag,
                "Whether the commands run as root through sudo, with 'ssh.become.password' if it is set."
            ),
        ]
            + ServiceVerb.allCases.map { Key($0.rawValue, .command, "The command for 'do: \($0.rawValue)'.") }
            + [
                Key(
                    Service.logsKey,
                    .command,
                    "Prints the end of the log. Defaults to the log of the unit or container."
                )
            ],
        rules: [
            .custom(
                [
                    "not": [
                        "anyOf": [
                            ["required": ["systemctl", "docker"]], ["required": ["systemctl", "podman"]],
                            ["required": ["docker", "podman"]],
                        ]
                    ]
                ],
                "At most one of `systemctl`, `docker` and `podman`."
            )
        ]
    )

    static let person = KeyTable(
        "person",
        [
            Key("name", .identifier, required: true, "The name in runbooks and the journal: person:ada."),
            Key("unix_user", .identifier, "The person's login on this machine, which is needed to vote."),
            Key(
                "certificate",
                .text,
                "An email address, DNS name or URI among the alternative names of their client certificate."
            ),
            Key("oidc_subject", .text, "The person's 'sub' claim at the issuer of 'security.oidc'."),
            Key("roles", .identifiers, "The roles by which runbooks ask the person: role:sre."),
            Key("email", .text, "The mail address at which escalation policies page the person."),
            Key("phone", .text, "The number at which they page the person by SMS, such as \"+15550100\"."),
            Key("slack", .text, "The person's Slack user id, such as U024BE7LH, for buttons and direct messages."),
        ]
    )
}

extension ValueType {
    static let services = ValueType.map(.either(.word(["systemctl"]), .table(.service)), keys: .identifier)
        .named("services")
}
