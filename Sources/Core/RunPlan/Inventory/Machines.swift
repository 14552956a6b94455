// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

extension Node {
    /// Whether both nodes declare the same machine, or else have the same SSH endpoint.
    ///
    /// The address alone proves nothing, because containers and forwarded ports share one.
    func sharesMachine(with other: Node) -> Bool {
        if let name = self.machine, let otherName = other.machine {
            return name == otherName
        }
        guard let ssh = self.ssh, let otherSSH = other.ssh else {
            return false
        }
        return ssh.port == otherSSH.port && ssh.address.lowercased() == otherSSH.address.lowercased()
            && ssh.jumps?.last?.access.address == otherSSH.jumps?.last?.access.address
    }

    /// A short digest of the node's address, ports and roles, by which it is recognized under a new name.
    package var identity: String {
        let ports = self.ports.values.sorted().map(String.init) + [self.ssh.map { "ssh \($0.port)" } ?? ""]
        let words = [self.host.lowercased()] + ports + self.roles.sorted()
        return String(ContentDigest(ofCanonical: .array(words.map(JSON.string))).hexadecimal.prefix(12))
    }
}

extension Inventory {
    /// Returns a node, followed by the others on its machine.
    package func nodes(onMachineOf name: NodeName) -> [Node] {
        guard let node = self[name] else {
            return []
        }
        return [node] + self.nodes.filter { $0.name != name && $0.sharesMachine(with: node) }
    }

    /// Returns the nodes on the machines of some nodes, and the voters of their quorums.
    package func nodes(sharingFateWith names: [NodeName]) -> [NodeName] {
        let nodes = names.flatMap(self.nodes(onMachineOf:))
        let voters = nodes.flatMap { node in self.quorums(of: node).flatMap(self.cluster(of: node).voters) }
        return (nodes + voters).map(\.name)
    }
}

extension PlanAction {
    /// Whether its effect applies to every node on the target's machine.
    package var affectsMachine: Bool {
        if case .run(let action) = self { action.affectsMachine == true } else { false }
    }
}
