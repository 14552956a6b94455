// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ExternalSources
package import NodeDiscovery
import RunbookYAML
import SecretSources
package import SelfhealConfiguration

/// Loads a configuration from its files, with the nodes that it discovers.
package struct ConfigurationLoader: Sendable {
    package let path: String
    package var sources: ConfigurationSources
    package let discovery: NodeDiscovery
    /// Shows a message to the user.
    package let report: @Sendable (String) -> Void

    package init(
        path: String,
        sources: ConfigurationSources,
        discovery: NodeDiscovery,
        report: @escaping @Sendable (String) -> Void
    ) {
        self.path = path
        self.sources = sources
        self.discovery = discovery
        self.report = report
    }

    /// Returns the configuration with its diagnostics, or reports that the main file cannot be read and returns `nil`.
    package func load(
        leavingOutIncompleteChannels: Bool = false,
        needsCurrentNodes: Bool = true,
        readingMainFile read: (String) -> Result<[UInt8], TextFile.Problem> = TextFile.read
    ) -> LoadedConfiguration? {
        var sources = self.sources
        switch read(self.path) {
        case .success(let bytes):
            let document = YAMLDocument.parse(path: self.path, bytes: bytes, features: .configuration)
            func load() -> LoadedConfiguration {
                SelfhealConfiguration.load(
                    document,
                    from: sources,
                    baseDirectory: TextFile.directory(of: self.path),
                    leavingOutIncompleteChannels: leavingOutIncompleteChannels
                )
            }
            let loaded = load()
            guard let discovery = loaded.discovery else {
                return loaded
            }
            // A source's token may be in Vault. A running daemon keeps the servers of the configuration in effect.
            if SecretReading.external == nil, let configuration = loaded.configuration ?? loaded.partial {
                ExternalSources.adopt(configuration)
            }
            sources.discovered = self.discovery.nodes(of: discovery, prefersRemembered: !needsCurrentNodes)
            sources.requiresDiscovered = needsCurrentNodes
            for problem in self.discovery.problems(of: discovery) {
                self.report("warning: \(problem)")
            }
            return load()
        case .failure(let problem):
            self.report("the configuration '\(self.path)' cannot be read: \(problem.reason)")
            self.report("help: pass one with --config, or create one with 'selfheal init'")
            return nil
        }
    }
}
