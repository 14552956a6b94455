// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Glibc
import ProjectFiles
import RunVocabulary
import RunbookSource
import RunbookYAML
import SelfhealConfiguration
import SelfhealEngine

/// What lies upon a configuration's files.
struct ConfigurationLayersOption: ParsableArguments {
    @Option(
        name: .customLong("environment"),
        help:
            "The environment whose overrides apply, such as production. Defaults to SELFHEAL_ENVIRONMENT."
    )
    var overlay: String?

    @Option(
        name: .customLong("set"),
        help: "Override a configuration value, as in monitoring.interval=5s. Repeatable."
    )
    var settings: [String] = []

    /// The first key that is set and is for whoever carries a run out; the others say where the store is, or what the run is given.
    var settingOfTheEngine: Substring? {
        self.settings.first { !$0.hasPrefix("store.") && !$0.hasPrefix("defaults.") }?.prefix { $0 != "=" }
    }

    /// This process's environment and the files of this machine, with what lies upon them.
    var sources: ConfigurationSources {
        var sources = ConfigurationSources.here
        sources.overlay = self.overlay ?? Environment["SELFHEAL_ENVIRONMENT"].flatMap { $0.isEmpty ? nil : $0 }
        sources.settings = self.settings
        return sources
    }
}

/// `--config`, for every command that needs the cluster.
struct ConfigurationOption: ParsableArguments {
    static let defaultPath = "selfheal.yaml"

    @Option(
        name: .customLong("config"),
        help: "The configuration file. Overrides SELFHEAL_CONFIG. (default: \(ConfigurationOption.defaultPath))"
    )
    var path: String?

    @OptionGroup var layers: ConfigurationLayersOption

    /// Whether somebody named a file, rather than that one is looked for here.
    var isNamed: Bool {
        self.path != nil || Environment["SELFHEAL_CONFIG"] != nil
    }

    var resolvedPath: String {
        self.path ?? Environment["SELFHEAL_CONFIG"] ?? Self.defaultPath
    }

    /// The configuration, or its diagnostics on standard error and exit status 1 or 2.
    func load() throws -> SelfhealConfiguration {
        try self.report(self.loadFiles()).configuration
    }

    /// The configuration for who reads and tells nobody anything, so that a channel whose variables are missing is no hindrance.
    func loadForReading() throws -> SelfhealConfiguration {
        try self.loadWithIncompleteChannels().configuration
    }

    /// The configuration for voting and settling, which need the people and the store but none of the daemon's secrets.
    func loadForOperator() throws -> SelfhealConfiguration {
        let loaded = try self.loadFiles(leavingOutIncompleteChannels: true)
        if let partial = loaded.partial, loaded.configuration == nil,
            loaded.diagnostics.allSatisfy({ $0.severity != .error || loaded.isAboutMissingValue($0) }),
            StoreState(configuration: partial).engine != nil
        {
            // The running engine decides by its own configuration.
            return partial
        }
        return try self.report(loaded).configuration
    }

    /// The configuration for who needs the store alone: what is wrong elsewhere is said, and is no hindrance.
    ///
    /// An emergency brake must work with a misspelt key in the file.
    func loadForStore() throws -> SelfhealConfiguration {
        let loaded = try self.loadFiles(leavingOutIncompleteChannels: true)
        guard loaded.configuration == nil else {
            return try self.report(loaded).configuration
        }
        Terminal.say(DiagnosticRenderer(files: loaded.files).render(loaded.diagnostics))
        guard let partial = loaded.partial ?? self.namedStore else {
            Terminal.say(
                "no action taken, because the store's location is unknown; give it with '--set store.folder=FOLDER'"
            )
            throw ExitCode.answerIsNo
        }
        Terminal.say("the configuration has errors, but this command needs only the store: \(partial.storeFolder)")
        return partial
    }

    /// A configuration of nothing but the store that an option names.
    private var namedStore: SelfhealConfiguration? {
        var sources = ConfigurationSources.here
        sources.settings = self.layers.settings.filter { $0.hasPrefix("store.folder=") }
        let text = SourceFile(path: self.resolvedPath, text: "cluster: { nodes: [{ host: localhost }] }")
        let loaded = SelfhealConfiguration.load(.parse(text, features: .configuration), from: sources, baseFolder: ".")
        return sources.settings.isEmpty ? nil : loaded.configuration
    }

    func loadWithIncompleteChannels() throws -> (
        configuration: SelfhealConfiguration, incomplete: [IncompleteChannel]
    ) {
        try self.report(self.loadFiles(leavingOutIncompleteChannels: true))
    }

    /// The configuration's files with all that is wrong with them; exit status 2 when there is none.
    func loadFiles(
        leavingOutIncompleteChannels: Bool = false,
        environment: String? = nil
    ) throws -> LoadedConfiguration {
        var sources = self.layers.sources
        sources.overlay = environment ?? sources.overlay
        switch TextFile.read(self.resolvedPath) {
        case .success(let bytes):
            return SelfhealConfiguration.load(
                YAMLDocument.parse(path: self.resolvedPath, bytes: bytes, features: .configuration),
                from: sources,
                baseFolder: TextFile.folder(of: self.resolvedPath),
                leavingOutIncompleteChannels: leavingOutIncompleteChannels
            )
        case .failure(let problem):
            Terminal.say("the configuration '\(self.resolvedPath)' cannot be read: \(problem.reason)")
            Terminal.say("help: pass one with --config; examples/selfheal.yaml is a starting point")
            throw ExitCode.askedWrongly
        }
    }

    /// Says on standard error what is wrong, and ends with status 1 when it cannot be used.
    func report(
        _ loaded: LoadedConfiguration
    ) throws -> (configuration: SelfhealConfiguration, incomplete: [IncompleteChannel]) {
        if !loaded.diagnostics.isEmpty {
            Terminal.say(DiagnosticRenderer(files: loaded.files).render(loaded.diagnostics))
        }
        guard let configuration = loaded.configuration else {
            throw ExitCode.answerIsNo
        }
        return (configuration, loaded.incomplete)
    }
}

extension ConfigurationSources {
    /// This process's environment, and the files of this machine.
    static var here: Self {
        Self(environment: Environment.all) { path in
            TextFile.readStored(path).mapError { Unreadable(reason: $0.reason, isMissing: $0.isMissing) }
        }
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
