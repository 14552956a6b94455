// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import KeyTables
import RunPlan
import RunVocabulary
import RunbookCompiler
import RunbookLanguage
import RunbookSource
import RunbookYAML
import WatchSettings

/// A monitor as configured, before it is assigned to nodes.
struct MonitorEntry {
    fileprivate enum Way {
        case word(MonitorWord)
        case probe(CheckedMonitor)
    }

    fileprivate var way: Way
    fileprivate var name: Spanned<String>
    fileprivate var every: Spanned<Milliseconds>?
    fileprivate var timeout: Spanned<Milliseconds>?
    fileprivate var isOptional = false
    /// The roles that it applies to.
    ///
    /// Empty for all.
    fileprivate var roles: [Spanned<String>] = []
    /// Whether it comes from ``KafkaMonitors``, and so yields to the site's own monitors.
    fileprivate var isBuiltIn = false
}

/// The nodes' own monitors, collected until all monitoring settings have been read.
final class OwnMonitors {
    var entries: [NodeName: [MonitorEntry]] = [:]
    /// The positions of the Kubernetes monitors.
    var podMonitorSpans: [SourceSpan] = []
    /// The nodes that lack a port, by its name, with the first monitor that needs it.
    var missingPorts: [String: (span: SourceSpan, nodes: [Node])] = [:]
}

/// Reads `monitors:`, both per node and global.
extension ConfigurationReader {
    /// Returns `nil` if the key is absent.
    ///
    /// An empty list disables monitoring.
    func monitors(_ reader: inout MappingReader) -> [MonitorEntry]? {
        guard let pair = reader.pair("monitors") else {
            return nil
        }
        guard let nodes = pair.value.sequence else {
            _ = reader.elements("monitors", "a list of monitors")
            return nil
        }
        return nodes.compactMap(self.monitor).flatMap { entry in
            switch entry.way {
            case .word(.kafkaCluster): self.builtIn(KafkaMonitors.cluster, at: entry.name.span)
            case .word(.kafkaCanary): self.builtIn(KafkaMonitors.canary, at: entry.name.span)
            default: [entry]
            }
        }
    }

    private func builtIn(_ text: String, at span: SourceSpan) -> [MonitorEntry] {
        let nodes = YAMLDocument.parse(SourceFile(path: "built-in monitors", text: text)).root?.sequence ?? []
        return nodes.compactMap(self.monitor).map { entry in
            var entry = entry
            (entry.name, entry.isBuiltIn) = (Spanned(entry.name.value, at: span), true)
            return entry
        }
    }

    /// Adds the assessment if the setting `one_runbook_per_incident` is on, because the assessment chooses that runbook.
    func addingAssessment(to general: [MonitorEntry]?, for setting: YAMLNode?) -> [MonitorEntry]? {
        let entries = general ?? []
        guard !entries.contains(where: { $0.name.value == KafkaMonitors.assessment }),
            setting?.scalar?.text == "true", let span = setting?.span
        else {
            return general
        }
        return entries + self.builtIn(KafkaMonitors.cluster, at: span).prefix(1)
    }

    private func monitor(_ node: YAMLNode) -> MonitorEntry? {
        if node.scalar != nil {
            guard let texts = MappingReader.forTexts(self.sink, at: node.span),
                let text = texts.text(node, "monitors")
            else {
                return nil
            }
            guard let word = MonitorWord(rawValue: text.value) else {
                let known = MonitorWord.allCases.map(\.rawValue)
                var refusal = Diagnostic.unknownWord(text.value, for: "monitors", at: text.span, known: known)
                if ProbeDescriptor.all.contains(where: { $0.name == text.value }) {
                    refusal.typo = nil
                    refusal.help = "write '\(text.value): {}', with the probe's arguments between the braces"
                }
                self.sink.report(refusal)
                return nil
            }
            return MonitorEntry(way: .word(word), name: text)
        }
        return self.probeMonitor(node, keys: .monitor, named: nil)
    }

    /// Reads the monitor of a declared role, which applies to the role's nodes and has its name by default.
    func monitor(
        _ node: YAMLNode,
        ofRole role: Spanned<String>,
        _ settings: MonitorSettings
    ) -> (entry: MonitorEntry, monitor: NodeMonitor)? {
        guard var entry = self.probeMonitor(node, keys: .roleMonitor, named: role),
            case .probe(let checked) = entry.way
        else {
            return nil
        }
        entry.roles = [role]
        return (
            entry,
            entry.applied(
                to: NodeMonitor(
                    probe: checked.probe,
                    healthy: checked.healthy,
                    outputs: checked.outputs,
                    maxOutput: checked.maxOutput
                ),
                settings
            )
        )
    }

    private func probeMonitor(_ node: YAMLNode, keys: KeyTable, named defaultName: Spanned<String>?) -> MonitorEntry? {
        guard var reader = MappingReader(node, what: "a monitor", keys: keys, sink: self.sink) else {
            return nil
        }
        defer { reader.finish() }
        let name = reader.text("name").flatMap { self.name($0, "monitor") }
        let every = self.span("interval", orSeconds: "interval_seconds", &reader)
        let timeout = self.span("timeout", orSeconds: "timeout_seconds", &reader)
        let isOptional = reader.flag("optional")
        let roles = (keys.contains("roles") ? reader.texts("roles") ?? [] : []).compactMap { self.name($0, "role") }
        let syntax = MonitorSyntax(&reader)
        let (checked, problems) = CheckedMonitor.check(syntax)
        for problem in problems {
            self.sink.report(problem)
        }
        guard let checked, let method = syntax.method else {
            return nil
        }
        if checked.healthy == nil, checked.symptoms == nil, checked.probe.descriptor.health == nil {
            self.sink.report(.monitorWithoutCondition(method.value, at: method.span))
        }
        if checked.probe.descriptor == .kubernetes {
            self.ownMonitors.podMonitorSpans.append(method.span)
        }
        // The default monitors that a controller also has are named after their probes.
        let usual = Spanned(checked.probe.method + (checked.symptoms == nil ? "" : "_symptoms"), at: method.span)
        return MonitorEntry(
            way: .probe(checked),
            name: name ?? defaultName ?? usual,
            every: every,
            timeout: timeout,
            isOptional: isOptional,
            roles: roles
        )
    }

    // MARK: All nodes

    /// Gives each node its own monitors, or else the global ones, or else the default one.
    func withMonitors(_ inventory: Inventory, _ general: [MonitorEntry]?, _ settings: MonitorSettings) -> Inventory {
        var inventory = inventory
        for entry in (general ?? []) + self.ownMonitors.entries.sorted(by: { $0.key < $1.key }).flatMap(\.value)
        where !entry.isBuiltIn {
            self.checkTimes(of: entry, settings)
            self.checkRoles(of: entry, inventory)
        }
        if inventory.kubernetes == nil {
            for span in self.ownMonitors.podMonitorSpans {
                self.sink.report(.noKubernetes(at: span))
            }
        }
        defer { self.reportMissingPorts() }
        var isUsed = [Bool](repeating: false, count: general?.count ?? 0)
        // Each assignment to the inventory's nodes sorts them.
        var nodes = inventory.nodes
        for (index, node) in inventory.nodes.enumerated() {
            let own = self.ownMonitors.entries[node.name]
            guard let entries = own ?? general else {
                continue
            }
            let written = entries.filter { !$0.isBuiltIn && $0.isFor(node) }
            var monitors: [NodeMonitor] = []
            var advisory: NodeMonitor?
            var symptomMonitors: [NodeMonitor] = []
            // Monitors of symptoms do not replace the default monitor.
            var hasEntry = own.map { $0.isEmpty || !$0.allSatisfy(\.reportsSymptoms) } ?? false
            var names: [String: SourceSpan] = [:]
            for (number, entry) in entries.enumerated() where entry.isFor(node) {
                guard let entry = entry.isBuiltIn ? entry.yielding(to: written, on: node) : entry else {
                    continue
                }
                guard let monitor = self.monitor(entry, of: node, in: inventory, settings, isOwn: own != nil) else {
                    continue
                }
                if own == nil {
                    isUsed[number] = true
                }
                if case .word(let word) = entry.way, word.isAdvisory(for: node, in: inventory) {
                    advisory = monitor
                    continue
                }
                hasEntry = hasEntry || monitor.symptoms == nil
                if let first = names.updateValue(entry.name.span, forKey: monitor.name) {
                    self.sink.reportOnce(
                        .duplicateMonitor(monitor.name, node.name.text, at: entry.name.span, first: first)
                    )
                    continue
                }
                guard let symptoms = monitor.symptoms else {
                    monitors.append(monitor)
                    continue
                }
                symptomMonitors.append(monitor)
                for symptom in symptoms {
                    if let first = names.updateValue(entry.name.span, forKey: symptom.factName) {
                        self.sink.reportOnce(
                            .duplicateSymptom(symptom.name, node.name.text, at: entry.name.span, first: first)
                        )
                    }
                }
            }
            nodes[index].symptomMonitors = symptomMonitors.isEmpty ? nil : symptomMonitors
            // Entries for other nodes do not affect this one.
            if hasEntry {
                nodes[index].monitors = monitors
                nodes[index].monitor = monitors.first?.probe
            }
            if let advisory {
                Self.add(advisory: advisory, to: &nodes[index])
            }
        }
        for index in nodes.indices where nodes[index].has(.kraftController) {
            Self.addQuorumMonitor(to: &nodes[index])
        }
        for node in nodes {
            self.checkNames(ofSymptomMonitorsOn: node, self.ownMonitors.entries[node.name] ?? general ?? [])
        }
        inventory.nodes = nodes
        for (entry, isUsed) in zip(general ?? [], isUsed) where !isUsed {
            if case .word(let word) = entry.way {
                self.sink.report(.methodForNoNode(entry.name.value, word.needs, at: entry.name.span))
            }
        }
        return inventory
    }

    /// Adds an optional monitor to those that decide the node's health, unless its name is taken.
    private static func add(advisory: NodeMonitor, to node: inout Node) {
        var (advisory, monitors) = (advisory, node.allMonitors)
        guard !monitors.contains(where: { $0.title == advisory.name }) else {
            return
        }
        advisory.isOptional = true
        for index in monitors.indices { monitors[index].name = monitors[index].title }
        node.monitors = monitors + [advisory]
    }

    /// Refuses a name that one of the node's default monitors has, because results are routed by name.
    private func checkNames(ofSymptomMonitorsOn node: Node, _ entries: [MonitorEntry]) {
        for entry in entries
        where entry.reportsSymptoms && entry.isFor(node)
            && node.allMonitors.contains(where: { $0.name == entry.name.value })
        {
            let help = "a default monitor of \(node.name) has this name; choose another"
            self.sink.reportOnce(.badValue("name", "'\(entry.name.value)'", at: entry.name.span, help: help))
        }
    }

    /// A controller without a leader keeps its port open, so every monitored controller is also asked about its quorum.
    private static func addQuorumMonitor(to node: inout Node) {
        var monitors = node.allMonitors
        let asksController = monitors.contains { monitor in
            if case .kafka(let ask) = monitor.probe { node.isProbedAsController(asking: ask) } else { false }
        }
        guard !monitors.isEmpty, !asksController, !monitors.contains(where: { $0.name == "quorum" }),
            node.isControllerWithoutPort || node.ports[node.kafkaPortName(asking: [.quorum])] != nil
        else {
            return
        }
        if monitors[0].name.isEmpty {
            monitors[0].name = monitors[0].title
        }
        // A site that watches controllers only by other means, such as metrics, may not be able to reach their listeners.
        let isOptional = !monitors.contains { ["socket", "kafka"].contains($0.probe.method) }
        node.monitors = monitors + [NodeMonitor(name: "quorum", probe: .kafka(ask: [.quorum]), isOptional: isOptional)]
    }

    private func monitor(
        _ entry: MonitorEntry,
        of node: Node,
        in inventory: Inventory,
        _ settings: MonitorSettings,
        isOwn: Bool
    ) -> NodeMonitor? {
        var monitor: NodeMonitor
        switch entry.way {
        case .word(let word):
            guard let known = word.monitor(of: node, in: inventory) else {
                if isOwn {
                    self.sink.report(.methodForNoNode(entry.name.value, word.needs, at: entry.name.span))
                }
                return nil
            }
            monitor = known
        case .probe(let checked):
            monitor = NodeMonitor(
                probe: checked.probe,
                healthy: checked.healthy,
                outputs: checked.outputs,
                maxOutput: checked.maxOutput
            )
            monitor.symptoms = checked.symptoms
            if case .generic(let call) = checked.probe, call.exposesPassword(to: node.host) {
                self.sink.reportOnce(.plainRedisLogin(at: entry.name.span))
            }
            if let port = checked.probe.port(of: node), node.port(named: port) == nil {
                self.ownMonitors.missingPorts[port, default: (entry.name.span, [])].nodes.append(node)
            }
        }
        return entry.applied(to: monitor, settings)
    }

    private func reportMissingPorts() {
        for (port, missing) in exchange(&self.ownMonitors.missingPorts, with: [:]).sorted(by: { $0.key < $1.key }) {
            let (names, known) = (Set(missing.nodes.map(\.name)), Set(missing.nodes.flatMap(\.ports.keys)))
            self.sink.reportOnce(.monitorOfNoPort(port, names.sorted(), known: known.sorted(), at: missing.span))
            var (left, taken) = (names, [String: Set<Int>]())
            for node in missing.nodes where left.remove(node.name) != nil {
                if let entry = Addition.entry(forPort: port, avoiding: taken[node.host] ?? []) {
                    taken[node.host, default: []].insert(entry.number)
                    self.additions.ofNodes[node.name.text, default: []].append(entry.text)
                }
            }
        }
    }

    private func checkTimes(of entry: MonitorEntry, _ settings: MonitorSettings) {
        let every = entry.every?.value ?? settings.every
        if let timeout = entry.timeout, timeout.value >= every {
            self.sink.report(
                .timeoutExceedsInterval(timeout.value, every, at: timeout.span, interval: entry.every?.span)
            )
        }
    }

    private func checkRoles(of entry: MonitorEntry, _ inventory: Inventory) {
        let known = Set(inventory.nodes.flatMap(\.roles)).sorted()
        for role in entry.roles where !known.contains(role.value) {
            self.sink.report(.monitorOfNoRole(role.value, known: known, at: role.span))
        }
    }
}

extension MonitorEntry {
    /// The monitor with this entry's name and timing.
    fileprivate func applied(to monitor: NodeMonitor, _ settings: MonitorSettings) -> NodeMonitor {
        var monitor = monitor
        monitor.name = self.name.value
        monitor.every = self.every?.value
        monitor.timeout =
            self.timeout?.value ?? self.every.map { min(settings.timeout, Milliseconds($0.value.count * 4 / 5)) }
        monitor.isOptional = self.isOptional
        return monitor
    }

    fileprivate var reportsSymptoms: Bool {
        if case .probe(let checked) = self.way { checked.symptoms != nil } else { false }
    }

    fileprivate var symptomNames: [String] {
        if case .probe(let checked) = self.way { checked.symptoms?.map(\.name) ?? [] } else { [] }
    }

    /// Returns a built-in entry without the symptoms that the site reports itself, or `nil` if nothing remains to probe.
    fileprivate func yielding(to written: [MonitorEntry], on node: Node) -> MonitorEntry? {
        guard case .probe(var checked) = self.way, !written.contains(where: { $0.name.value == self.name.value }),
            checked.probe.descriptor != .kafkaStorage || node.labels["log_dirs"] != nil
        else {
            return nil
        }
        let taken = Set(written.flatMap(\.symptomNames))
        checked.symptoms?.removeAll { taken.contains($0.name) }
        var entry = self
        entry.way = .probe(checked)
        return checked.symptoms?.isEmpty == false ? entry : nil
    }

    fileprivate func isFor(_ node: Node) -> Bool {
        self.roles.isEmpty || self.roles.contains { node.roles.contains($0.value) }
    }
}

extension ProbeSpecification {
    /// Returns the node's port that the probe connects to.
    fileprivate func port(of node: Node) -> String? {
        switch self {
        case .tcp(let port): port
        case .zookeeper: "client"
        case .kafka(let ask):
            node.isControllerWithoutPort || ask == [.assessment] ? nil : node.kafkaPortName(asking: ask)
        case .http(let question): question.url == nil ? question.port : nil
        case .generic(let call): call.nodePort
        case .ssh: nil
        }
    }
}

extension DiagnosticSink {
    /// Reports a diagnostic unless it is a duplicate, because the same list is read for many nodes.
    fileprivate func reportOnce(_ diagnostic: Diagnostic) {
        if !self.diagnostics.contains(where: { $0.code == diagnostic.code && $0.span == diagnostic.span }) {
            self.report(diagnostic)
        }
    }
}
