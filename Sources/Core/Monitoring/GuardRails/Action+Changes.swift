// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunCore
package import RunPlan
package import RunVocabulary

extension Action {
    /// What counts as changed by it; nothing for what only reads, and for commands on the engine's own machine.
    ///
    /// A request changes the node that it is sent to. A host that is no node of the inventory is a target all the same, and counts by its name.
    package func changedTarget(in inventory: Inventory) -> NodeName? {
        guard self.effectClass.changesTheWorld else {
            return nil
        }
        guard case .request(let request) = self.command else {
            return self.target
        }
        return self.changedNodes(in: inventory).first?.name ?? NodeName(request.host)
    }

    /// The same as nodes; of those that share the host of a request one of each kind, for nobody can tell which is meant.
    package func changedNodes(in inventory: Inventory) -> [Node] {
        guard case .request(let request) = self.command else {
            return self.changedTarget(in: inventory).flatMap { inventory[$0] }.map { [$0] } ?? []
        }
        var kinds: Set<[String]> = []
        let host = request.host
        let nodes = inventory.nodes.filter { $0.host.lowercased() == host && kinds.insert($0.roles).inserted }
        return self.effectClass.changesTheWorld ? nodes : []
    }
}

extension Action.Request {
    /// The host in the address, without user, port and brackets.
    fileprivate var host: String {
        let afterScheme = self.url.firstRange(of: "://").map { self.url[$0.upperBound...] } ?? self.url[...]
        let authority = afterScheme.prefix { !"/?#".contains($0) }
        let place = authority.lastIndex(of: "@").map { authority[authority.index(after: $0)...] } ?? authority
        let host = place.first == "[" ? place.dropFirst().prefix { $0 != "]" } : place.prefix { $0 != ":" }
        return host.lowercased()
    }
}
