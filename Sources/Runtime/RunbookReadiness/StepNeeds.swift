// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunCore
import RunPlan
import RunVocabulary

/// Derives the needs of one step.
struct StepNeeds {
    /// The settings that name a server's configuration file; a label of the same name overrides each.
    private static let fileSettings = ["server_config", "zookeeper_config"]
    /// The tools that have no use in ZooKeeper mode.
    private static let kraftTools: Set = ["kafka-storage", "kafka-metadata-quorum"]

    let step: PlanPreview.Step
    /// The settings of the runbook that has the step.
    let settings: [PlanSetting]
    /// Its parameters, as far as they are known.
    let parameters: [String: Fact]
    let inventory: Inventory
    let followsChange: Bool

    var all: [Need] {
        // A runbook for both modes may decide by a probe, which a preview cannot follow.
        if !Self.kraftTools.isDisjoint(with: self.step.state.uses ?? []), self.isZooKeeperMode {
            return []
        }
        let nodes = (self.step.targets?.candidates ?? []).compactMap { self.inventory[$0] }
        var commands: [NodeName: [(Action.Command, Action.Setting)]] = [:]
        for preview in self.step.commands {
            preview.target.map { commands[$0, default: []].append((preview.command, preview.setting)) }
        }
        for preview in self.step.possible {
            for target in preview.targets {
                commands[target, default: []].append((preview.command, preview.setting))
            }
        }
        let needs = nodes.flatMap {
            self.needs(ofCommands: commands[$0.name] ?? [], on: $0) + self.needsOfProbe(on: $0)
        }
        return needs + needs.filter { $0.user != nil }.map { Need(node: $0.node, kind: .user, user: $0.user) }
    }

    var mayCreateFiles: Bool {
        if case .service? = self.action?.command { false } else { self.action?.fullEffect.isMutating == true }
    }

    private var isZooKeeperMode: Bool {
        !self.inventory.voters(of: .zookeeper).isEmpty && self.inventory.voters(of: .kraftController).isEmpty
    }

    private var action: RunAction? {
        if case .run(let action) = self.step.state.action { action } else { nil }
    }

    // MARK: Commands and probes

    private func needs(ofCommands commands: [(Action.Command, Action.Setting)], on node: Node) -> [Need] {
        guard let action = self.action else {
            return []
        }
        if case .service(let name, let verb) = action.command {
            let dependents = verb.effect.takesDown ? self.dependents(of: name, on: node) : []
            // The step's own user replaces the rights that the service is configured with.
            guard case .user(let become)? = action.become else {
                return self.service(name, verb == .status ? .read : .change, on: node) + dependents
            }
            return dependents
                + self.service(name, .read, on: node).flatMap {
                    [$0, Need(node: $0.node, kind: .user, user: become.user)]
                }
        }
        let kinds = commands.flatMap { command, setting -> [Need.Kind] in
            if let file = setting.file {
                return file.operation == .write && Self.isKnown(file.path) ? [.destination(file.path)] : []
            }
            // The step's directory and PATH would decide which program it is.
            guard case .arguments(let words) = command,
                words.first?.hasPrefix("/") == true
                    || setting.directory == nil && !setting.environment.contains(where: { $0.name == "PATH" })
            else {
                return []
            }
            return Self.program(of: words)
        }
        return self.shell(kinds, uses: self.step.state.uses, as: action.become, effect: action.fullEffect, on: node)
    }

    private func needsOfProbe(on node: Node) -> [Need] {
        switch self.step.state.action.probe {
        case .ssh(_, let become)?:
            let kinds = Self.program(of: self.step.probeCommand ?? [])
            guard self.action != nil else {
                return self.shell(kinds, uses: self.step.state.uses, as: become, effect: .reads, on: node)
            }
            return self.shell(kinds, uses: nil, as: become, effect: nil, on: node)
        case .kafka(let queries)? where node.has(.kafkaBroker):
            return queries.map { Need(node: node.name, kind: .query($0.rawValue)) }
        case .generic(let call)? where call.descriptor == .service:
            let name = call.texts["name"].map(\.cel.soleLiteral) ?? self.inventory.ownServices(of: node).first
            return name.map { self.service($0, .read, on: node) } ?? []
        case .generic(let call)? where call.descriptor == .kafkaStorage && node.ssh != nil:
            let kind = Need.Kind.directories(key: "log_dirs", paths: node.labels["log_dirs"] ?? "", .read)
            return [Need(node: node.name, kind: kind, user: self.user(nil, .files, on: node), tools: .files)]
        default: return []
        }
    }

    private func dependents(of name: String, on node: Node) -> [Need] {
        let hasUnit = self.inventory.cluster(of: node).service(name, on: node)?.unit != nil
        return hasUnit ? self.service(name, .read, on: node).map { Need(node: $0.node, kind: .dependents(name)) } : []
    }

    /// The preflight checks report a missing definition or missing SSH access, and pods have their own check.
    private func service(_ name: String, _ access: Need.Access, on node: Node) -> [Need] {
        let cluster = self.inventory.cluster(of: node)
        guard node.ssh != nil, cluster.pod(running: name, on: node) == nil,
            let service = cluster.service(name, on: node)
        else {
            return []
        }
        // Computed targets are only an upper bound, which can include the servers of another role.
        if case .computed? = self.step.targets, let role = RoleTraits.builtIn.first(where: { $0.service == name }),
            !node.has(role), RoleTraits.builtIn.contains(where: node.has)
        {
            return []
        }
        return [Need(node: node.name, kind: .service(service.name, access))]
    }

    /// Returns the needs of a command, script or `ssh` probe; `effect` is `nil` for the probe of a `verify`.
    private func shell(
        _ kinds: [Need.Kind],
        uses: [String]?,
        as become: BecomeChoice?,
        effect: EffectClass?,
        on node: Node
    ) -> [Need] {
        let tools = uses.map { self.tools($0) }
        let isLocal = tools?.site(on: node, in: self.inventory.cluster(of: node)).isLocal == true
        guard node.ssh != nil || isLocal else {
            return []
        }
        let user = isLocal ? nil : self.user(become, tools, on: node)
        var needs = user.map { [Need(node: node.name, kind: .user, user: $0)] } ?? []
        for kind in effect.map({ self.data(of: node, effect: $0) }) ?? [] where !isLocal {
            needs.append(Need(node: node.name, kind: kind, user: user, tools: tools.map { _ in .files }))
        }
        guard let tools else {
            let followsChange = self.followsChange || effect == nil && self.mayCreateFiles
            return needs + kinds.map { Need(node: node.name, kind: $0, user: user, followsChange: followsChange) }
        }
        var own = tools.names.map { Need.Kind.tool($0) }
        // kafka-storage works without the cluster.
        if tools.names.contains(where: { $0 != "kafka-storage" }) {
            own += tools.commandConfig.isEmpty ? [] : [.file(setting: "command_config", path: tools.commandConfig)]
            own.append(.connection)
        }
        let place = self.tools(isLocal ? [] : [KafkaTools.filesEntry])
        return needs + own.map { Need(node: node.name, kind: $0, user: user, tools: place) }
    }

    /// Returns the node's directories and properties file, as far as the step passes them to its command.
    private func data(of node: Node, effect: EffectClass) -> [Need.Kind] {
        let state = self.step.state
        var kinds: [Need.Kind] = []
        if state.sends("target", "labels", "log_dirs") {
            let paths = node.labels["log_dirs"] ?? ""
            kinds.append(.directories(key: "log_dirs", paths: paths, effect.isMutating ? .change : .read))
        }
        // A backup is a change, but only reads these.
        let access: Need.Access = effect == .wipes ? .change : .read
        if state.sends("target", "labels", "metadata_dir"), let path = node.labels["metadata_dir"] {
            kinds.append(.directories(key: "metadata_dir", paths: path, access))
        }
        if state.sends("target", "data_dir"), let path = node.dataDir {
            kinds.append(.directories(key: "data_dir", paths: path, access))
        }
        if state.sends("parameters", "metadata_folder"), let path = self.parameters["metadata_folder"]?.text {
            kinds.append(.directories(key: "metadata_folder", paths: path, access))
        }
        if state.sends("parameters", "backup_folder"), let path = self.parameters["backup_folder"]?.text {
            kinds += effect.isMutating ? [.backupFolder(path)] : []
        }
        for setting in self.settings
        where Self.fileSettings.contains(setting.name) && state.sends("settings", setting.name) {
            kinds.append(.file(setting: setting.name, path: node.labels[setting.name] ?? setting.value.text))
        }
        return kinds
    }

    // MARK: Values

    private func user(_ choice: BecomeChoice?, _ tools: KafkaTools?, on node: Node) -> String? {
        let ofContainer = tools?.site(on: node, in: self.inventory.cluster(of: node)).become
        return node.becoming(choice ?? ofContainer.map { .user($0) }).ssh?.become?.user
    }

    /// Leaves out the runbook's other settings, so that the needs of different runbooks are equal.
    private func tools(_ uses: [String]) -> KafkaTools {
        let settings = KafkaTools.settings.map { standard in
            var setting = standard
            setting.value = self.settings.first { $0.name == standard.name }?.value ?? standard.value
            return setting
        }
        return KafkaTools(uses: uses, settings: settings)
    }

    private static func program(of words: [String]) -> [Need.Kind] {
        guard let first = words.first, first != "sh", !first.hasPrefix("#!"), Self.isKnown(first) else {
            return []
        }
        return [first == "sudo" ? .ownSudo : .program(first)]
    }

    /// Whether a previewed text has no placeholder.
    private static func isKnown(_ text: String) -> Bool {
        !text.isEmpty && !text.contains("${{") && !text.contains("<secret>")
    }
}
