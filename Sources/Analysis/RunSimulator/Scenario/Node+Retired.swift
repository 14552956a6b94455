// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan

extension Node {
    /// Gives a node with the role `retired_zookeeper` the id, port and monitor that its configuration must have.
    func configuredIfRetired(id: Int) -> Node {
        guard self.roles.contains("retired_zookeeper") else {
            return self
        }
        var node = self
        node.id = id
        node.ports = ["main": 2181]
        node.dataDir = "/var/lib/zookeeper"
        node.monitor = .tcp(port: "main")
        return node
    }
}
