// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import KeyTables
import RunPlan
import RunVocabulary

/// The keys of probes, which runbooks and monitors share.
extension KeyTable {
    package static let probeKinds = KeyTable("probe_kinds", probes, rules: [.exactlyOne(of: probes.map(\.name))])

    /// The kinds, in the order in which messages list them.
    private static let probes: [Key] = ProbeDescriptor.all.map { descriptor in
        let fields = descriptor.fields.map(\.name).joined(separator: ", ")
        let table = probe(descriptor)
        return Key(descriptor.name, .table(table), "\(descriptor.summary) Its result has \(fields).")
    }

    private static func probe(_ descriptor: ProbeDescriptor) -> KeyTable {
        switch descriptor {
        case .tcp: .tcpProbe
        case .http: .httpProbe
        case .zookeeper: .zookeeperProbe
        case .kafka: .kafkaProbe
        case .ssh: .sshProbe
        default: KeyTable("\(descriptor.name)_probe", descriptor.arguments.map(\.key), rules: descriptor.rules)
        }
    }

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

    private static let zookeeperProbe = KeyTable(
        "zookeeper_probe",
        [Key("ask", .oneOrList(.word(of: ZooKeeperProbeSpec.self)), "The queries. Defaults to srvr.")]
    )

    private static let kafkaProbe = KeyTable(
        "kafka_probe",
        [Key("ask", .oneOrList(.word(of: KafkaProbeSpec.self)), "The queries. Defaults to metadata.")]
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

extension ProbeDescriptor {
    fileprivate var rules: [KeyTable.Rule] {
        if let address = self.addressArgument, let port = self.portArgument, port.defaultValue == nil {
            return [.atLeastOne([address.name, port.name])]
        }
        return self == .kubernetes ? [.exactlyOne(of: ["pod", "selector"])] : []
    }
}

extension ProbeArgument {
    fileprivate var key: Key {
        let type: KeyTables.ValueType =
            switch self.type {
            case .port: .probePort
            case .choice(["true", "false"]): .bool
            case .choice(let choices): .word(choices)
            case .secret: .string(matching: #"^\$\{([A-Za-z0-9_]+|file:/.*)\}$"#, label: "secret reference")
            case .text, .url, .host, .hostAndPort, .objectName, .kubernetesName, .commandLine: .text
            }
        let description = "\(self.summary.prefix(1).uppercased())\(self.summary.dropFirst())."
        return Key(self.name, type, default: self.defaultValue, required: self.isRequired, description)
    }
}

extension ValueType {
    fileprivate static let probePort = ValueType(
        .text,
        ["type": ["string", "integer"], "minimum": 1, "maximum": 65_535],
        label: "port name or number"
    )
}
