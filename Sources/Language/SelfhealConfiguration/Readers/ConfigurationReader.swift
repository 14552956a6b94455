// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML
import WatchSettings

/// Reads a configuration tree whose references have been expanded, and reports its errors.
struct ConfigurationReader {
    let sink: DiagnosticSink
    /// The scalars that came from the environment, and so are not secrets written in a file.
    let expanded: Set<SourceSpan>
    let directories: LocalDirectories
    /// The channels that are in the file but were removed from the tree.
    let channelsLeftOut: [IncompleteChannel]
    var sources = ConfigurationSources(environment: [:])
    let discoveryRequests = DiscoveryRequests()
    /// Whether the configuration has the section `vault`.
    var hasVault = false
    /// The scalars in which a secret was replaced by a reference.
    var secretSpans: Set<SourceSpan> = []
    /// The nodes' requested jump hosts, collected until all hosts are known.
    let wanted = JumpRequests()
    let knownNodes = KnownNodes()
    let ownMonitors = OwnMonitors()
    let additions = Additions()
    let windowNaming = WindowNaming()

    /// Returns `nil` if the root is not a mapping.
    ///
    /// An unreadable cluster has no nodes.
    func configuration(_ root: YAMLNode) -> SelfhealConfiguration? {
        let help = "a configuration needs 'cluster:' with the nodes, or 'cluster: {}' if it has none"
        guard
            var reader = MappingReader(
                root,
                what: "the configuration",
                keys: SelfhealConfiguration.keys,
                sink: self.sink,
                help: help
            )
        else {
            return nil
        }
        self.skip(UnsupportedKeys.root, &reader)
        let environment = reader.text("environment")
        let clusters = self.clusters(&reader, missing: help)
        // Monitors, roles and vantage nodes are checked against the nodes of all clusters.
        var cluster = clusters.map { $0[0].spanning($0) }
        for entry in [root["cluster"]] + (root["clusters"]?.mapping ?? []).map(\.value) {
            self.checkThatProductionHasBrokers(entry, environment)
        }

        var site = SelfhealConfiguration()
        site.storeDirectory = self.directories.resolve(site.storeDirectory)
        site = reader.table.applying(self.storedKeys(&reader), to: site)
        site.settings = self.givenSettings(&reader)
        site.defaults = self.givenValues(&reader, areFixed: false)
        site.fixedParameters = self.givenValues(&reader, areFixed: true)
        site.vault = reader.take("vault").flatMap(self.vault)
        site.consul = reader.take("consul").flatMap { self.consul($0).settings }
        site.people = self.people(&reader)
        site.channels = reader.take("notifications").map(self.channels) ?? []
        if let mail = root["notifications"]?["smtp"], mail.mapping != nil, (mail["from"] ?? mail["from_email"]) == nil {
            self.additions.add("notifications.smtp.from", "selfheal@example.com")
            if (mail["to"] ?? mail["to_emails"]) == nil {
                self.additions.add("notifications.smtp.to", "[oncall@example.com]")
            }
        }
        // An invalid channel still counts as defined, so that it is reported only once.
        let written = root["notifications"]?["channels"]?.mapping?.map(\.key.text) ?? []
        let names = Set(site.channels.map(\.name) + written + self.channelsLeftOut.map(\.name)).sorted()
        reader.section("security") { security, _ in site.oidc = self.oidc(&security) }
        let reachable = Reachable(people: site.possibleApprovers, channels: names)
        var load = LoadSections()
        var monitoring: (monitors: [MonitorEntry]?, vantage: [Spanned<String>]) = (nil, [])
        reader.section("monitoring") { section, _ in monitoring = self.monitoring(&section, &site.watch, &load) }
        var autonomy: [(name: Spanned<String>, value: YAMLNode)] = []
        var listings: [RunbookListing] = []
        reader.section("watch") { section, _ in
            autonomy = section.named("autonomy", "a mapping of runbooks to their autonomy") ?? []
            if root["watch"]?["heartbeat_url"] != nil {
                site.heartbeatURL = self.webAddress(&section, "heartbeat_url", isSecret: true)
            }
            site.heartbeatURLInterval =
                self.span("heartbeat_url_interval", &section)?.value ?? site.heartbeatURLInterval
            site.alertmanager = self.alertmanager(&section)
            listings = self.listings(&section, in: nil)
            self.watch(&section, reachable, &site.watch, &load)
        }
        site.add(listings)
        site.names = self.names(&reader, over: NameMap(), reachable)
        let vantage = self.checked(monitoring.vantage, cluster)
        cluster?.vantage = vantage
        let monitors = self.addingAssessment(
            to: monitoring.monitors,
            for: root["settings"]?["one_runbook_per_incident"]
        )
        site.hasCopiedKafkaMonitors = monitors?.count != monitoring.monitors?.count
        let all = self.withRoles(reader, cluster ?? site.inventory, monitors, site.watch)
        site.clusters = self.distribute(all, over: clusters ?? [site.inventory])
        site.channels = self.withDelivery(
            site.channels,
            from: root["notifications"]?["channels"],
            names: names,
            clusters: site.clusters.map(\.clusterName)
        )
        self.checkFaults(root["watch"], in: all)
        self.chooseAutonomy(autonomy, reader, &site, checksClusters: clusters != nil)
        reader.section("http") { section, _ in site.http = site.http.flatMap { self.http(&section, $0) } }
        self.security(&reader, &site, channels: names)
        self.requireRecipients(root, site)
        self.logging(&reader, &site)
        self.escalation(root["notifications"], &site)
        self.checkOutagesAreSelected(root["watch"]?["channels"], in: site)
        self.metrics(&reader, &site.http)
        self.checkListenerSecurity(root, site)
        self.protect(&site, root)
        site.storePostgres = self.sharedStore(&reader)
        site.highAvailability = self.highAvailability(&reader, site)
        self.disasterRecovery(&reader, &site, channels: names)
        self.recovery(&reader, &site, &load)
        self.datacenters(&reader, &site)
        site.watch.load = self.loadRule(load, site.inventory.nodes.isEmpty ? all : site.inventory)
        for cluster in site.clusters where site.hasSeveralClusters {
            site.loadRules[cluster.clusterName] = self.loadRule(load, cluster.nodes.isEmpty ? all : cluster)
        }
        site.places = SectionPlaces(in: root)
        self.addClusterValues(root, shared: listings, to: &site, reachable)
        reader.finish()
        return site
    }

    /// With fewer brokers, losing one leaves partitions with three replicas without a spare.
    static let brokersInProduction = 3

    /// Checks the broker count of a production cluster, including brokers that could not be read.
    private func checkThatProductionHasBrokers(_ cluster: YAMLNode?, _ environment: Spanned<String>?) {
        guard let environment, environment.value == "production", let pair = cluster?.pair("kafka_brokers"),
            let brokers = pair.value.sequence, brokers.count < Self.brokersInProduction,
            !brokers.contains(where: { $0["discover"] != nil })
        else {
            return
        }
        self.sink.report(
            .fewBrokers(
                brokers.count,
                least: Self.brokersInProduction,
                at: pair.key.span,
                environment: environment.span
            )
        )
    }

    /// Reports each unsupported key at its position.
    ///
    /// A key that users would rely on is an error.
    func skip(_ keys: Set<String>, _ reader: inout MappingReader) {
        for pair in keys.sorted().compactMap({ reader.pair($0) }) {
            let (key, span) = (pair.key.text, pair.key.span)
            if UnsupportedKeys.harmless.contains(key) || pair.value["enabled"]?.scalar?.text == "false" {
                self.sink.report(.unsupportedKey(key, at: span))
            } else {
                let instead = UnsupportedKeys.instead[key].map { "\($0); " } ?? ""
                self.sink.report(.notKept(key, at: span, help: "\(instead)remove it, or add 'enabled: false' to it"))
            }
        }
    }

    /// Reads a Boolean that supports only one value.
    func expect(_ key: String, is position: Bool, _ reader: inout MappingReader, because reason: String) {
        if let said = reader.bool(key), said.value != position {
            self.sink.report(.notKept("\(key): \(said.value)", at: said.span, help: "\(reason); write \(position)"))
        }
    }

    private func security(_ root: inout MappingReader, _ site: inout SelfhealConfiguration, channels: [String]) {
        root.section("security") { security, _ in
            self.skip(UnsupportedKeys.security, &security)
            site.permissions = self.permissions(&security, site)
            site.network = self.network(&security)
            if site.sessionLifetime > .minutes(31 * 24 * 60), let span = security.keySpan("session_lifetime") {
                let value = "'\(site.sessionLifetime)'"
                self.sink.report(.badValue("session_lifetime", value, at: span, help: "write at most 31d"))
            }
            site.audit = self.audit(&security, channels: channels)
            security.section("ssl") { ssl, _ in
                let reason = "to trust your own CA, set 'kafka: { tls: { ca_file: … } }'"
                self.expect("verify_certificates", is: true, &ssl, because: reason)
                if ssl.flag("enabled") {
                    site.clusters = site.clusters.map { cluster in
                        var (cluster, kafka) = (cluster, cluster.kafka ?? KafkaAccess())
                        kafka.encryption = kafka.encryption ?? .init()
                        cluster.kafka = kafka
                        return cluster
                    }
                }
            }
            security.section("sasl") { sasl, key in
                let asked = site.clusters.filter { !site.hasSeveralClusters || !$0.voters(of: .kafkaBroker).isEmpty }
                if sasl.flag("enabled"), asked.contains(where: { $0.kafka?.login == nil }) {
                    let remedy = "add 'kafka: { sasl: { mechanism: SCRAM-SHA-512, user: …, password: … } }'"
                    self.additions.add(
                        "kafka.sasl",
                        #"{ mechanism: SCRAM-SHA-512, user: selfheal, password: "${KAFKA_PASSWORD}" }"#
                    )
                    self.sink.report(.lacking("a user and a password", for: key, help: remedy))
                }
            }
        }
    }

    // MARK: Users

    private func people(_ reader: inout MappingReader) -> [Person] {
        let nodes = reader.elements("people", "a list of people") ?? []
        var names: [String: SourceSpan] = [:]
        var users: [String: SourceSpan] = [:]
        var identities: [[String]: SourceSpan] = [:]
        var slackUsers: [String: SourceSpan] = [:]
        return nodes.compactMap { node in
            guard var reader = MappingReader(node, what: "a person", keys: .person, sink: self.sink) else {
                return nil
            }
            defer { reader.finish() }
            let name = reader.requiredText("name", because: "add the name that runbooks refer to, as in person:ada")
                .flatMap {
                    self.name($0, "person")
                }
            let user = reader.text("unix_user").flatMap { self.name($0, "unix user") }
            let roles = (reader.texts("roles") ?? []).compactMap { self.name($0, "role") }
            if let name, let first = names.updateValue(name.span, forKey: name.value) {
                self.sink.report(.duplicatePerson(name.value, at: name.span, first: first))
            }
            if let user, let first = users.updateValue(user.span, forKey: user.value) {
                self.sink.report(.sharedUnixUser(user.value, at: user.span, first: first))
            }
            var person = Person(name: PersonName(name?.value ?? ""), unixUser: user?.value, roles: roles.map(\.value))
            person.slack = self.slackUser(&reader, &slackUsers)
            person.email = reader.text("email").flatMap(self.mailAddress)
            person.phone = reader.text("phone").flatMap(self.phoneNumber)
            person.certificate = self.identity("certificate", reader, seen: &identities)
            person.oidcSubject = self.identity("oidc_subject", reader, seen: &identities)
            return name == nil ? nil : person
        }
    }

    /// Returns the text if it is a valid name, and reports it otherwise.
    func name(_ text: Spanned<String>, _ what: String) -> Spanned<String>? {
        guard Characters.isName(text.value) else {
            self.sink.report(.badConfiguredName(text.value, what: what, at: text.span))
            return nil
        }
        return text
    }
}

extension MappingReader {
    /// Reads the mapping under a key, if it is there, and reports its unknown and missing keys.
    func section(_ key: String, _ body: (inout MappingReader, _ key: Spanned<String>) -> Void) {
        guard let pair = self.pair(key),
            var reader = MappingReader(pair.value, what: "'\(key)'", keys: self.table.section(key), sink: self.sink)
        else {
            return
        }
        body(&reader, Spanned(key, at: pair.key.span))
        for key in reader.table.keys where key.isRequired {
            _ = reader.require(key.name, because: key.description)
        }
        reader.finish()
    }
}
