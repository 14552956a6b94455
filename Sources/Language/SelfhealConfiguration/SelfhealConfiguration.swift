// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import KeyTables
package import Monitoring
package import RunPlan
package import RunVocabulary
package import RunbookSource
package import RunbookYAML

/// What `selfheal.yaml` says: the cluster, the people, the ways to reach them, and where runs are kept.
package struct SelfhealConfiguration: Hashable, Settings {
    package var inventory = Inventory(clusterName: "", clusterID: "", nodes: [], services: [])
    /// In the order of the file; no two share a name or a unix user.
    package var people: [Person] = []
    /// In the order of the file; names are distinct.
    package var channels: [Channel] = []
    /// Where the journal lies; `.selfheal` beside the configuration's file unless it says otherwise.
    package var storeFolder = ".selfheal"
    /// The unix group whose members may speak to the engine; without one only its own user and root can.
    package var storeGroup: String?
    /// Whether anybody may vote in somebody else's name, which is for practice alone.
    package var allowsSpeakingForOthers = false
    /// Whether the person who started a run counts among those who approve it.
    package var requesterMayApprove = false
    /// How `selfheal serve` watches, and what it keeps to.
    package var watch = MonitorSettings()
    /// The runbooks that it starts; paths of files, in the order of the file.
    package var watchedRunbooks: [Spanned<String>] = []
    /// What runbooks leave to the site, in the order of the file; names are distinct.
    package var settings: [GivenSetting] = []
    /// What parameters of runbooks are here unless a run is given another value.
    package var defaults: [GivenDefault] = []
    package var logging = LogSettings()
    /// What it answers over HTTP; nothing, and it does not listen.
    package var http: HTTPSettings?
    /// The variables of the environment that it refers to, whose values are for the engine alone.
    package var variables: Set<String> = []
    /// The values behind the references in the inventory, the settings and the defaults.
    package var secrets = ConfiguredSecrets()

    package init() {}

    /// Reads a document that was parsed with ``YAMLFeatures/configuration``, and all that belongs to it.
    ///
    /// `${NAME}` and `${file:PATH}` in a value are replaced. Relative paths of this machine are taken from `baseFolder`, the folder of the
    /// configuration's file, and those that stand in another file from that one's folder.
    ///
    /// Who tells nobody anything wants `leavingOutIncompleteChannels`: channels whose secrets are not to be had are then left out. They are with
    /// the engine's user, and whoever reads the journal or asks how things are may well do without them.
    ///
    /// - Returns: everything wrong with the files, what YAML had to say included; and the configuration when nothing of it is an error.
    package static func load(
        _ document: YAMLDocument,
        from sources: ConfigurationSources,
        baseFolder: String,
        leavingOutIncompleteChannels: Bool = false
    ) -> LoadedConfiguration {
        let folders = LocalDirectories(base: baseFolder, home: sources.environment["HOME"])
        var layers = ConfigurationLayers(sources, folders: folders)
        let assembled = layers.assemble(document)
        var loaded = LoadedConfiguration(
            diagnostics: layers.diagnostics.inSourceOrder(),
            files: layers.files,
            sought: layers.sought,
            environment: layers.environment
        )
        loaded.environments = layers.environments
        guard let assembled else {
            return loaded
        }
        var expansion = EnvironmentExpansion(sources, folders: layers.folders)
        var tree = expansion.expand(assembled)
        loaded.tree = tree
        loaded.expanded = expansion.expanded
        loaded.broken = expansion.broken
        if leavingOutIncompleteChannels {
            loaded.incomplete = tree.removeIncompleteChannels(&expansion)
        }
        loaded.sought += expansion.secretFiles
        let sink = DiagnosticSink()
        let reader = ConfigurationReader(
            sink: sink,
            expanded: expansion.expanded,
            folders: layers.folders,
            channelsLeftOut: loaded.incomplete.map(\.name)
        )
        var extraction = SecretExtraction(expansion)
        var configuration = reader.configuration(extraction.extract(from: tree))
        configuration?.secrets = extraction.secrets
        loaded.secretSpans = extraction.spans
        configuration?.variables = expansion.variables
        // What a variable should have said is reported once, as missing, and not once more as text of the wrong kind.
        var consequences = sink.diagnostics.filter { !expansion.broken.contains($0.span) }.map(expansion.covering)
        if layers.diagnostics.hasErrors {
            // What is missing may be in the file that could not be read.
            consequences.removeAll { $0.code == Diagnostic.Code(103) && $0.span == tree.span }
        }
        loaded.diagnostics = Self.unique(layers.diagnostics + expansion.diagnostics + consequences).inSourceOrder()
        loaded.windowNames = reader.windowNaming.names
        loaded.configuration = loaded.diagnostics.hasErrors ? nil : configuration
        if loaded.diagnostics.hasErrors, Self.isStoreCertain(tree, layers.diagnostics, loaded.diagnostics) {
            loaded.partial = configuration
        }
        return loaded
    }

    /// Whether it is known where the store is, whatever else is wrong.
    ///
    /// A layer that could not be laid upon the rest might have said another.
    private static func isStoreCertain(_ tree: YAMLNode, _ layers: [Diagnostic], _ all: [Diagnostic]) -> Bool {
        guard !layers.hasErrors else {
            return false
        }
        guard let store = tree.pair("store") else {
            // A section that nobody knows may be this one, misspelt.
            let sections = (tree.mapping ?? []).map(\.key.span)
            return !all.contains { $0.severity == .error && sections.contains($0.span) }
        }
        // Its keys may stand in several files.
        let pairs = [store] + (store.value.mapping ?? [])
        return !all.contains { diagnostic in
            diagnostic.severity == .error
                && pairs.contains { $0.key.span.contains(diagnostic.span) || $0.value.span.contains(diagnostic.span) }
        }
    }

    /// The same for a file that stands by itself.
    package static func load(
        _ document: YAMLDocument,
        environment: [String: String],
        baseFolder: String
    ) -> (configuration: SelfhealConfiguration?, diagnostics: [Diagnostic]) {
        let loaded = self.load(document, from: ConfigurationSources(environment: environment), baseFolder: baseFolder)
        return (loaded.configuration, loaded.diagnostics)
    }

    /// Removes repeated diagnostics, which arise from anchors and from keys that are read twice.
    private static func unique(_ diagnostics: [Diagnostic]) -> [Diagnostic] {
        var seen: Set<Diagnostic> = []
        return diagnostics.filter { seen.insert($0).inserted }
    }
}

/// A value that the configuration gives for every runbook that has a setting of this name.
package struct GivenSetting: Hashable, Sendable {
    package var name: Spanned<String>
    /// Read by the kind that the runbook says it has.
    package var value: Spanned<String>

    package init(name: Spanned<String>, value: Spanned<String>) {
        self.name = name
        self.value = value
    }
}

/// The default that the configuration gives to one parameter of one runbook, in place of the runbook's own.
package struct GivenDefault: Hashable, Sendable {
    package var runbook: Spanned<String>
    package var name: Spanned<String>
    /// Read by the kind that the runbook says it has.
    package var value: Spanned<String>
}

/// Somebody who may be asked, told and listened to.
package struct Person: Hashable, Sendable {
    package var name: PersonName
    /// The user of this machine who speaks as this person; without one, nobody does.
    package var unixUser: String?
    package var roles: [String]

    package init(name: PersonName, unixUser: String? = nil, roles: [String] = []) {
        self.name = name
        self.unixUser = unixUser
        self.roles = roles
    }

    package func fits(_ approver: Approver) -> Bool {
        switch approver {
        case .role(let role): self.roles.contains(role)
        case .person(let name): self.name == name
        }
    }
}

extension FileFormat {
    package static let configuration = FileFormat(
        title: "Selfheal configuration",
        description:
            "selfheal.yaml describes the cluster, the approvers and the notification channels. In a value, ${NAME} inserts an environment variable and ${file:PATH} the first line of a file. A relative path is resolved from the directory of its file.",
        keys: SelfhealConfiguration.keys
    )
}

/// The top-level keys, and the sections that this type stores itself.
extension SelfhealConfiguration {
    static let keys = KeyTable(
        "configuration",
        [clusterKeys, engineKeys, layerKeys, compatibilityKeys].flatMap { $0 },
        rules: [.atLeastOne(["cluster", "include"])]
    )

    private static let clusterKeys: [Key] = [
        Key("cluster", .table(.cluster), "The cluster and its nodes."),
        Key("ssh", .table(.ssh), "The default SSH settings of nodes."),
        Key("services", .services, "The commands behind a runbook's 'service', by service name."),
        Key("roles", .map(.table(.roleTraits)), "The traits of roles that are not built in, by role name."),
        Key("kafka", .table(.kafka), "TLS and SASL for Kafka probes."),
        Key("kubernetes", .table(.kubernetes), "The API server for Kubernetes probes."),
        Key(
            "endpoints",
            ValueType.list(.table(.endpoint)).with(["maxItems": ConfigurationReader.endpointLimit.settingJSON]),
            "Credentials, headers, a CA file and a proxy for HTTP probes and requests, by URL prefix."
        ),
        Key(
            "clusters",
            .map(.table(.otherCluster), keys: .identifier),
            "Other clusters, such as a mirror. Expressions read them as 'clusters.NAME'."
        ),
        Key(
            "settings",
            .map(.text, keys: .string(matching: "^[a-z][a-z0-9_]{0,63}$", label: "name")),
            "Values for every runbook that declares a setting of the same name."
        ),
        Key("defaults", .map(.map(.text)), "Defaults of parameters, by runbook. They replace the runbook's own."),
    ]

    private static let engineKeys: [Key] = [
        Key("people", .list(.table(.person)), "The people who may approve and settle."),
        Key("notifications", .table(.notifications), "The notification channels."),
        Key("monitoring", section: .monitoring, \Self.watch, "The daemon's health checks."),
        Key("watch", section: .watch, \Self.watch, "The runbooks that the daemon triggers, and its guard rails."),
        Key("http", optionalSection: .http, \Self.http, "The daemon's HTTP server, for metrics, health and alerts."),
        Key("logging", section: LogSettings.keys, \Self.logging, "The daemon's log."),
        Key(
            "retention",
            section: MonitorSettings.retentionKeys,
            \Self.watch,
            "The pruning of finished runs. By default they are kept forever."
        ),
        Key("store", .table(storeKeys), "The location of the store."),
        Key("security", .table(securityKeys), "Rules for approvals."),
    ]

    private static let layer = ValueType.map(.anything).named("layer", label: "configuration")

    private static let layerKeys: [Key] =
        [
            Key("include", .oneOrList(.path), "Files that this one overrides, in order."),
            Key("base_config", layer, "Values that the rest of this file and its includes override."),
            Key(
                "environment",
                .identifier,
                "The environment whose overrides apply, unless --environment selects another. 'production' needs at least three brokers."
            ),
            Key("environments", .map(layer), "Overrides by environment. They can also be in selfheal.NAME.yaml."),
        ] + ConfigurationLayers.namedEnvironments.map { Key($0, layer, "The same as 'environments.\($0)'.") }

    private static let compatibilityKeys: [Key] =
        [
            Key("recovery", .table(.recovery), "Other tools' names for limits and for settings of shipped runbooks."),
            Key(
                "multi_datacenter",
                .table(.multiDatacenter),
                "Other tools' names for the failover runbooks' parameters."
            ),
            Key("system", .table(.system), "Other tools' name for a metrics listener."),
        ] + UnsupportedKeys.entries(UnsupportedKeys.root)

    private static let storeKeys = KeyTable(
        "store",
        [
            Key("folder", .path, \Self.storeFolder, required: true, "The directory of the store."),
            Key(
                "group",
                .text,
                \Self.storeGroup,
                "The Unix group that may use the control socket, besides the engine's user and root."
            ),
        ]
    )

    private static let securityKeys = KeyTable(
        "security",
        [
            Key(
                "requester_may_approve",
                .flag,
                \Self.requesterMayApprove,
                "Whether the user who starts a run may also approve it."
            ),
            Key(
                "speak_for_others",
                .flag,
                \Self.allowsSpeakingForOthers,
                "Whether any user may vote as another with --as. Use it only in the lab."
            ),
            Key("ssl", .table(.securitySSL), "Other tools' name for 'kafka: { tls: true }'."),
            Key("sasl", .table(.securitySASL), "Other tools' way to require 'kafka.sasl'."),
        ] + UnsupportedKeys.entries(UnsupportedKeys.security)
    )
}
