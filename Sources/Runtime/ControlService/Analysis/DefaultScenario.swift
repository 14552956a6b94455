// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVerifier
import RunVocabulary

/// Writes a scenario in which some nodes are killed, health checks pass while a node runs, and every gate is approved, for users to edit.
struct DefaultScenario {
    /// The number of nodes that are taken from each selection.
    private static let nodeLimit = 20
    /// The number of roles in which failures are tried.
    private static let roleLimit = 4

    private let plan: Plan
    private let nodes: [Node]
    private let roles: [RoleTraits]
    private let parameters: [String: Fact]

    init(_ input: AnalysisInput) {
        self.parameters = input.parameters
        let counts = Dictionary(input.plan.selections.map { ($0.name, Self.nodeLimit) }) { $1 }
        let selected = SyntheticInventory.make(
            for: input.plan,
            parameters: input.parameters,
            counts: counts,
            from: input.inventory
        ).nodes
        self.plan = input.plan
        self.nodes = selected.isEmpty ? Array(input.inventory.nodes.prefix(1)) : selected
        self.roles = input.inventory.roles ?? []
    }

    var names: [String] { self.nodes.map(\.name.text) }

    /// The failures to try if no node is down: none, the nodes that parameters name, and then one node and a majority of each role.
    var failures: [[String]] {
        let named = self.names.filter { self.parameters.values.contains(.string($0)) }
        let roles = Set(self.nodes.flatMap(\.roles)).sorted().prefix(Self.roleLimit)
        let groups = roles.map { role in self.nodes.filter { $0.roles.contains(role) }.map(\.name.text) }
        let single = groups.map { Array($0.prefix(1)) }
        let majorities = groups.map { Array($0.prefix($0.count / 2 + 1)) }
        return [[]] + (named.isEmpty ? single + majorities : [named])
    }

    /// Describes the scenario to a user who has not opened it.
    static func assumptions(killing nodes: [String], areDown: Bool) -> [String] {
        let list = nodes.joined(separator: ", ")
        let failure =
            nodes.isEmpty
            ? "no node fails in this scenario"
            : areDown
                ? "this scenario kills the nodes that are down now: \(list)"
                : "no node is down now, so this scenario kills \(list) to make the runbook act"
        return [
            failure,
            "approvers approve, commands succeed without output, and HTTP probes get status 200 from a running node",
            "a probe of anything else that is not simulated is unknown, which usually escalates; give its result under 'answers' in the scenario",
        ]
    }

    func text(killing down: [String]) -> String {
        let (members, brokers) = (self.nodes(in: .zookeeper), self.nodes(in: .kafkaBroker))
        let controllers = self.nodes(in: .kraftController)
        let others = self.nodes.filter { node in !RoleTraits.builtIn.contains { node.roles.contains($0.name) } }
        var lines = ["scenario: current", "cluster:"]
        for (key, nodes) in [("zookeeper", members), ("brokers", brokers), ("nodes", others)] where !nodes.isEmpty {
            lines.append("  \(key):")
            lines += nodes.map {
                "    \(Self.quoted($0.name.text)): \(self.attributes(of: $0, isOther: key == "nodes").text)"
            }
        }
        if !controllers.isEmpty {
            lines.append("  controllers: \(controllers == brokers ? "combined" : String(controllers.count))")
        }
        let people = self.people
        lines += people.isEmpty ? [] : ["people:"] + people
        let answers = self.httpAddresses.map { "  - { http: \(Self.quoted($0)), status: 200 }" }
        lines += answers.isEmpty ? [] : ["answers:"] + answers
        // The scenario names dedicated controllers itself.
        let named = members + brokers + others
        let killed = named.filter { down.contains($0.name.text) }
        func kill(_ node: Node) -> String { "{ at: 0s, kill: \(Self.quoted(node.name.text)) }" }
        if killed.isEmpty {
            lines += named.prefix(1).map { "# timeline: [\(kill($0))]" }
        } else {
            lines += ["timeline:"] + killed.map { "  - \(kill($0))" }
        }
        return (lines + ["start: { at: 1s }\n"]).joined(separator: "\n")
    }

    /// The paths and URLs of HTTP probes that are a literal, one setting or one parameter.
    private var httpAddresses: [String] {
        let settings = (self.plan.settings ?? []).map { ("settings.\($0.name)", $0.value) }
        let values = settings + self.parameters.map { ("parameters.\($0.key)", $0.value) }
        let addresses = self.plan.regions.flatMap(\.states).compactMap { state -> String? in
            let probe: ProbeSpecification? =
                switch state.action {
                case .probe(let action): action.probe
                case .wait(let action): action.probe
                default: nil
                }
            guard case .http(let question)? = probe else {
                return nil
            }
            let text = (question.url ?? question.path)?.text ?? "/"
            guard text.contains("${{") else {
                return text
            }
            return values.first { text.replacing(" ", with: "") == "${{\($0.0)}}" }?.1.text
        }
        return Set(addresses).sorted()
    }

    /// The service that the runbook controls, if there is only one, which is then taken to be the nodes' own process.
    private var soleService: String? {
        var names: Set<String> = []
        for case .run(let action) in self.plan.regions.flatMap(\.states).map(\.action) {
            if case .service(let name, _) = action.command {
                names.insert(name)
            }
        }
        return names.count == 1 ? names.first : nil
    }

    private func nodes(in role: RoleTraits) -> [Node] {
        self.nodes.filter { $0.roles.contains(role.name) }
    }

    private func attributes(of node: Node, isOther: Bool) -> JSON {
        var members: [JSONMember] = []
        if isOther {
            members.append(JSONMember("roles", .array(node.roles.map { .string($0) })))
            if let service = self.roles.first(where: { node.roles.contains($0.name) })?.service ?? self.soleService {
                members.append(JSONMember("service", .string(service)))
            }
        }
        if !node.datacenter.isEmpty {
            members.append(JSONMember("datacenter", .string(node.datacenter)))
        }
        if !node.labels.isEmpty {
            members.append(
                JSONMember(
                    "labels",
                    .object(node.labels.keys.sorted().map { JSONMember($0, .string(node.labels[$0] ?? "")) })
                )
            )
        }
        return .object(members)
    }

    /// One line for each person that a gate names, and enough approvers with the roles that gates name.
    private var people: [String] {
        var (roles, names, needed) = (Set<String>(), Set<String>(), 0)
        var asksAnyone = false
        for state in self.plan.regions.flatMap(\.states) where state.action.gate != nil || state.asks != nil {
            needed = max(needed, state.action.gate?.needed ?? 1)
            asksAnyone = asksAnyone || state.addressees.isEmpty
            for approver in state.addressees {
                switch approver {
                case .role(let role): roles.insert(role)
                case .person(let name): names.insert(name.text)
                }
            }
        }
        let approvers = names.sorted() + (0..<(roles.isEmpty && !asksAnyone ? 0 : needed)).map { "approver\($0 + 1)" }
        let list = roles.sorted().map(Self.quoted).joined(separator: ", ")
        return approvers.map { "  \(Self.quoted($0)): { roles: [\(list)], after: { min: 30s, max: 3m } }" }
    }

    private static func quoted(_ text: String) -> String {
        JSON.string(text).text
    }
}
