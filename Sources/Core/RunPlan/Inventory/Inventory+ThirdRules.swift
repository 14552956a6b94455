// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The rule for ``RunAction/knownUnits``, which only the stored plans of version 0.3.0 have.
extension Inventory {
    /// Whether these systemd units are known to differ from every unit that serves a role on the node's host.
    ///
    /// The service's name, or a part of its unit's name, may be an alias.
    package func areOtherUnits(_ units: [String], on node: Node) -> Bool {
        guard node.pod == nil, !self.ownServices(of: node).isEmpty else {
            return false
        }
        return self.nodes.lazy.filter { $0.host == node.host }.allSatisfy { neighbor in
            self.ownServices(of: neighbor).allSatisfy { name in
                guard let own = self.service(name, on: neighbor)?.driver(for: .stop)?.unit else {
                    return false
                }
                return !units.contains { $0 == name || own.contains($0) }
            }
        }
    }
}
