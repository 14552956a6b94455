// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// The settings that depend on how the servers are installed: read from the hosts, or else guessed.
///
/// The most common value becomes the default, and a node with another one overrides it.
struct HostSettings {
    private static let guess = "  # guess"
    /// The most characters of a gap, which may quote a host.
    private static let gapLimit = 500

    /// The entries of `services`, `ssh.roles` and `settings`.
    private(set) var services: [String] = []
    private(set) var roles: [String] = []
    private(set) var paths: [String] = []
    /// The entries of single nodes, for each list under `cluster`.
    private(set) var overrides: [ImportedNode.List: [String]] = [:]
    /// The settings that have a guess for at least one node.
    private(set) var guessed: Set<String> = []
    private(set) var gaps: [String] = []

    private let login: String
    private var processes: [NodeName: ServerProcess] = [:]
    private var entries: [NodeName: String] = [:]
    private var serverConfig: String?

    init(_ hosts: HostSurvey?, servers: [Node], isKRaft: Bool) {
        self.login = hosts?.login.user ?? ""
        var unknown: [String: [String]] = [:]
        for node in servers {
            do throws(ServerProcess.Unknown) {
                self.processes[node.name] = try hosts?.processes[node.name]?.get()
                self.entries[node.name] = try self.processes[node.name]?.service(for: self.login).get()
            } catch {
                unknown[error.reason, default: []].append(node.name.text)
            }
        }
        for (reason, nodes) in unknown.sorted(by: { $0.key < $1.key }) {
            self.note("the service of \(nodes.joined(separator: ", ")): \(reason)")
        }
        let brokers = servers.filter { $0.has(.kafkaBroker) }
        self.addPaths(of: brokers, isKRaft: isKRaft)
        self.add(brokers, .brokers, .kafkaBroker, unit: "kafka")
        // A combined node has the role of a controller, but must get the settings of a broker.
        self.add(
            servers.filter { $0.has(.kraftController) && !$0.has(.kafkaBroker) },
            .controllers,
            .kraftController,
            unit: "kafka-controller",
            hasDefaults: !brokers.contains { $0.has(.kraftController) }
        )
        self.add(servers.filter { $0.has(.zookeeper) }, .zookeeper, .zookeeper, unit: "zookeeper")
        self.services.append("consumer: \(self.guessedEntry("consumer"))\(Self.guess)")
    }

    private mutating func addPaths(of brokers: [Node], isKRaft: Bool) {
        let processes = brokers.compactMap { self.processes[$0.name] }
        let directories = processes.compactMap(\.toolDirectory)
        self.addPath("kafka_bin", Self.mostCommon(directories), or: "/opt/kafka/bin")
        if case let all = Set(directories).sorted(), all.count > 1 {
            self.note("one kafka_bin for all brokers: they use \(all.joined(separator: ", ")). Add a link on each")
        }
        if isKRaft {
            self.serverConfig = Self.mostCommon(processes.compactMap(\.serverConfig))
            self.addPath("server_config", self.serverConfig, or: "/opt/kafka/config/server.properties")
        }
    }

    private mutating func addPath(_ name: String, _ found: String?, or guess: String) {
        self.paths.append("\(name): \(found.map(FlowYAML.scalar) ?? guess + Self.guess)")
        self.guessed.formUnion(found == nil ? [name] : [])
    }

    private mutating func add(
        _ nodes: [Node],
        _ list: ImportedNode.List,
        _ role: RoleTraits,
        unit: String,
        hasDefaults: Bool = true
    ) {
        guard !nodes.isEmpty, let service = role.service else {
            return
        }
        let found = nodes.compactMap { self.entries[$0.name] }
        let usual = Self.mostCommon(found) ?? self.guessedEntry(unit)
        self.guessed.formUnion(found.count < nodes.count ? ["services"] : [])
        self.services += hasDefaults ? ["\(service): \(usual)\(found.count < nodes.count ? Self.guess : "")"] : []
        // A node cannot turn off its role's user, so a role has one only if all nodes agree.
        let users = Set(nodes.filter { self.processes[$0.name] != nil }.map { self.user(of: $0) })
        let shared = hasDefaults && users.count == 1 ? users.first ?? nil : nil
        self.guessed.formUnion(users.isEmpty && self.login != "root" ? ["become"] : [])
        self.roles += shared.map { ["\(role.name): \($0)"] } ?? []
        for node in nodes {
            let entry = self.entries[node.name] ?? usual
            let config = list == .brokers && self.serverConfig != nil ? self.processes[node.name]?.serverConfig : nil
            let label = config == self.serverConfig ? nil : config.map(FlowYAML.scalar)
            let fields: FlowYAML.Fields = [
                ("services", hasDefaults && entry == usual ? nil : "{ \(service): \(entry) }"),
                ("ssh", shared == nil ? self.user(of: node) : nil),
                ("labels", FlowYAML.mapping([("server_config", label)])),
            ]
            if let own = FlowYAML.mapping(fields) {
                let mark = !hasDefaults && self.entries[node.name] == nil ? Self.guess : ""
                self.overrides[list, default: []].append("\(node.name): \(own)\(mark)")
            }
        }
    }

    private func user(of node: Node) -> String? {
        self.processes[node.name]?.become(for: self.login, on: node).flatMap { become in
            let fields = [("user", FlowYAML.scalar(become.user)), ("receipts", become.receipts.map(FlowYAML.scalar))]
            return FlowYAML.mapping([("become", FlowYAML.mapping(fields))])
        }
    }

    private func guessedEntry(_ unit: String) -> String {
        ServerProcess.entry("systemctl", unit, usesSudo: self.login != "root")
    }

    private mutating func note(_ text: String) {
        let scalars = text.unicodeScalars.prefix(Self.gapLimit)
        self.gaps.append(String(scalars.map { (" "..."~").contains($0) ? Character($0) : "?" }))
    }

    /// Returns the first of the most common values.
    private static func mostCommon(_ values: [String]) -> String? {
        let counts = Dictionary(values.map { ($0, 1) }, uniquingKeysWith: +)
        let most = counts.values.max()
        return values.first { counts[$0] == most }
    }
}
