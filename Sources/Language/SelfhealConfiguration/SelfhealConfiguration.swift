// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Escalations
package import KeyTables
package import RunPlan
package import RunVocabulary
package import RunbookSource
package import RunbookYAML
package import WatchSettings

/// The contents of `selfheal.yaml`: the cluster, the people, the channels and the store.
package struct SelfhealConfiguration: Hashable, Settings {
    /// The selected cluster, which is the default one unless ``selecting(_:)`` chose another.
    package var inventory = Inventory(clusterName: "", clusterID: "", nodes: [], services: [])
    /// The other clusters that have nodes.
    var unselected: [Inventory] = []
    /// The load rule of each cluster by name, if there are several clusters.
    var loadRules: [String: LoadRule] = [:]
    /// The values of every cluster by name, or empty if none has its own.
    var valuesByCluster: [String: ClusterValues] = [:]
    /// The lists that name each runbook, by its path; empty unless a cluster has its own.
    var listings: [String: [RunbookListing]] = [:]
    package var names = NameMap()
    /// The people in file order, with unique names and unix users.
    package var people: [Person] = []
    /// The channels in file order, with unique names.
    package var channels: [Channel] = []
    package var escalation = EscalationRules()
    /// The runbooks that escalation policies name.
    package var escalatedRunbooks: [Spanned<String>] = []
    /// The names under `watch.autonomy`, which can be checked only when the runbooks have been read.
    package var autonomyNames: [AutonomyNames] = []
    /// The store's directory, which defaults to `.selfheal` next to the configuration file.
    package var storeDirectory = ".selfheal"
    /// The unix group whose members may connect to the engine.
    ///
    /// Without one, only its own user and root can.
    package var storeGroup: String?
    /// The URL of the PostgreSQL database that replaces the SQLite file, if any.
    package var storePostgres: Secret<String>?
    /// The values that a partial configuration lacks, and that its daemon may have.
    package var unreadValues: Set<UnreadValue> = []
    /// Whether the site accepts that the store's directory is deleted with a checkout or a pod.
    package var isStoreEphemeral = false
    /// Whether a promotion that cannot be detected is known to lose no commits.
    package var hasLosslessPromotions = false
    package var highAvailability = HighAvailabilitySettings()
    package var backup = BackupSettings()
    package var takeover = TakeoverSettings()
    package var diagnosis = DiagnosisSettings()
    /// Whether any user may vote in another person's name.
    ///
    /// This is only for the lab.
    package var allowsSpeakingForOthers = false
    /// The time for which a sign-in with a link or a certificate lasts.
    package var sessionLifetime = Milliseconds.minutes(12 * 60)
    /// Whether a run's requester may approve it.
    package var requesterMayApprove = false
    /// The permissions by role, or `nil` without `security.rbac`.
    package var permissions: [String: [Permission]]?
    package var audit = AuditSettings()
    package var network = NetworkSettings()
    /// The identity provider for the console, if any.
    package var oidc: OIDCSettings?
    /// The monitoring settings and limits of `selfheal serve`.
    package var watch = MonitorSettings()
    /// The paths of the runbooks that the daemon starts, in file order.
    package var watchedRunbooks: [Spanned<String>] = []
    /// The paths of the runbooks that only operators start, by name.
    package var manualRunbooks: [Spanned<String>] = []
    /// The values of runbook settings, in file order and with unique names.
    package var settings: [GivenSetting] = []
    /// The site's defaults for runbook parameters.
    package var defaults: [GivenDefault] = []
    /// The values of runbook parameters that callers cannot override.
    package var fixedParameters: [GivenDefault] = []
    /// The address that a healthy daemon requests regularly, so that an outside service notices its death.
    package var heartbeatURL: Secret<String>?
    package var heartbeatURLInterval = Milliseconds.minutes(1)
    /// Whether it has copies of the Kafka monitors, in place of the word `kafka_cluster`.
    package var hasCopiedKafkaMonitors = false
    package var alertmanager: AlertmanagerSettings?
    package var logging = LogSettings()
    /// The memory above which the daemon sheds caches and slows probes, or `nil` for no limit.
    package var memoryLimitBytes: Int?
    /// The HTTP settings, or `nil` if the daemon does not listen.
    package var http: HTTPSettings?
    /// The error that keeps the daemon's listener closed; ``http`` is then incomplete.
    package var listenerRefusal: String?
    package var places = SectionPlaces()
    /// The referenced environment variables, whose values only the engine may see.
    package var variables: Set<String> = []
    /// The values behind the references in the inventory, the settings and the defaults.
    package var secrets = ConfiguredSecrets()
    package var vault: VaultSettings?
    package var consul: ConsulSettings?
    /// The values and layers that the configuration takes from Vault and Consul.
    package var externalKeys: Set<ExternalKey> = []

    package init() {}

    /// Whether a running daemon can change from another configuration to this one, as far as the store is concerned.
    package func hasStore(of other: SelfhealConfiguration) -> Bool {
        self.storeDirectory == other.storeDirectory && self.storeGroup == other.storeGroup
            && self.storeWithoutPassword == other.storeWithoutPassword
            && self.highAvailability == other.highAvailability
            && self.hasLosslessPromotions == other.hasLosslessPromotions
    }

    /// The URL of the database without the password after its user, which can be rotated.
    private var storeWithoutPassword: String? {
        guard let url = self.storePostgres?.reveal(), let start = url.firstRange(of: "://")?.upperBound,
            let at = url[start...].prefix(while: { $0 != "/" }).firstIndex(of: "@"),
            let colon = url[start..<at].firstIndex(of: ":")
        else {
            return self.storePostgres?.reveal()
        }
        return String(url[...colon] + url[at...])
    }

    /// Loads a configuration from a document parsed with ``YAMLFeatures/configuration``, together with its other
    /// layers.
    ///
    /// References such as `${NAME}` in values are expanded. Relative paths start at `baseDirectory`, the main file's
    /// directory, or at the directory of the file that contains them.
    ///
    /// Commands that send no notifications should set `leavingOutIncompleteChannels`, which omits channels whose
    /// secrets are unavailable. Only the engine's user may have those secrets, and reading the journal or the status
    /// does not need them.
    ///
    /// - Returns: All diagnostics, including YAML errors, and the configuration if there are no errors.
    package static func load(
        _ document: YAMLDocument,
        from sources: ConfigurationSources,
        baseDirectory: String,
        leavingOutIncompleteChannels: Bool = false
    ) -> LoadedConfiguration {
        if let aliases = InheritedAliases(document) {
            var loaded = self.load(
                aliases.repaired,
                from: sources,
                baseDirectory: baseDirectory,
                leavingOutIncompleteChannels: leavingOutIncompleteChannels
            )
            aliases.reject(&loaded)
            return loaded
        }
        let directories = LocalDirectories(base: baseDirectory, home: sources.environment["HOME"])
        var layers = ConfigurationLayers(sources, directories: directories)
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
        var expansion = EnvironmentExpansion(sources, directories: layers.directories, external: layers.external)
        let sink = DiagnosticSink()
        var tree = expansion.expand(PluginMonitors(sink: sink).adding(to: assembled))
        loaded.tree = tree
        loaded.expanded = expansion.expanded
        loaded.broken = expansion.broken
        loaded.unreadExternal = expansion.unreadExternal.union(layers.consul.unread)
        loaded.lacksLayer = !layers.consul.unread.isEmpty
        if leavingOutIncompleteChannels {
            loaded.incomplete = tree.removeIncompleteChannels(&expansion)
        }
        if sources.assumesSecrets {
            loaded.assumedSecrets = expansion.assumeMissingValues(in: &tree)
        }
        loaded.sought += expansion.secretFiles
        var extraction = SecretExtraction(expansion)
        let withReferences = extraction.extract(from: tree)
        let reader = ConfigurationReader(
            sink: sink,
            expanded: expansion.expanded,
            directories: layers.directories,
            channelsLeftOut: loaded.incomplete,
            sources: sources,
            hasVault: layers.external.sections.contains("vault"),
            secretSpans: extraction.spans
        )
        var configuration = reader.configuration(withReferences)
        configuration?.secrets = extraction.secrets
        configuration?.secrets.sources = expansion.keptSources
        loaded.discovery = configuration.flatMap { Discovery(reader.discoveryRequests.sources, in: $0) }
        loaded.assumedNodes = reader.discoveryRequests.assumedNodes
        loaded.secretSpans = extraction.spans
        configuration?.variables = expansion.variables
        configuration?.externalKeys = expansion.externalKeys.union(layers.consul.keys)
        if configuration?.highAvailability.instance == nil {
            configuration?.highAvailability.instance = sources.environment["SELFHEAL_INSTANCE"]
        }
        // Report a missing variable once, and not again as a value of the wrong type.
        var consequences = sink.diagnostics.filter { !expansion.broken.contains($0.span) }.map(expansion.masking)
        if layers.diagnostics.hasErrors || loaded.lacksLayer {
            // A missing key may be in the file that could not be read.
            consequences.removeAll { $0.code == Diagnostic.Code(103) && $0.span == tree.span }
        }
        let causes = layers.diagnostics + layers.consul.diagnostics + expansion.diagnostics
        loaded.diagnostics = Self.unique(causes + consequences).inSourceOrder()
        loaded.additions =
            reader.additions.all + Addition.toNodes(in: tree) { name, _ in reader.additions.ofNodes[name] }
        if tree.pair("cluster") == nil, consequences.contains(where: { $0.code.number == 103 && $0.span == tree.span })
        {
            loaded.additions.insert(contentsOf: Addition.cluster, at: 0)
        }
        loaded.origin = LoadedConfiguration.Origin(document: document, sources: sources, baseDirectory: baseDirectory)
        loaded.incomplete += reader.leftOutAlias(in: tree, of: configuration)
        loaded.windowNames = reader.windowNaming.names
        loaded.configuration = loaded.diagnostics.hasErrors ? nil : configuration
        if let configuration, !layers.diagnostics.hasErrors, !layers.consul.diagnostics.hasErrors, !loaded.lacksLayer {
            loaded.access = AccessRules(configuration, tree: tree, diagnostics: loaded.diagnostics)
        }
        if loaded.diagnostics.hasErrors, Self.isStoreCertain(tree, layers.diagnostics, loaded.diagnostics) {
            loaded.partial = configuration
            loaded.partial?.unreadValues = UnreadValue.all(in: tree, broken: expansion.broken)
            if let url = tree.pair("store")?.value.pair("postgres"), url.hasError(in: loaded.diagnostics) {
                // The control socket can still be used. An empty URL keeps commands from opening SQLite instead.
                loaded.partial?.storePostgres = Secret("")
            }
        }
        return loaded
    }

    /// Whether the store's directory is known despite the errors.
    ///
    /// A layer that could not be merged might have set another one.
    private static func isStoreCertain(_ tree: YAMLNode, _ layers: [Diagnostic], _ all: [Diagnostic]) -> Bool {
        guard !layers.hasErrors else {
            return false
        }
        guard let store = tree.pair("store") else {
            // An unknown section may be a misspelling of this one.
            let sections = (tree.mapping ?? []).map(\.key.span).filter { !$0.isInConsulLayer }
            return !all.contains { $0.severity == .error && sections.contains($0.span) }
        }
        // Its keys may be in several files.
        let pairs = store.value.mapping?.filter { $0.key.text != "postgres" } ?? [store]
        return !pairs.contains { $0.hasError(in: all) }
    }

    /// Loads a configuration that consists of a single file.
    package static func load(
        _ document: YAMLDocument,
        environment: [String: String],
        baseDirectory: String
    ) -> (configuration: SelfhealConfiguration?, diagnostics: [Diagnostic]) {
        let loaded = self.load(
            document,
            from: ConfigurationSources(environment: environment),
            baseDirectory: baseDirectory
        )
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
    /// The text, which is parsed with the type that the runbook declares.
    package var value: Spanned<String>

    package init(name: Spanned<String>, value: Spanned<String>) {
        self.name = name
        self.value = value
    }
}

/// A configured default for one parameter of one runbook, which overrides the runbook's own.
package struct GivenDefault: Hashable, Sendable {
    package var runbook: Spanned<String>
    package var name: Spanned<String>
    /// The text, which is parsed with the type that the runbook declares.
    package var value: Spanned<String>
    /// Whether it is under `fixed_parameters`.
    package var isFixed = false
}

/// An operator who can approve runs and receive notifications.
package struct Person: Hashable, Sendable {
    package var name: PersonName
    /// The local user who acts as this person, if any.
    package var unixUser: String?
    /// A subject alternative name of the person's client certificate.
    package var certificate: String?
    /// The person's `sub` claim at the issuer of `security.oidc`.
    package var oidcSubject: String?
    package var roles: [String]
    package var email: String?
    /// The phone number in E.164 form.
    package var phone: String?
    /// The id of the Slack user who acts as this person, if any.
    package var slack: String?

    package init(name: PersonName, unixUser: String? = nil, roles: [String] = [], slack: String? = nil) {
        self.slack = slack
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
            "selfheal.yaml describes the cluster, the approvers and the notification channels. In a value, ${NAME} inserts an environment variable, ${file:PATH} the text of a file, ${vault:PATH#KEY} a secret from Vault and ${consul:KEY} a value from Consul. A relative path is resolved from the directory of its file.",
        keys: SelfhealConfiguration.keys
    )
}

/// The top-level keys, and the sections that this type stores itself.
extension SelfhealConfiguration {
    static let keys = KeyTable(
        "configuration",
        [clusterKeys, engineKeys, layerKeys, compatibilityKeys, LogSettings.modeKeys].flatMap { $0 },
        rules: [.atLeastOne(["cluster", "clusters", "include", "consul"])]
    )

    private static let clusterKeys: [Key] = [
        Key("cluster", .table(.cluster), "The default cluster and its nodes."),
        Key("ssh", .table(.ssh), "The default SSH settings of nodes."),
        Key("services", .services, "The commands behind a runbook's 'service', by service name."),
        Key("roles", .map(.table(.roleTraits)), "The traits of roles that are not built in, by role name."),
        Key("kafka", .table(.kafka), "TLS and SASL for Kafka probes."),
        Key("kubernetes", .table(.kubernetes), "The Kubernetes API server, and the credentials for it."),
        Key("jmx", .table(.jmx), "The login and TLS settings for JMX over RMI."),
        Key(
            "endpoints",
            ValueType.list(.table(.endpoint)).with(["maxItems": ConfigurationReader.endpointLimit.settingJSON]),
            "Credentials, headers, a CA file and a proxy for HTTP probes and requests, by URL prefix."
        ),
        Key(
            "clusters",
            .map(.table(.otherCluster), keys: .identifier),
            "Further clusters, by name. An entry without nodes is only a label. Expressions read them as 'clusters.NAME'."
        ),
        Key(
            "settings",
            .map(.text, keys: .string(matching: "^[a-z][a-z0-9_]{0,63}$", label: "name")),
            "Values for every runbook that declares a setting of the same name."
        ),
        Key("names", .table(.nameMap), "The site's channels and approver roles for those that runbooks name."),
        Key("defaults", .map(.map(.text)), "Defaults of parameters, by runbook. They replace the runbook's own."),
        Key(
            "fixed_parameters",
            .map(.map(.text)),
            "Values of parameters, by runbook, that no caller, trigger or calling runbook can override."
        ),
    ]

    private static let engineKeys: [Key] = [
        Key("people", .list(.table(.person)), "The people who may approve and settle."),
        Key("notifications", .table(.notifications), "The notification channels and escalation policies."),
        Key("monitoring", section: .monitoring, \Self.watch, "The daemon's health checks."),
        Key("watch", section: .watch, \Self.watch, "The runbooks that the daemon triggers, and its guard rails."),
        Key(
            "http",
            optionalSection: .http,
            \Self.http,
            "The daemon's HTTP server, for the API, metrics, health and alerts."
        ),
        Key("logging", section: LogSettings.keys, \Self.logging, "The daemon's log."),
        Key(
            "retention",
            section: MonitorSettings.retentionKeys,
            \Self.watch,
            "The pruning of finished runs. By default they are kept forever."
        ),
        Key("diagnosis", section: DiagnosisSettings.keys, \Self.diagnosis, "The search for the causes of failures."),
        Key("store", .table(storeKeys), "The location of the store."),
        Key("vault", .table(.vaultServer), "The Vault server for ${vault:PATH#KEY} and for SSH certificates."),
        Key("consul", .table(.consulServer), "The Consul agent for ${consul:KEY} and for layers of the configuration."),
        Key("high_availability", .table(.highAvailability), "Several daemons that share one store."),
        Key("disaster_recovery", .table(.disasterRecovery), "Backups, and takeover by a standby in another site."),
        Key("security", .table(securityKeys), "Rules for approvals, sign-in, permissions, networks and the audit log."),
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
            Key("plugins", .table(.plugins), "Other tools' Prometheus and JMX checks, which become monitors."),
            Key("system", .table(.system), "Other tools' name for a metrics listener."),
        ] + UnsupportedKeys.entries(UnsupportedKeys.root)

    private static let storeKeys = KeyTable(
        "store",
        [
            Key(
                "folder",
                .path,
                \Self.storeDirectory,
                "The directory of the store. With 'postgres', it holds only the control socket and local receipts."
            ),
            Key("postgres", .text, "The URL of a PostgreSQL database to use instead of SQLite."),
            Key(
                "group",
                .text,
                \Self.storeGroup,
                "The Unix group that may use the control socket, besides the engine's user and root."
            ),
            Key(
                "ephemeral",
                .flag,
                \Self.isStoreEphemeral,
                "Whether the store may be lost: in a checkout that git-sync replaces, or in a KafkaHealer without a volume."
            ),
            Key(
                "lossless_promotions",
                .flag,
                \Self.hasLosslessPromotions,
                "Whether a database that refuses the WAL functions never loses a commit. Otherwise each of its restarts causes a freeze."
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
            Key(
                "session_lifetime",
                .duration(atLeast: .minutes(1)),
                \Self.sessionLifetime,
                "The time for which a sign-in to the console with a link or a certificate lasts, at most 31d."
            ),
            Key("audit", .table(.audit), "The audit log."),
            Key("network", .table(.network), "TLS settings, proxies, networks and rate limits of the HTTP listener."),
            Key("oidc", .table(.oidc), "Single sign-on to the console with OpenID Connect."),
            Key("rbac", .table(.rbac), "The permissions of roles."),
            Key("ssl", .table(.securitySSL), "Other tools' name for 'kafka: { tls: true }'."),
            Key("sasl", .table(.securitySASL), "Other tools' way to require 'kafka.sasl'."),
        ] + UnsupportedKeys.entries(UnsupportedKeys.security)
    )
}

extension YAMLPair {
    fileprivate func hasError(in diagnostics: [Diagnostic]) -> Bool {
        diagnostics.contains { diagnostic in
            diagnostic.severity == .error && [self.key.span, self.value.span].contains { $0.contains(diagnostic.span) }
        }
    }
}
