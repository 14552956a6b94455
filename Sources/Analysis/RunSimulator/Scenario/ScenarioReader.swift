// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import KeyTables
import RunVocabulary
package import RunbookSource
package import RunbookYAML

/// Reads a scenario from YAML, and reports all its errors in one pass.
package struct ScenarioReader {
    /// The maximum number of nodes, which keeps each monitoring round affordable.
    static let nodeLimit = 1_000

    /// The document that contains the scenario: its own file, or one with further keys.
    package struct Form: Sendable {
        /// The document's name in messages.
        package var what: String
        package var nameKey: String
        /// The accepted keys, including those that the caller reads.
        package var keys: KeyTable
        /// The help text for a missing name.
        package var help: String

        package init(what: String, nameKey: String, keys: KeyTable, help: String) {
            self.what = what
            self.nameKey = nameKey
            self.keys = keys
            self.help = help
        }

        package static let file = Form(
            what: "the scenario",
            nameKey: "scenario",
            keys: .scenario,
            help: "a scenario begins with 'scenario: NAME'"
        )
    }

    let mistakes = ScenarioErrors()
    private let form: Form

    private init(_ form: Form) {
        self.form = form
    }

    /// Reads a scenario.
    ///
    /// - Returns: No scenario if it has any error, because simulating a different cluster would mislead.
    package static func read(
        _ root: YAMLNode,
        as form: Form = .file
    ) -> (scenario: Scenario?, diagnostics: [Diagnostic]) {
        let reader = ScenarioReader(form)
        let scenario = reader.scenario(root)
        let diagnostics = reader.mistakes.diagnostics.inSourceOrder()
        return (diagnostics.hasErrors ? nil : scenario, diagnostics)
    }

    private func scenario(_ root: YAMLNode) -> Scenario? {
        guard let fields = ScenarioFields(root, what: self.form.what, keys: self.form.keys, self.mistakes) else {
            return nil
        }
        defer { fields.finish() }
        let name = fields.require(self.form.nameKey, because: self.form.help)
        var scenario = Scenario(
            name: name.flatMap { fields.text(of: $0, self.form.nameKey) } ?? "",
            span: name?.span ?? root.span
        )
        scenario.title = fields.text("title")
        if let node = fields.require("cluster", because: "write cluster: { zookeeper: 3, brokers: 6 }") {
            scenario.cluster = self.cluster(node)
        }
        let nodes = scenario.cluster.nodeNames
        let cluster = scenario.cluster
        scenario.faults = fields.elements("timeline").flatMap { self.faults($0, cluster) }.sorted { $0.at < $1.at }
        scenario.durations = fields.take("durations").map(self.durations) ?? scenario.durations
        scenario.people = fields.named("people").compactMap(self.person).sorted { $0.name < $1.name }
        scenario.outputs = self.outputs(fields)
        scenario.commandOverrides = fields.elements("commands").compactMap { self.commandOverride($0, nodes) }
        scenario.answers = self.answers(fields.elements("answers"), nodes)
        scenario.probeResults = fields.elements("probe_results").compactMap { self.probeResult($0, nodes) }
        let scripts = fields.named("scripts")
        scenario.scripts = scripts.compactMap { self.script($0, fields) }
        scenario.guardRails = fields.take("guard_rails").map(self.guardRails) ?? scenario.guardRails
        scenario.monitors = fields.take("monitors").map(self.monitors) ?? scenario.monitors
        scenario.watch = fields.take("watch").flatMap(self.watch)
        scenario.assumesSuccess = fields.bool("assume_success") ?? false
        scenario.start = fields.take("start").flatMap(self.start) ?? scenario.start
        for (key, property) in [("parameters", \Scenario.parameters), ("settings", \Scenario.settings)] {
            scenario[keyPath: property] = fields.named(key).compactMap { pair in
                let list = pair.value.sequence.map { _ in
                    JSON.array(fields.texts(of: pair.value, pair.key.text).map { .string($0.text) }).text
                }
                return ((key == "parameters" ? list : nil) ?? fields.text(of: pair.value, pair.key.text)).map {
                    Scenario.Parameter(name: pair.key.text, text: $0, span: pair.key.span)
                }
            }
        }
        if case .at(let start) = scenario.start, start >= scenario.until {
            scenario.until = start + scenario.until
        }
        scenario.until = fields.limitedDuration("until") ?? scenario.until
        if !self.mistakes.diagnostics.hasErrors {
            self.checkCluster(scenario, root)
        }
        return scenario
    }

    // MARK: Cluster

    private func cluster(_ node: YAMLNode) -> Scenario.Cluster {
        var cluster = Scenario.Cluster()
        guard let fields = ScenarioFields(node, what: "'cluster'", keys: .simulatedCluster, self.mistakes) else {
            return cluster
        }
        cluster.name = fields.text("name") ?? cluster.name
        cluster.id = fields.text("id") ?? cluster.id
        cluster.znodes = fields.int("znodes").map { Int($0) } ?? cluster.znodes
        cluster.partitions = fields.int("partitions").map { Int($0) } ?? cluster.partitions
        cluster.minInSyncReplicas =
            fields.int("min_insync_replicas").map { Int($0) } ?? cluster.minInSyncReplicas
        var attributes: AttributesByNode = [:]
        cluster.members = self.nodes("zookeeper", prefix: "zk", fields) { self.member($0, $1, &attributes) }
        cluster.brokers = self.nodes("brokers", prefix: "kafka", fields) { self.broker($0, $1, &attributes) }
        cluster.hosts = fields.named("nodes").prefix(Self.nodeLimit).compactMap { self.host($0, &attributes) }
        cluster.attributes = attributes
        cluster.roles = fields.named("roles").compactMap { self.role($0, of: cluster.hosts) }
        self.checkObservers(of: cluster, written: fields.pair("nodes")?.value)
        if let controllers = fields.take("controllers") {
            self.addControllers(controllers, fields, to: &cluster)
        }
        // Nodes that could not be read have been reported already.
        if cluster.nodeNames.isEmpty, !self.mistakes.diagnostics.hasErrors {
            self.mistakes.report(.scenarioEmptyCluster(at: node.span))
        }
        var names = Set(cluster.members.map(\.name))
        for (key, others) in [("brokers", cluster.brokers.map(\.name)), ("nodes", cluster.hosts.map(\.name))] {
            for name in others where !names.insert(name).inserted {
                let span = fields.pair(key)?.value.pair(name.text)?.key.span ?? node.span
                self.mistakes.report(.scenarioDuplicateNode(name.text, at: span))
            }
        }
        fields.finish()
        return cluster
    }

    /// Reads a node count such as `3`, or a mapping from names to their attributes.
    private func nodes<Server>(
        _ key: String,
        prefix: String,
        _ fields: ScenarioFields,
        _ read: (NodeName, YAMLNode?) -> Server?
    ) -> [Server] {
        guard let node = fields.take(key) else {
            return []
        }
        if let pairs = node.mapping {
            return pairs.prefix(Self.nodeLimit).compactMap { read(NodeName($0.key.text), $0.value) }
        }
        guard let count = fields.int(of: node, key), count > 0 else {
            return []
        }
        return (1...count).compactMap { read(NodeName("\(prefix)\($0)"), nil) }
    }

    private typealias AttributesByNode = [NodeName: Scenario.NodeAttributes]

    /// Reads `labels` and `ports`; returns `nil` if the node has neither.
    private func attributes(_ fields: ScenarioFields) -> Scenario.NodeAttributes? {
        var attributes = Scenario.NodeAttributes()
        for pair in fields.named("labels") {
            attributes.labels[pair.key.text] = fields.text(of: pair.value, pair.key.text)
        }
        var ports: [String: Int] = [:]
        for pair in fields.named("ports") {
            ports[pair.key.text] = fields.int(of: pair.value, "ports", name: pair.key.text).map { Int($0) }
        }
        attributes.ports = ports.isEmpty ? nil : ports
        attributes.cluster = fields.text("cluster")
        return attributes == Scenario.NodeAttributes() ? nil : attributes
    }

    private func member(_ name: NodeName, _ node: YAMLNode?, _ attributes: inout AttributesByNode) -> Scenario.Member? {
        var member = Scenario.Member(name: name)
        guard let node else {
            return member
        }
        guard let fields = ScenarioFields(node, what: "member '\(name)'", keys: .simulatedMember, self.mistakes) else {
            return nil
        }
        member.process = fields.word("state") ?? member.process
        member.holding = fields.word("data") ?? member.holding
        member.epoch = fields.int("epoch") ?? member.epoch
        member.zxid = fields.int("zxid")
        member.isVoter = !fields.flag("observer")
        member.datacenter = fields.text("datacenter") ?? fields.text("cluster") ?? ""
        attributes[name] = self.attributes(fields)
        fields.finish()
        return member
    }

    private func broker(_ name: NodeName, _ node: YAMLNode?, _ attributes: inout AttributesByNode) -> Scenario.Broker? {
        var broker = Scenario.Broker(name: name)
        guard let node else {
            return broker
        }
        guard let fields = ScenarioFields(node, what: "broker '\(name)'", keys: .simulatedBroker, self.mistakes) else {
            return nil
        }
        broker.process = fields.word("state") ?? broker.process
        broker.isController = fields.flag("controller")
        broker.data = fields.word("data") ?? broker.data
        broker.datacenter = fields.text("datacenter") ?? fields.text("cluster") ?? ""
        attributes[name] = self.attributes(fields)
        fields.finish()
        return broker
    }

    private func host(_ pair: YAMLPair, _ attributes: inout AttributesByNode) -> Scenario.Host? {
        guard
            let fields = ScenarioFields(
                pair.value,
                what: "node '\(pair.key.text)'",
                keys: .simulatedHost,
                self.mistakes
            )
        else {
            return nil
        }
        defer { fields.finish() }
        let help = "give the node a role, such as roles: [witness]"
        let roles = fields.require("roles", because: help).map { fields.texts(of: $0, "roles") } ?? []
        var host = Scenario.Host(name: NodeName(pair.key.text), roles: roles.map(\.text))
        host.service = fields.text("service")
        host.data = fields.word("data") ?? host.data
        host.isVoter = !fields.flag("observer")
        host.process = fields.word("state") ?? host.process
        host.datacenter = fields.text("datacenter") ?? fields.text("cluster") ?? ""
        attributes[host.name] = self.attributes(fields)
        return host
    }

    func known(_ texts: [(text: String, span: SourceSpan)], _ nodes: [NodeName]) -> [NodeName] {
        texts.compactMap { text, span in
            guard nodes.contains(NodeName(text)) else {
                self.mistakes.report(.scenarioUnknownNode(text, at: span, known: nodes.map(\.text)))
                return nil
            }
            return NodeName(text)
        }
    }

    // MARK: Events

    private func faults(_ node: YAMLNode, _ cluster: Scenario.Cluster) -> [Scenario.Fault] {
        guard let fields = ScenarioFields(node, what: "an entry of the timeline", keys: .fault, self.mistakes) else {
            return []
        }
        defer { fields.finish() }
        let moment = fields.require("at", because: "write at: 30s").flatMap { fields.length(of: $0, "at") }
        let chance = fields.chance()
        let kinds = Scenario.FaultKind.allCases
        let found = kinds.compactMap { kind in fields.take(kind.rawValue).map { (kind, $0) } }
        guard found.count == 1, let (kind, value) = found.first else {
            let words = found.map(\.0.rawValue)
            if !words.isEmpty || !kinds.contains(where: { fields.isMisspelt($0.rawValue) }) {
                self.mistakes.report(.scenarioFault(words, at: node.span, known: kinds.map(\.rawValue)))
            }
            return []
        }
        let targets = self.known(fields.texts(of: value, kind.rawValue), cluster.nodeNames)
        self.check(kind, on: targets, in: cluster, at: value.span)
        var fault = Scenario.Fault(at: .zero, kind, targets)
        fault.chance = chance
        return moment.map { moment in
            fault.when = moment
            return [fault]
        } ?? []
    }

    private func durations(_ node: YAMLNode) -> Scenario.Durations {
        var durations = Scenario.Durations()
        guard let fields = ScenarioFields(node, what: "'durations'", keys: .simulatedDurations, self.mistakes) else {
            return durations
        }
        durations.startMember = fields.length("start_member") ?? durations.startMember
        durations.stopMember = fields.length("stop_member") ?? durations.stopMember
        durations.startBroker = fields.length("start_broker") ?? durations.startBroker
        durations.stopBroker = fields.length("stop_broker") ?? durations.stopBroker
        durations.stopBrokerWithoutQuorum =
            fields.length("stop_broker_without_quorum") ?? durations.stopBrokerWithoutQuorum
        durations.session = fields.duration("session") ?? durations.session
        durations.registration = fields.duration("registration") ?? durations.registration
        durations.retention = fields.length("retention") ?? durations.retention
        durations.catchUp = fields.length("catch_up") ?? durations.catchUp
        durations.election = fields.length("election") ?? durations.election
        durations.command = fields.length("command") ?? durations.command
        durations.probe = fields.length("probe") ?? durations.probe
        durations.notice = fields.length("notice") ?? durations.notice
        fields.finish()
        return durations
    }

    private func person(_ pair: YAMLPair) -> Scenario.Person? {
        guard let fields = ScenarioFields(pair.value, what: "person '\(pair.key.text)'", keys: .approver, self.mistakes)
        else {
            return nil
        }
        defer { fields.finish() }
        let roles = fields.texts("roles")?.map(\.text) ?? []
        let answer: Scenario.Person.Answer? = fields.word("answer")
        let after = fields.length("after")
        var person = Scenario.Person(name: PersonName(pair.key.text), roles: roles, answer: answer ?? .grant)
        person.after = after ?? person.after
        person.atGates = fields.named("at_gates").compactMap { pair in
            self.word(pair.value, for: pair.key.text, fields).map {
                Scenario.Person.GateAnswer(step: Spanned(pair.key.text, at: pair.key.span), answer: $0)
            }
        }
        if let node = fields.take("if_asked") {
            let choices: [Scenario.Person.Choice] = (node.sequence ?? [node]).compactMap {
                self.word($0, for: "if_asked", fields)
            }
            person.ifAsked = choices.isEmpty ? person.ifAsked : choices
        }
        person.chance = fields.chance()
        person.inputs = self.values(fields.named("inputs"), fields)
        return person
    }

    private func monitors(_ node: YAMLNode) -> Scenario.Monitors {
        var monitors = Scenario.Monitors()
        guard let fields = ScenarioFields(node, what: "'monitors'", keys: .simulatedMonitors, self.mistakes) else {
            return monitors
        }
        monitors.every = fields.limitedDuration("every") ?? monitors.every
        monitors.timeout = fields.duration("timeout") ?? min(monitors.timeout, monitors.every)
        monitors.downAfter = fields.int("down_after").map { Int($0) } ?? monitors.downAfter
        monitors.upAfter = fields.int("up_after").map { Int($0) } ?? monitors.upAfter
        fields.finish()
        return monitors
    }

    /// `on_trigger`, or `{ at: 30s }`.
    private func start(_ node: YAMLNode) -> Scenario.Start? {
        if let text = node.scalar?.text, !node.isNull {
            guard text == "on_trigger" else {
                self.mistakes.report(
                    .scenarioUnknownWord(text, for: "start", at: node.span, known: ["on_trigger", "{ at: 0s }"])
                )
                return nil
            }
            return .onTrigger
        }
        guard let fields = ScenarioFields(node, what: "'start'", keys: .start, self.mistakes) else {
            return nil
        }
        let moment = fields.require("at").flatMap { fields.duration(of: $0, "at") }
        fields.finish()
        return moment.map { .at($0) }
    }
}
