// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ExternalSources
import Glibc
import NodeDiscovery
import ProjectFiles
import RunVocabulary
import RunbookSource
import RunbookYAML
import SelfhealConfiguration
import SelfhealEngine

/// The `--config` option, for every command that needs the cluster.
struct ConfigurationOption: ParsableArguments {
    static let defaultPath = "selfheal.yaml"
    static let packagedPath = "/etc/selfheal/selfheal.yaml"
    static let discovery = NodeDiscovery()

    @Option(
        name: .customLong("config"),
        help:
            "The configuration file. Overrides SELFHEAL_CONFIG and CONFIG_PATH. (default: \(ConfigurationOption.defaultPath), or for an installed program \(ConfigurationOption.packagedPath))"
    )
    var path: String?

    @Option(name: .customLong("environment"), help: ConfigurationOverrides.environmentHelp)
    var overlay: String?

    @Option(name: .customLong("set"), help: ConfigurationOverrides.setHelp)
    var settings: [String] = []

    var layers: ConfigurationOverrides {
        ConfigurationOverrides(overlay: self.overlay, settings: self.settings)
    }

    /// Whether the user named a file, as opposed to using the default path.
    var isNamed: Bool {
        self.namedPath != nil
    }

    private var namedPath: String? {
        // Other programs use CONFIG_PATH too, so it must not hide the file that earlier versions found.
        let fallback = TextFile.exists(Self.defaultPath) ? nil : Environment["CONFIG_PATH"]
        return self.path ?? Environment["SELFHEAL_CONFIG"] ?? fallback
    }

    /// Whether the current directory has no configuration, and this is an installed program whose service has one.
    ///
    /// A program in a build directory never acts on the machine's daemon by accident.
    private static let usesPackagedFile: Bool = {
        guard !NewFile.exists(ConfigurationOption.defaultPath), TextFile.exists(ConfigurationOption.packagedPath),
            let program = realpath("/proc/self/exe", nil)
        else {
            return false
        }
        defer { free(program) }
        return TextFile.exists("\(TextFile.directory(of: String(cString: program)))/../share/selfheal/selfheal.yaml")
    }()

    var resolvedPath: String {
        guard let path = self.namedPath else {
            return Self.usesPackagedFile ? Self.packagedPath : Self.defaultPath
        }
        // A shell leaves the tilde in `--config=~/FILE` and in quotes.
        if path.hasPrefix("~/"), let home = Environment["HOME"] {
            return (home + path.dropFirst()).absolutePath
        }
        // Paths beside the file are joined as text, which is wrong for `..` after a link.
        return path.split(separator: "/").drop { $0 == ".." || $0 == "." }.contains("..") ? path.absolutePath : path
    }

    /// Loads the configuration, or prints its diagnostics to standard error and exits with status 1 or 2.
    func load() throws -> SelfhealConfiguration {
        try self.report(self.loadFiles()).configuration.withExternalSecrets()
    }

    /// Loads the configuration for a command that sends no notifications, ignoring channels whose variables are
    /// missing.
    func loadForReading() throws -> SelfhealConfiguration {
        try self.loadWithIncompleteChannels().configuration.withExternalSecrets()
    }

    /// Loads the configuration for voting and settling, which need the users and the store but none of the daemon's
    /// secrets.
    func loadForOperator() throws -> SelfhealConfiguration {
        let loaded = try self.loadFiles(leavingOutIncompleteChannels: true, needsCurrentNodes: false)
        return try loaded.besideEngine ?? self.report(loaded).configuration
    }

    /// Returns enough of the configuration to reach the engine's socket, without reporting errors.
    func loadForSocket() -> SelfhealConfiguration? {
        let loaded = try? self.loadFiles(leavingOutIncompleteChannels: true, needsCurrentNodes: false)
        return loaded?.configuration ?? loaded?.partial
    }

    /// Loads the configuration for a command that needs only the store.
    ///
    /// Errors in other sections are reported but are not fatal.
    ///
    /// An emergency freeze must work even if the file has a misspelled key.
    func loadForStore() throws -> SelfhealConfiguration {
        let loaded = try self.loadFiles(leavingOutIncompleteChannels: true, needsCurrentNodes: false)
        guard loaded.configuration == nil else {
            return try self.report(loaded).configuration
        }
        if let partial = loaded.besideEngine, partial.storePostgres?.reveal() != "" {
            return partial
        }
        Terminal.printDiagnostics(loaded.diagnostics, in: loaded.files)
        guard let partial = loaded.partial ?? self.namedStore else {
            Terminal.printMessage(
                "no action taken, because the store's location is unknown; give it with '--set store.folder=FOLDER'"
            )
            throw ExitCode.negativeResult
        }
        Terminal.printMessage(
            "the configuration has errors, but this command needs only the store: \(partial.storeDirectory)"
        )
        return partial
    }

    /// A configuration that contains only the store named by an option.
    private var namedStore: SelfhealConfiguration? {
        var sources = ConfigurationSources.here
        sources.settings = self.layers.settings.filter { $0.hasPrefix("store.folder=") }
        let text = SourceFile(path: self.resolvedPath, text: "cluster: { nodes: [{ host: localhost }] }")
        let loaded = SelfhealConfiguration.load(
            .parse(text, features: .configuration),
            from: sources,
            baseDirectory: "."
        )
        return sources.settings.isEmpty ? nil : loaded.configuration
    }

    func loadWithIncompleteChannels() throws -> (
        configuration: SelfhealConfiguration, incomplete: [IncompleteChannel]
    ) {
        try self.report(self.loadFiles(leavingOutIncompleteChannels: true))
    }

    /// Loads the configuration files with their diagnostics.
    ///
    /// Exits with status 2 if there is no file.
    func loadFiles(
        leavingOutIncompleteChannels: Bool = false,
        environment: String? = nil,
        needsCurrentNodes: Bool = true
    ) throws -> LoadedConfiguration {
        var loader = self.loader
        loader.sources.overlay = environment ?? loader.sources.overlay
        guard
            let loaded = loader.load(
                leavingOutIncompleteChannels: leavingOutIncompleteChannels,
                needsCurrentNodes: needsCurrentNodes
            )
        else {
            throw ExitCode.askedWrongly
        }
        return loaded
    }

    var loader: ConfigurationLoader {
        ConfigurationLoader(path: self.resolvedPath, sources: self.layers.sources, discovery: Self.discovery) {
            Terminal.printMessage($0)
        }
    }

    /// Prints the diagnostics to standard error, and exits with status 1 if the configuration is unusable.
    func report(
        _ loaded: LoadedConfiguration
    ) throws -> (configuration: SelfhealConfiguration, incomplete: [IncompleteChannel]) {
        if !loaded.diagnostics.isEmpty {
            Terminal.printDiagnostics(loaded.diagnostics, in: loaded.files)
        }
        guard let configuration = loaded.configuration else {
            throw ExitCode.negativeResult
        }
        return (configuration, loaded.incomplete)
    }
}

extension LoadedConfiguration {
    /// The configuration if it lacks only values or has only refused parts, and a running engine decides with its own.
    fileprivate var besideEngine: SelfhealConfiguration? {
        guard let partial = self.partial,
            self.diagnostics.allSatisfy({
                $0.severity != .error || self.isAboutMissingValue($0) || self.part(refusedBy: $0) != nil
            }),
            StoreState(configuration: partial).engine != nil
        else {
            return nil
        }
        return partial
    }
}

extension SelfhealConfiguration {
    /// Reads the secrets that probes and requests take from Vault and Consul, and keeps them fresh.
    func withExternalSecrets() -> Self {
        ExternalSources.adopt(self)
        ExternalLoad(waits: true).prefetch(for: self)
        return self
    }
}

extension ConfigurationSources {
    /// The process environment and the local file system.
    static var here: Self {
        var sources = Self(environment: Environment.all) { path in
            TextFile.readStored(path).mapError { Unreadable(reason: $0.reason, isMissing: $0.isMissing) }
        }
        sources.list = { (path) throws(Unreadable) in
            do throws(TextFile.Problem) {
                return try ProjectDirectory.runbooks(in: path)
            } catch {
                throw Unreadable(reason: error.reason)
            }
        }
        return sources
    }
}

enum Environment {
    static subscript(name: String) -> String? {
        getenv(name).map { String(cString: $0) }
    }

    static var all: [String: String] {
        var variables: [String: String] = [:]
        var next = environ
        while let entry = next.pointee {
            let text = String(cString: entry)
            if let equals = text.firstIndex(of: "=") {
                variables[String(text[..<equals])] = String(text[text.index(after: equals)...])
            }
            next += 1
        }
        return variables
    }
}
