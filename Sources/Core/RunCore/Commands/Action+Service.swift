// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
package import RunPlan
package import RunVocabulary

/// Determines how an action affects the service that makes its node a member or broker, for simulated clusters.
extension Action {
    /// Returns the inventory's services that this command controls, each with its verb.
    package func services(in inventory: Inventory) -> [(name: String, verb: ServiceVerb)] {
        guard case .arguments(let words) = self.command, let node = self.target.flatMap({ inventory[$0] }) else {
            return []
        }
        let ofPod = node.pod == nil ? [] : inventory.traits(of: node).compactMap(\.service)
        return (ofPod + (node.services + inventory.services).map(\.name)).flatMap { name in
            ServiceVerb.allCases.filter { inventory.command(of: name, $0, on: node) == words }.map { (name, $0) }
        }
    }

    /// Whether the action starts or stops a service other than the node's own (`zookeeper` on a member, `kafka` on a
    /// broker).
    ///
    /// A service with a similar name counts as the node's own. If the node's service has another name, it cannot be
    /// identified, and every service counts.
    package func controlsOtherService(in inventory: Inventory) -> Bool {
        guard [.starts, .stops, .restarts].contains(self.effectClass), let node = self.target.flatMap({ inventory[$0] })
        else {
            return false
        }
        let own = inventory.traits(of: node).compactMap(\.service).filter { name in
            (node.services + inventory.services).contains { $0.name == name }
        }
        guard !own.isEmpty, own.count == node.roles.count else {
            return false
        }
        let names = self.services(in: inventory).map(\.name)
        return !names.isEmpty && !names.contains { name in own.contains { name.contains($0) || $0.contains(name) } }
    }

    /// Whether the node is its target, or part of what it sends.
    package func names(_ node: NodeName) -> Bool {
        let texts: [String] =
            switch self.command {
            case .arguments(let words): words
            case .script(_, let environment): environment.map(\.value) + (self.setting.scriptFile?.arguments ?? [])
            case .request(let request): [request.url, request.body?.value ?? ""]
            }
        return self.target == node || texts.contains { $0.contains(node.text) }
    }

    package func effectOnNode(in inventory: Inventory) -> EffectClass {
        self.dependents.isEmpty && self.controlsOtherService(in: inventory) ? .changes : self.effectClass
    }
}
