// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunbookSource
import RunbookYAML

/// The inputs of a configuration besides its main file.
package struct ConfigurationSources: Sendable {
    /// The reason that a file cannot be read.
    package struct Unreadable: Error, Hashable, Sendable {
        package var reason: String
        /// Whether the file does not exist, which is not an error for an overlay.
        package var isMissing: Bool

        package init(reason: String, isMissing: Bool = false) {
            self.reason = reason
            self.isMissing = isMissing
        }
    }

    package typealias Reader = @Sendable (_ path: String) -> Result<[UInt8], Unreadable>
    package typealias ExternalReader = @Sendable (ExternalKey, ExternalServers) -> Result<String, Unreadable>

    /// The variables that `${NAME}` stands for.
    package var environment: [String: String]
    /// The environment from `--environment`.
    ///
    /// If it is `nil`, the file may name one.
    package var overlay: String?
    /// The `key.path=value` arguments in command-line order, which override all files.
    package var settings: [String]
    /// Reads a file that another one names.
    package var read: Reader
    /// The nodes that each source of discovery has reported, by ``DiscoverySource/name``.
    package var discovered: [String: [DiscoveredNode]] = [:]
    /// Whether a source without nodes is an error, because runbooks would conclude that the cluster has no such nodes.
    package var requiresDiscovered = false
    /// Whether each source counts as three nodes, because it is not asked.
    package var assumesDiscovered = false
    /// Whether a variable, file or secret that is not available gets a placeholder, so that a project can be checked anywhere.
    package var assumesSecrets = false
    /// Returns the runbooks in and below a directory, or `nil` if the path is none.
    package var list: @Sendable (_ path: String) throws(Unreadable) -> [FoundRunbook]? = { _ in nil }
    /// Reads a value from Vault or Consul; without it, every such value is missing.
    package var readExternal: ExternalReader?

    package init(
        environment: [String: String],
        overlay: String? = nil,
        settings: [String] = [],
        read: @escaping Reader = { _ in .failure(Unreadable(reason: "other files cannot be read here")) }
    ) {
        self.environment = environment
        self.overlay = overlay
        self.settings = settings
        self.read = read
    }
}

/// The result of loading a configuration, with its files and diagnostics.
package struct LoadedConfiguration: Sendable {
    /// The configuration, if there are no errors.
    package var configuration: SelfhealConfiguration?
    /// The readable part of a configuration with errors, if at least its store is certain.
    package var partial: SelfhealConfiguration?
    /// The access that the configuration grants, unless an error may hide a person.
    package var access: AccessRules?
    /// The runbooks and zones that maintenance windows name, with their positions.
    package var windowNames = WindowNames()
    /// The sources of nodes that the configuration names, even if it has errors, which missing nodes can cause.
    package var discovery: Discovery?
    /// The number of nodes that were assumed in place of discovered ones.
    package var assumedNodes = 0
    /// The number of values that are not available here, and were replaced for a check.
    package var assumedSecrets = 0
    /// The channels that were omitted, if that was requested.
    package var incomplete: [IncompleteChannel] = []
    /// The diagnostics of all files, sorted by file and position.
    package var diagnostics: [Diagnostic]
    /// Every file that a diagnostic can refer to, including `--set`, with the main file first.
    package var files: [SourceFile]
    /// All paths that were looked up, including missing ones.
    ///
    /// These are the files to watch for changes.
    package var sought: [String]
    /// The environment whose overlays were applied.
    package var environment: String?
    /// The environments that have overrides.
    package var environments: [String] = []
    /// The merged tree, with all resolvable references expanded.
    var tree: YAMLNode?
    /// The scalars that came at least partly from the environment or from a secret file.
    var expanded: Set<SourceSpan> = []
    /// The scalars in which a secret was replaced by a reference.
    var secretSpans: Set<SourceSpan> = []
    /// The scalars whose references could not be expanded.
    var broken: Set<SourceSpan> = []
    /// The scalars that refer to a value or a layer which Vault or Consul did not provide.
    var unreadExternal: Set<SourceSpan> = []
    /// Whether a layer from Consul is missing, which may explain any other error.
    var lacksLayer = false
    /// The entries that would fix errors among the diagnostics.
    package var additions: [Addition] = []
    var origin: Origin?

    /// Whether a diagnostic may disappear once Vault and Consul have been read.
    package func isAboutExternalValue(_ diagnostic: Diagnostic) -> Bool {
        self.unreadExternal.contains { $0.contains(diagnostic.span) }
    }

    /// Whether a variable, a secret file, Vault or Consul did not provide a value or a layer.
    package var lacksValues: Bool {
        self.diagnostics.contains { $0.severity == .error && self.isAboutMissingValue($0) }
    }

    /// Whether a diagnostic concerns a reference that has no value in this environment.
    package func isAboutMissingValue(_ diagnostic: Diagnostic) -> Bool {
        self.lacksLayer || self.broken.contains { $0.contains(diagnostic.span) }
    }
}
