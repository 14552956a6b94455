// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunbookSource
import RunbookYAML

/// The servers behind `${vault:…}` and `${consul:…}`.
package struct ExternalServers: Hashable, Sendable {
    /// The sections that describe them, which must be readable without them.
    static let sections: Set<String> = ["vault", "consul"]

    package var vault: VaultSettings?
    package var consul: ConsulSettings?
}

extension SelfhealConfiguration {
    package var externalServers: ExternalServers {
        ExternalServers(vault: self.vault, consul: self.consul)
    }
}

/// Reads external values while a configuration is being loaded.
struct ExternalAccess {
    private var servers = ExternalServers()
    /// The sections that are present, even if they have errors.
    private(set) var sections: Set<String> = []
    /// The keys under `consul.layers`.
    private(set) var layers: [Spanned<String>] = []
    private var reader: ConfigurationSources.ExternalReader?

    init() {}

    /// Reads `vault` and `consul` ahead of the other sections; their errors are reported later, with the rest.
    init(_ root: YAMLNode, _ sources: ConfigurationSources, directories: LocalDirectories) {
        self.reader = sources.readExternal
        self.sections = ExternalServers.sections.filter { root[$0] != nil }
        for name in self.sections {
            var expansion = EnvironmentExpansion(sources, directories: directories, external: self)
            guard let section = expansion.expand(root.keeping([name]))[name] else {
                continue
            }
            let sink = DiagnosticSink()
            let reader = ConfigurationReader(sink: sink, expanded: [], directories: directories, channelsLeftOut: [])
            var isValid: Bool { !(expansion.diagnostics + sink.diagnostics).hasErrors }
            if name == "vault" {
                let vault = reader.vault(section)
                self.servers.vault = isValid ? vault : nil
            } else {
                let (consul, layers) = reader.consul(section)
                self.servers.consul = isValid ? consul : nil
                self.layers = layers
            }
        }
    }

    func read(_ key: ExternalKey) -> Result<String, ConfigurationSources.Unreadable> {
        let isUsable = if case .vault = key { self.servers.vault != nil } else { self.servers.consul != nil }
        guard isUsable else {
            return .failure(.init(reason: "the section '\(key.section)' has an error or an unset variable"))
        }
        return self.reader?(key, self.servers) ?? .failure(.init(reason: "Vault and Consul are not contacted here"))
    }
}

extension YAMLNode {
    /// Returns the mapping with only these keys.
    func keeping(_ keys: Set<String>) -> YAMLNode {
        var node = self
        node.kind = .mapping((self.mapping ?? []).filter { keys.contains($0.key.text) })
        return node
    }
}
