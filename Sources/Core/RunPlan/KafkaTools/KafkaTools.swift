// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The entries of a step's `uses`, with the settings that locate Kafka's tools.
package struct KafkaTools: Hashable, Sendable, Codable {
    /// The entry for a script that works on its target's files.
    package static let filesEntry = "files"
    /// The needs of a script that calls no tool.
    package static let files = KafkaTools(uses: [Self.filesEntry], settings: [])
    /// The settings that a runbook has as soon as one of its steps uses a tool.
    package static let settings = [Self.directory, Self.bootstrap, Self.commandConfig, Self.local]

    private static let directory = PlanSetting(
        name: "kafka_bin",
        kind: .string,
        value: .string("/opt/kafka/bin"),
        description: "The directory of Kafka's command-line tools, where they run"
    )
    private static let bootstrap = PlanSetting(
        name: "bootstrap",
        kind: .string,
        value: .string("localhost:9092"),
        description: "The bootstrap server for Kafka's tools"
    )
    private static let commandConfig = PlanSetting(
        name: "command_config",
        kind: .string,
        value: .string(""),
        description: "The tools' client properties file, for a listener with SASL or TLS"
    )
    private static let local = PlanSetting(
        name: "kafka_tools_local",
        kind: .bool,
        value: .bool(false),
        description: "Whether Kafka's tools run on the engine's machine although the broker has SSH access"
    )

    private let uses: [String]
    private let values: [PlanSetting]

    private enum CodingKeys: String, CodingKey {
        case uses = "uses"
        case values = "values"
    }

    package init(uses: [String], settings: [PlanSetting]) {
        self.uses = uses
        self.values = settings
    }

    /// Whether a text is a tool's name, such as `kafka-topics`.
    package static func isName(_ text: String) -> Bool {
        text.hasPrefix("kafka-") && text.last != "-" && text.allSatisfy { $0 == "-" || $0.isASCII && $0.isLowercase }
    }

    /// The tools, without `.sh`.
    package var names: [String] { self.uses.filter { $0 != Self.filesEntry } }
    /// Whether the step needs its target's host.
    package var usesFiles: Bool { self.uses.contains(Self.filesEntry) || self.uses.contains("kafka-storage") }
    package var directory: String { self.value(of: Self.directory).text }
    /// The client properties file, or an empty text.
    package var commandConfig: String { self.value(of: Self.commandConfig).text }

    /// Decides where the step runs for one target.
    package func site(on node: Node, in inventory: Inventory) -> ToolSite {
        var site = ToolSite(tools: self, place: .host, bootstrap: self.value(of: Self.bootstrap).text)
        if !self.usesFiles, node.ssh == nil || self.value(of: Self.local) == .bool(true) {
            site.place = .local
            // In the setting, `localhost` means the broker. On the engine's machine it could be another cluster.
            if site.bootstrap.hasPrefix("localhost:") {
                let port = node.ports["broker"].map { ":\($0)" } ?? String(site.bootstrap.drop { $0 != ":" })
                site.bootstrap = (node.host.contains(":") ? "[\(node.host)]" : node.host) + port
            }
            return site
        }
        let role = node.has(.kafkaBroker) ? RoleTraits.kafkaBroker : .kraftController
        if node.has(role), let service = role.service.flatMap({ inventory.service($0, on: node) }),
            case .container(let engine, let name)? = service.driver
        {
            site.place = .container(engine: engine, name: name)
            // Only root can read the volumes of root's containers.
            if service.usesSudo == true, (node.ssh?.become?.user ?? node.ssh?.user) != "root" {
                site.become = Become(user: "root")
            }
        }
        return site
    }

    private func value(of setting: PlanSetting) -> Fact {
        (self.values.first { $0.name == setting.name } ?? setting).value
    }
}
