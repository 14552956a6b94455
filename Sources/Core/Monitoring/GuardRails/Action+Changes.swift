// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
package import RunPlan
package import RunVocabulary

extension Action {
    /// Returns the target that the action changes, or `nil` for read-only actions and local commands.
    ///
    /// A request changes the node that it is sent to. A host outside the inventory also counts as a target, under its
    /// host name.
    package func changedTarget(in inventory: Inventory) -> NodeName? {
        guard self.effectClass.isMutating else {
            return nil
        }
        guard case .request(let request) = self.command else {
            return self.target
        }
        return self.changedNodes(in: inventory).first?.name ?? NodeName(request.host)
    }

    /// Returns the nodes that the action changes.
    ///
    /// If several nodes share a request's host, the intended one is ambiguous, so one node of each kind is returned.
    package func changedNodes(in inventory: Inventory) -> [Node] {
        guard case .request(let request) = self.command else {
            guard let target = self.changedTarget(in: inventory) else {
                return []
            }
            let names = [target] + self.dependents.filter { $0 != target }
            return self.affectsMachine ? inventory.nodes(onMachineOf: target) : names.compactMap { inventory[$0] }
        }
        var kinds: Set<[String?]> = []
        let host = request.host
        let nodes = inventory.nodes.filter { node in
            node.host.lowercased() == host && kinds.insert([node.cluster] + node.roles.map(Optional.some)).inserted
        }
        return self.effectClass.isMutating ? nodes : []
    }

    /// Returns the nodes whose holds apply to it: those that it changes, and those that it is known to be about.
    package func concernedNodes(in binding: RunBinding) -> [NodeName] {
        // Outside a loop over nodes, the subjects are those of the `node` parameters, without the lists.
        let isAboutParameters =
            self.target == nil && self.effectClass.isMutating && self.subjects == binding.parameterNodes
        let subjects = isAboutParameters ? binding.allParameterNodes : self.subjects
        return self.changedNodes(in: binding.inventory).map(\.name) + subjects + self.traffic.drained
            + self.traffic.returned
    }
}

extension Action.Request {
    /// The URL's host, without user, port or brackets.
    fileprivate var host: String {
        let afterScheme = self.url.firstRange(of: "://").map { self.url[$0.upperBound...] } ?? self.url[...]
        let authority = afterScheme.prefix { !"/?#".contains($0) }
        let place = authority.lastIndex(of: "@").map { authority[authority.index(after: $0)...] } ?? authority
        let host = place.first == "[" ? place.dropFirst().prefix { $0 != "]" } : place.prefix { $0 != ":" }
        return host.lowercased()
    }
}
