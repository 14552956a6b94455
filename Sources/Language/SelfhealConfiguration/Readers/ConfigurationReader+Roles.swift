// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML
import WatchSettings

/// Reads `roles:`, in which a configuration declares the traits of its own roles.
extension ConfigurationReader {
    private struct DeclaredRole {
        let traits: RoleTraits
        let name: Spanned<String>
        let service: Spanned<String>?
        let monitor: MonitorEntry?
    }

    /// Adds the declared roles to the inventory, and gives every node its monitors, those of its roles first.
    func withRoles(
        _ reader: MappingReader,
        _ inventory: Inventory,
        _ general: [MonitorEntry]?,
        _ settings: MonitorSettings
    ) -> Inventory {
        let declared = (reader.named("roles", "a mapping of roles to their traits") ?? []).compactMap {
            self.role($0.name, $0.value, settings)
        }
        let monitors = declared.compactMap(\.monitor)
        var inventory = self.withMonitors(inventory, monitors.isEmpty ? general : monitors + (general ?? []), settings)
        inventory.roles = declared.isEmpty ? nil : declared.map(\.traits).sorted { $0.name < $1.name }
        // A node or a monitor that could not be read would be reported again as missing.
        for role in self.sink.diagnostics.hasErrors ? [] : declared {
            self.check(role, in: inventory)
        }
        return inventory
    }

    private func role(_ name: Spanned<String>, _ node: YAMLNode, _ settings: MonitorSettings) -> DeclaredRole? {
        guard RoleTraits.builtIn(named: name.value) == nil else {
            self.sink.report(.builtInRoleDeclared(name))
            return nil
        }
        guard self.name(name, "role") != nil,
            let reader = MappingReader(node, what: "the role '\(name.value)'", keys: .roleTraits, sink: self.sink)
        else {
            return nil
        }
        defer { reader.finish() }
        let service = reader.text("service")
        let hasQuorum = reader.flag("quorum")
        let isStateless = reader.flag("stateless")
        if hasQuorum, isStateless {
            self.sink.report(.statelessQuorum(name))
        }
        let monitor = reader.take("monitor").flatMap { self.monitor($0, ofRole: name, settings) }
        return DeclaredRole(
            traits: RoleTraits(
                name: name.value,
                service: service?.value,
                monitor: monitor?.monitor,
                hasQuorum: hasQuorum,
                isStateless: isStateless
            ),
            name: name,
            service: service,
            monitor: monitor?.entry
        )
    }

    /// Reports a declaration that would silently have no effect, or make the guard rail refuse every command.
    private func check(_ role: DeclaredRole, in inventory: Inventory) {
        let members = inventory.nodes.filter { $0.has(role.traits) }
        if members.isEmpty {
            let known = Set(inventory.nodes.flatMap(\.roles)).sorted()
            self.sink.report(.monitorOfNoRole(role.name.value, known: known, at: role.name.span))
        }
        if let service = role.service,
            let node = members.first(where: { !($0.services + inventory.services).map(\.name).contains(service.value) })
        {
            let help = "add 'services: { \(service.value): systemctl }', or correct the name"
            self.sink.report(.lacking("the commands of this service on \(node.name)", for: service, help: help))
        }
        if role.traits.hasQuorum, let node = members.first(where: { $0.isVoter && $0.allMonitors.isEmpty }) {
            let help = "the quorum guard rail must see every voter: give the role a 'monitor', or the node a 'port'"
            self.sink.report(.lacking("a monitor of \(node.name)", for: role.name, help: help))
        }
    }
}

extension KeyTable {
    static let roleTraits = KeyTable(
        "role_traits",
        [
            Key("service", .text, "The service whose process makes a node a member of the role."),
            Key("quorum", .flag, default: false, "Whether the quorum guard rail protects a majority of its voters."),
            Key(
                "stateless",
                .flag,
                default: false,
                "Whether a start or restart of its service cannot harm data, so that repair_service may act alone."
            ),
            Key("monitor", .table(.roleMonitor), "A monitor of its nodes, unless they have their own 'monitors'."),
        ]
    )
}

extension Diagnostic {
    static func statelessQuorum(_ name: Spanned<String>) -> Self {
        Self(
            code: Code(583),
            severity: .error,
            message: "the role '\(name.value)' cannot be stateless, because the members of a quorum keep data",
            span: name.span,
            help: "delete 'stateless: true'; an approver is then asked before a member is started"
        )
    }

    static func builtInRoleDeclared(_ name: Spanned<String>) -> Self {
        Self(
            code: Code(583),
            severity: .error,
            message: "the role '\(name.value)' is built in, and its traits cannot be changed",
            span: name.span,
            help: "delete this entry; to monitor its nodes differently, use 'monitoring: { monitors: … }'"
        )
    }
}
