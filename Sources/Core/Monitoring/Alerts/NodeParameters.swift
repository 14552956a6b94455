// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunPlan
import RunVocabulary

/// Maps label values such as `kafka1.example.com:7071` to node names, for the parameters that a runbook uses as node names.
///
/// A parameter is a node name if it is an entry of `nodes:` in `targets`, is compared with a `.name`, or is passed to such a
/// parameter of a called runbook. Other parameters get the label unchanged.
package struct NodeParameters: Hashable, Sendable {
    private struct Candidate: Hashable, Sendable {
        let name: String
        let roles: [String]
        let ports: Set<Int>
    }

    private var names: Set<String> = []
    /// The parameters in the runbook's own `targets`, with the roles of those selections; `nil` stands for any role.
    private var targets: [String: Set<String?>] = [:]
    /// The parameters of the types `node` and `nodes`, and the inventory if there are any.
    private var declared: [String: PlanParameter] = [:]
    private var inventory: Inventory?
    /// The nodes by their normalized names and hosts.
    private var nodes: [String: [Candidate]] = [:]

    package init(of plan: Plan, in inventory: Inventory) {
        let given = Set((plan.alerts ?? []).flatMap(\.parameters).map(\.name))
        guard !given.isEmpty else {
            return
        }
        for selection in plan.selections {
            for name in selection.nodeParameters {
                self.targets[name, default: []].insert(selection.role)
            }
        }
        for parameter in plan.parameters where parameter.kind.holdsNodes {
            self.declared[parameter.name] = parameter
            self.inventory = inventory
        }
        self.names = plan.nodeParameters.intersection(given)
        for node in self.names.isEmpty ? [] : inventory.nodes {
            let candidate = Candidate(name: node.name.text, roles: node.roles, ports: Set(node.ports.values))
            for key in Set([node.name.text, node.host].map(Self.normalized)) {
                self.nodes[key, default: []].append(candidate)
            }
        }
    }

    func contains(_ parameter: String) -> Bool {
        self.names.contains(parameter)
    }

    /// The name of the one node that the label selects, or else the label itself.
    func value(of parameter: String, for label: String) -> String {
        guard self.names.contains(parameter) else {
            return label
        }
        func name(_ label: String) -> String {
            let matches = self.matches(of: parameter, for: label)
            return matches.count == 1 ? matches[0] : label
        }
        guard case .nodes? = self.declared[parameter]?.kind, let labels = ParameterText.elements(of: label) else {
            return name(label)
        }
        return ParameterText.text(of: .strings(labels.map(name)))
    }

    /// The reason why a label cannot select a target, or `nil` if it can or is not used as a target.
    func problem(of parameter: String, for label: String) -> String? {
        guard self.targets[parameter] != nil else {
            return nil
        }
        let matches = self.matches(of: parameter, for: label)
        if matches.count < 2, let declared = self.declared[parameter], let inventory = self.inventory {
            let names = Fact.string(self.value(of: parameter, for: label))
            return declared.problem(with: names, in: inventory).map { "cannot be used: \($0)" }
        }
        switch matches.count {
        case 0: return "is not the name or host of any node"
        case 1: return nil
        default: return "matches \(matches.count) nodes (\(matches.prefix(Self.namesShown).joined(separator: ", ")))"
        }
    }

    private static let namesShown = 5

    private func matches(of parameter: String, for label: String) -> [String] {
        if self.nodes[Self.normalized(label)]?.contains(where: { $0.name == label }) ?? false {
            return [label]
        }
        let (host, port) = Self.hostAndPort(label)
        var found = self.nodes[Self.normalized(host)] ?? []
        func narrow(_ fits: (Candidate) -> Bool) {
            found = found.contains(where: fits) ? found.filter(fits) : found
        }
        // Nodes that share a host differ in their ports, and often in their roles.
        narrow { node in port.map(node.ports.contains) ?? false }
        narrow { node in self.targets[parameter, default: []].contains { $0.map(node.roles.contains) ?? true } }
        return found.map(\.name)
    }

    /// Splits `host:port` and `[v6]:port`; a bare host or IPv6 address has no port.
    static func hostAndPort(_ label: String) -> (host: String, port: Int?) {
        var (host, port) = (label[...], Int?.none)
        if let colon = label.lastIndex(of: ":"), let number = UInt16(label[label.index(after: colon)...]),
            !label[..<colon].contains(":") || label[..<colon].hasSuffix("]")
        {
            (host, port) = (label[..<colon], Int(number))
        }
        return (String(host.hasPrefix("[") && host.hasSuffix("]") ? host.dropFirst().dropLast() : host), port)
    }

    /// Removes differences of case, the final dot of a name, and the abbreviations of an IPv6 address.
    static func normalized(_ host: String) -> String {
        let host = String(host.hasSuffix(".") ? host.dropLast() : host[...]).lowercased()
        guard host.contains(":") else {
            return host
        }
        var groups = host.split(separator: ":", omittingEmptySubsequences: false)
        if let gap = groups.firstIndex(where: \.isEmpty) {
            groups.removeAll(where: \.isEmpty)
            groups.insert(contentsOf: Array(repeating: "0", count: max(0, 8 - groups.count)), at: gap)
        }
        return groups.map { UInt16($0, radix: 16).map { String($0, radix: 16) } ?? String($0) }.joined(separator: ":")
    }
}

extension Plan {
    /// The parameters that this runbook, or one that it calls, uses as node names.
    fileprivate var nodeParameters: Set<String> {
        let calls = self.states.compactMap { if case .call(let call) = $0.state.action { call } else { nil } }
        var names = Set((self.selections + calls.flatMap(\.selections)).flatMap(\.nodeParameters))
        // The encoded plan is the only place that lists the expressions of every verb.
        for text in (try? JSONEncoding.encode(self))?.expressionTexts ?? [] {
            let words = text.split { !($0.isLetter || $0.isNumber || "_.=!".contains($0)) }.flatMap {
                $0.replacing("!=", with: "==").replacing("==", with: " == ").split(separator: " ")
            }
            for index in words.indices.dropFirst().dropLast() where words[index] == "==" {
                let sides = [words[index - 1], words[index + 1]]
                if sides.contains(where: { $0.hasSuffix(".name") && $0.parameterName == nil && $0 != "cluster.name" }) {
                    names.formUnion(sides.compactMap(\.parameterName))
                }
            }
        }
        // Each round follows the arguments through one level of calls.
        for _ in calls {
            let arguments = calls.flatMap(\.arguments).filter { names.contains($0.name) }
            names.formUnion(arguments.compactMap { $0.value.text.parameterName })
        }
        return names
    }
}

extension Selection {
    var nodeParameters: [String] {
        (self.computedNodes ?? []).compactMap { $0.cel.soleExpression?.text.parameterName }
    }
}

extension JSON {
    fileprivate var expressionTexts: [String] {
        self["cel"]?.stringValue.map { [$0] }
            ?? (self.arrayValue ?? self.members?.map(\.value) ?? []).flatMap(\.expressionTexts)
    }
}

extension StringProtocol {
    /// `broker` for the expression `parameters.broker`, and `nil` for any other kind of expression.
    fileprivate var parameterName: String? {
        let parts = String(self).filter { !$0.isWhitespace }.split(separator: ".")
        let isPlain = parts.count == 2 && parts[1].allSatisfy { $0.isLetter || $0.isNumber || $0 == "_" }
        return isPlain && parts[0] == "parameters" ? String(parts[1]) : nil
    }
}
