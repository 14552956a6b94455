// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Finds a node's services and their commands.
extension Inventory {
    /// Returns the node's own definition of a service, or else the inventory's.
    package func service(_ name: String, on node: Node) -> Service? {
        if let found = node.services.first(where: { $0.name == name })
            ?? self.services.first(where: { $0.name == name })
        {
            return found
        }
        if name == Service.ownName {
            let own = Set(self.ownServices(of: node)).subtracting([name]).compactMap { self.service($0, on: node) }
            return Set(own).count == 1 ? own.first : nil
        }
        // The controller of a combined node is part of the broker's process.
        guard node.has(.kafkaBroker), node.has(.kraftController), name == RoleTraits.kraftController.service else {
            return nil
        }
        return RoleTraits.kafkaBroker.service.flatMap { self.service($0, on: node) }
    }

    /// Returns the names of the services that the node's roles declare, and of those that are named after a role.
    package func ownServices(of node: Node) -> [String] {
        let declared = self.traits(of: node).compactMap(\.service)
        return declared + node.roles.filter { !declared.contains($0) && self.service($0, on: node) != nil }
    }

    /// Returns the command for a service verb on a node: its pod's, its own, or else the inventory's default.
    package func command(of name: String, _ verb: ServiceVerb, on node: Node) -> [String]? {
        if let pod = self.pod(running: name, on: node) {
            return pod.command(verb)
        }
        guard let service = self.service(name, on: node), let words = service.commands[verb.rawValue] else {
            return nil
        }
        return service.usesSudo == true ? service.prefix(for: verb, on: node) + words : words
    }

    /// Returns the command that prints the end of a service's log: the configured one, or its manager's.
    package func logsCommand(of name: String, on node: Node) -> [String]? {
        guard let service = self.service(name, on: node) else {
            return nil
        }
        let recognized = ServiceVerb.allCases.lazy.compactMap { verb in
            service.commands[verb.rawValue].flatMap { ServiceDriver(command: $0) }
        }
        return service.commands[Service.logsKey] ?? (service.driver ?? recognized.first)?.logsCommand
    }

    /// Returns the node's own services, or if none of them is defined, all that it could run.
    package func possibleServices(of node: Node) -> [Service] {
        let own = self.ownServices(of: node).compactMap { self.service($0, on: node) }
        return own.isEmpty ? node.services + self.services : own
    }
}

extension Service {
    /// The name that stands for the one service of a node's roles, unless a service has that name.
    package static let ownName = "own"
}

extension Inventory {
    /// Whether a node has a monitor and one service of its own.
    package func hasService(_ node: Node) -> Bool {
        let cluster = self.members?.first { $0.home == node.cluster } ?? self
        return !node.allMonitors.isEmpty && cluster.service(Service.ownName, on: node) != nil
    }

    /// Returns a service's name for messages, in which the word for a node's own one would mean nothing.
    package func title(ofService name: String, on node: Node?) -> String {
        guard name == Service.ownName else {
            return name
        }
        return node.flatMap { self.service(name, on: $0)?.name }.flatMap { $0 == name ? nil : $0 } ?? "the service"
    }
}
