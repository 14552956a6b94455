// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource
import RunbookYAML
import SelfhealConfiguration

/// Writes imported nodes as a configuration file.
package struct ConfigurationWriter {
    /// The login for hosts whose source gives none.
    package struct Fallback: Sendable {
        let user: String
        let identityFile: String

        package init(user: String, identityFile: String) {
            self.user = user
            self.identityFile = identityFile
        }
    }

    private typealias Fields = FlowYAML.Fields

    private let inventory: ImportedInventory
    private let fallback: Fallback?
    private var lines: [String] = []
    private var jumpNames: [JumpHost: String] = [:]
    private var jumpHosts: [JumpHost] = []
    /// The login of the top-level `ssh:`.
    private var shared = SSHLogin()

    /// Returns the text of a configuration that loads without errors.
    ///
    /// Without a fallback login, it has no SSH settings. A named `cluster` is an entry of `clusters` with its own.
    package static func text(
        of inventory: ImportedInventory,
        from source: String,
        fallback: Fallback?,
        cluster: String? = nil
    ) throws(ImportFailure) -> String {
        guard !inventory.nodes.isEmpty else {
            throw ImportFailure("no host can be imported", at: SourceLine(path: source))
        }
        var writer = Self(inventory, fallback)
        writer.writeCluster()
        let count = writer.lines.count
        writer.writeSSH()
        if let cluster {
            let nodes = writer.lines[1..<count].map { "  " + $0 }
            let ssh = writer.lines[count...].filter { !$0.isEmpty }.map { "    " + $0 }
            writer.lines = ["clusters:", "  \(FlowYAML.scalar(cluster)):"] + nodes + ssh
        }
        let text = writer.lines.joined(separator: "\n") + "\n"
        let document = YAMLDocument.parse(SourceFile(path: source, text: text), features: .configuration)
        let loaded = SelfhealConfiguration.load(document, environment: [:], baseDirectory: ".")
        if let error = loaded.diagnostics.first(where: { $0.severity == .error }) {
            throw ImportFailure(
                "the result is not a valid configuration: \(error.message)",
                at: SourceLine(path: source)
            )
        }
        return text
    }

    private init(_ inventory: ImportedInventory, _ fallback: Fallback?) {
        self.inventory = inventory
        self.fallback = fallback
        var names = Set(inventory.nodes.map(\.name))
        for jump in inventory.nodes.flatMap(\.jumps) where self.jumpNames[jump] == nil {
            self.jumpNames[jump] = "jump-\(jump.address)".asName.unique(among: &names)
            self.jumpHosts.append(jump)
        }
        let users = Set(inventory.nodes.map(\.login.user))
        let files = Set(inventory.nodes.map(\.login.identityFile))
        self.shared.user = (users.count == 1 ? inventory.nodes[0].login.user : nil) ?? fallback?.user
        self.shared.identityFile =
            (files.count == 1 ? inventory.nodes[0].login.identityFile : nil) ?? fallback?.identityFile
    }

    private mutating func writeCluster() {
        self.lines.append("cluster:")
        self.write([("id", self.inventory.clusterID.map(FlowYAML.scalar))], indent: 2)
        for list in ImportedNode.List.allCases {
            let nodes = self.inventory.nodes.filter { $0.list == list }
            self.lines += nodes.isEmpty ? [] : ["  \(list.rawValue):"]
            for node in nodes {
                self.lines.append("    - name: \(FlowYAML.scalar(node.name))")
                self.write(self.fields(of: node), indent: 6)
            }
        }
    }

    private func fields(of node: ImportedNode) -> Fields {
        let labels: Fields = node.labels.sorted { $0.key < $1.key }.map {
            (FlowYAML.scalar($0.key), FlowYAML.scalar($0.value))
        }
        let route: Fields = [
            ("become", node.become.map(FlowYAML.scalar)),
            ("jump", FlowYAML.list(node.jumps.compactMap { self.jumpNames[$0] })),
        ]
        return [
            ("host", FlowYAML.scalar(node.host)),
            ("port", node.port.map { String($0) }),
            ("id", node.id.map { String($0) }),
            ("datacenter", node.datacenter.map(FlowYAML.scalar)),
            ("rack", node.rack.map(FlowYAML.scalar)),
            ("roles", FlowYAML.list(node.roles)),
            ("labels", FlowYAML.mapping(labels)),
            ("ssh", FlowYAML.mapping(self.fields(of: node.login) + route)),
        ]
    }

    /// Returns the settings that differ from the top-level `ssh:`.
    private func fields(of login: SSHLogin) -> Fields {
        let user = login.user ?? self.fallback?.user
        let file = login.identityFile ?? self.fallback?.identityFile
        return [
            ("user", user == self.shared.user ? nil : user.map(FlowYAML.scalar)),
            ("port", login.port.map { String($0) }),
            ("identity_file", file == self.shared.identityFile ? nil : file.map(FlowYAML.scalar)),
        ]
    }

    private mutating func writeSSH() {
        guard let user = self.shared.user, let file = self.shared.identityFile else {
            return
        }
        self.lines += ["", "ssh:"]
        self.write([("user", FlowYAML.scalar(user)), ("identity_file", FlowYAML.scalar(file))], indent: 2)
        self.lines.append("  known_hosts: known_hosts  # filled by 'selfheal inventory scan-keys'")
        self.lines += self.jumpHosts.isEmpty ? [] : ["  jump_hosts:"]
        for jump in self.jumpHosts {
            let address: Fields = [("address", FlowYAML.scalar(jump.address))]
            let name = FlowYAML.scalar(self.jumpNames[jump] ?? "")
            self.write([(name, FlowYAML.mapping(address + self.fields(of: jump.login)))], indent: 4)
        }
    }

    private mutating func write(_ fields: Fields, indent: Int) {
        self.lines += FlowYAML.entries(fields).map { String(repeating: " ", count: indent) + $0 }
    }
}
