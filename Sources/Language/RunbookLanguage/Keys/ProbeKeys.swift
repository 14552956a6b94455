// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import KeyTables
import RunPlan
import RunVocabulary

/// The keys of probes, which runbooks and monitors share.
extension KeyTable {
    package static let probeKinds = KeyTable("probe_kinds", probes, rules: [.exactlyOne(of: probes.map(\.name))])

    /// The kinds, in the order in which messages list them.
    private static let probes: [Key] = [
        Key("tcp", .table(.tcpProbe), "Opens a connection to a port. Gives result.open."),
        Key("http", .table(.httpProbe), "Sends a GET request. Gives result.status and result.body."),
        Key(
            "tls",
            .table(.tlsProbe),
            "Makes a TLS handshake. Gives result.trusted, result.days_left, result.names and more."
        ),
        Key(
            "zookeeper",
            .table(.zookeeperProbe),
            "Queries a ZooKeeper server. Gives result.serving, result.mode, result.data and more."
        ),
        Key(
            "kafka",
            .table(.kafkaProbe),
            "Queries a Kafka broker. Gives result.serving, result.under_replicated, result.lag_seconds and more."
        ),
        Key("jmx", .table(.jmxProbe), "Reads an MBean attribute through Jolokia. Gives result.value and result.text."),
        Key("prometheus", .table(.prometheusProbe), "Runs an instant query. Gives result.value and result.values."),
        Key(
            "kubernetes",
            .table(.kubernetesProbe),
            "Reads the status of pods. Gives result.ready, result.ready_pods, result.reason and more."
        ),
        Key("dns", .table(.dnsProbe), "Resolves a name. Gives result.addresses."),
        Key("ssh", .table(.sshProbe), "Runs a read-only command. Gives result.exit_status and result.stdout."),
    ]

    private static let targetPort = Key("port", .probePort, "The port of each target, by name or number.")

    private static let tcpProbe = KeyTable(
        "tcp_probe",
        [Key("port", .probePort, required: true, "The port of each target, by name (such as client) or number.")]
    )

    private static let httpProbe = KeyTable(
        "http_probe",
        [
            Key("url", .text, "A complete URL. A step with it has no targets."),
            targetPort,
            Key("path", .text, "The path on each target."),
        ],
        rules: [.atLeastOne(["url", "port"])]
    )

    private static let tlsProbe = KeyTable(
        "tls_probe",
        [
            Key("address", .text, "A host and port, as HOST:PORT. A step with it has no targets."),
            targetPort,
            Key("name", .text, "The name that the certificate must have. Defaults to the host."),
        ],
        rules: [.atLeastOne(["address", "port"])]
    )

    private static let zookeeperProbe = KeyTable(
        "zookeeper_probe",
        [Key("ask", .oneOrList(.word(of: ZooKeeperProbeSpec.self)), "The queries. Defaults to srvr.")]
    )

    private static let kafkaProbe = KeyTable(
        "kafka_probe",
        [Key("ask", .oneOrList(.word(of: KafkaProbeSpec.self)), "The queries. Defaults to metadata.")]
    )

    private static let jmxProbe = KeyTable(
        "jmx_probe",
        [
            Key("url", .text, "The agent's URL, such as http://kafka1:8778/jolokia. A step with it has no targets."),
            targetPort,
            Key("mbean", .text, required: true, "The object name, such as java.lang:type=Memory."),
            Key("attribute", .text, required: true, "The attribute, such as HeapMemoryUsage."),
            Key("path", .text, "The part of a composite value, such as used."),
        ],
        rules: [.atLeastOne(["url", "port"])]
    )

    private static let prometheusProbe = KeyTable(
        "prometheus_probe",
        [
            Key("url", .text, required: true, "The server's URL, such as http://prometheus:9090."),
            Key("query", .text, required: true, "An instant query in PromQL."),
        ]
    )

    private static let kubernetesProbe = KeyTable(
        "kubernetes_probe",
        [
            Key("namespace", .text, required: true, "The namespace of the pods."),
            Key("pod", .text, "One pod, such as kafka-0."),
            Key("selector", .text, "A label selector, such as app=kafka."),
        ],
        rules: [.exactlyOne(of: ["pod", "selector"])]
    )

    private static let dnsProbe = KeyTable(
        "dns_probe",
        [
            Key("name", .text, required: true, "The fully qualified name. No search domain is appended."),
            Key("type", .word(of: DNSAddressType.self), "The record type. Defaults to A."),
            Key("server", .text, "The address of a name server to use in place of the system's."),
        ]
    )

    private static let sshProbe = KeyTable(
        "ssh_probe",
        [
            Key("command", .command, required: true, "A read-only program and its arguments."),
            Key(
                "become",
                .become,
                "The user that runs the probe, or 'none' for the login user. Defaults to the node's 'become'."
            ),
        ]
    )
}

extension ValueType {
    fileprivate static let probePort = ValueType(
        .text,
        ["type": ["string", "integer"], "minimum": 1, "maximum": 65_535],
        label: "port name or number"
    )
}
