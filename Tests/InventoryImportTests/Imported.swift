// Selfheal
// SPDX-License-Identifier: Apache-2.0

import InventoryImport
import RunPlan
import RunbookSource
import RunbookYAML
import SelfhealConfiguration
import Testing

/// The result of an import, with the nodes as the configuration reader sees them.
struct Imported {
    let text: String
    let omissions: [Omission]
    let nodes: [Node]

    init(_ source: String, groupVariables: [String: String] = [:], files: [String: String] = [:]) throws {
        try self.init(bytes: Array(source.utf8), groupVariables: groupVariables, files: files)
    }

    init(bytes: [UInt8], groupVariables: [String: String] = [:], files: [String: String] = [:]) throws {
        let source = SourceText(path: "hosts", bytes: bytes)
        let inventory: ImportedInventory
        if InventoryFormat(of: source) == .sshConfig {
            inventory = try SSHConfigFile.convert(source)
        } else {
            var ansible = try AnsibleInventory(source)
            for (name, text) in groupVariables {
                ansible.add(variables: SourceText(path: name, bytes: Array(text.utf8)), entry: name, in: .groups)
            }
            let read = { (path: String) in files[path].map { SourceText(path: path, bytes: Array($0.utf8)) } }
            if let settings = read("ansible.cfg") {
                ansible.add(settings: settings)
            }
            inventory = try ansible.converted(reading: read)
        }
        let fallback = ConfigurationWriter.Fallback(user: "me", identityFile: "/keys/default")
        self.text = try ConfigurationWriter.text(of: inventory, from: "hosts", fallback: fallback)
        self.omissions = inventory.omissions
        let document = YAMLDocument.parse(SourceFile(path: "nodes.yaml", text: self.text), features: .configuration)
        let loaded = SelfhealConfiguration.load(document, environment: [:], baseDirectory: ".")
        #expect(loaded.diagnostics == [], "\(self.text)")
        self.nodes = try #require(loaded.configuration).inventory.nodes
    }

    var names: [String] { self.nodes.map { "\($0.name)" } }
    var omittedLines: Set<Int> { Set(self.omissions.compactMap(\.place.line)) }

    func node(_ name: String) throws -> Node {
        try #require(self.nodes.first { "\($0.name)" == name })
    }
}
