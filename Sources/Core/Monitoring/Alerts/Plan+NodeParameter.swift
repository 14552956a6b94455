// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan

extension Plan {
    /// Returns the name of the first parameter that can name this node, or `nil`.
    ///
    /// A parameter names nodes by its type, by its use in `targets`, or by getting the node of a trigger with `for_each`.
    package func parameter(taking node: Node) -> String? {
        let roles = self.selections.compactMap(\.role)
        let isRelated = roles.isEmpty || roles.contains(where: node.roles.contains)
        let supplied = self.triggers.flatMap { trigger -> [String] in
            let name = trigger.forEach.map { "\($0.name).name" }
            return (trigger.parameters ?? []).filter { $0.value.text == name }.map(\.name)
        }
        let parameter = self.parameters.first { parameter in
            guard parameter.isFixed != true else {
                return false
            }
            switch parameter.kind {
            case .node(let role), .nodes(let role): return role.map(node.roles.contains) ?? true
            default: break
            }
            let selections = self.selections.filter { $0.nodeParameters.contains(parameter.name) }
            return selections.isEmpty
                ? isRelated && supplied.contains(parameter.name)
                : selections.contains { $0.role.map(node.roles.contains) ?? isRelated }
        }
        return parameter?.name
    }
}
