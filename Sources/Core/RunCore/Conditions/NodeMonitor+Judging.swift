// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunPlan
import RunVocabulary

/// What a monitor asks, and what its answer says of the node.
extension NodeMonitor {
    /// As much as an expression may cost that is evaluated with every look.
    private static let costLimit = 100_000

    /// What is asked about this node; nothing when a text of it cannot be told from what the inventory has.
    package func question(about node: Node) -> ProbeRequest.Question? {
        self.probe.question { Self.text(of: $0, about: node, isAddress: $1) }
    }

    private static func text(of template: Template, about node: Node, isAddress: Bool) -> String? {
        var text = ""
        for part in template.cel.parts {
            switch part {
            case .literal(let literal): text += literal
            case .expression(let interpolation):
                let value = self.evaluate(interpolation.expression, ["target": NodeValue.unobserved(node)])
                guard value.uncertainty == nil else {
                    return nil
                }
                text += WebURL.inserting(value.text, after: text, beforePort: isAddress && template.continuesWithPort)
            }
        }
        return text
    }

    private static func evaluate(_ expression: CELExpression, _ variables: [String: CELValue]) -> CELValue {
        do {
            return try expression.evaluate(
                CELActivation(variables),
                hostFunctions: HostFunctions.table,
                costLimit: self.costLimit
            )
        } catch {
            return .unknown(CELUnknown(error.message))
        }
    }

    // MARK: What an answer says

    /// The facts with what follows from them: `serving` and `health`, and `problem` where the node is not up.
    ///
    /// A connection that the node itself refused says that it is down. One that somebody else refused, such as a Prometheus server, says
    /// nothing of the node.
    package func judged(
        _ facts: [String: Fact],
        about node: Node,
        asking question: ProbeRequest.Question
    ) -> [String: Fact] {
        var facts = facts
        let own = facts["serving"]
        facts["serving"] = nil
        facts["health"] = nil
        if facts["answered"] == .bool(false), !question.asks(node) {
            facts["answered"] = nil
        } else if facts["answered"] == .bool(false) || own == .bool(false) {
            facts["serving"] = .bool(false)
        } else if self.healthy != nil {
            self.weigh(&facts, about: node)
        } else {
            let serving = own ?? self.probe.descriptor.health?.evaluate(&facts)
            facts["serving"] = serving
        }
        switch facts["serving"] {
        case .bool(true): facts["health"] = .string("up")
        case .bool(false): facts["health"] = .string("down")
        default: break
        }
        return facts
    }

    private func weigh(_ facts: inout [String: Fact], about node: Node) {
        guard let healthy = self.healthy else {
            return
        }
        let target = NodeValue.unobserved(node)
        let type = self.probe.descriptor.resultType
        let result = NodeValue.result(type, of: node.name, target, .facts(facts))
        let variables = ["result": result, "target": target]
        switch Self.evaluate(healthy.cel, variables) {
        case .bool(true): facts["serving"] = .bool(true)
        case .bool(false):
            facts["serving"] = .bool(false)
            let first = healthy.cel.falseClauses(CELActivation(variables), hostFunctions: HostFunctions.table, limit: 1)
                .first
            // Of alternatives, one false clause would not explain the result.
            let clause = healthy.text.contains("||") ? nil : first?.text
            facts["problem"] = .string("'\(clause ?? healthy.text)' does not hold\(self.evidence(in: facts))")
        case let value where facts["problem"].isNone:
            let why = value.uncertainty.map { "\($0)" } ?? "it is not a boolean"
            facts["problem"] = .string("'\(healthy.text)' could not be determined: \(why)")
        default: break
        }
    }

    /// Most characters of a value that a reason shows.
    private static let valueLength = 80

    /// The values that the condition reads, as far as they fit into a line: ` (status is 503)`.
    private func evidence(in facts: [String: Fact]) -> String {
        var names: [String] = []
        for reference in self.healthy?.cel.referencedPaths ?? [] where reference.root == "result" {
            if reference.path.count > 1, !names.contains(reference.path[1]) {
                names.append(reference.path[1])
            }
        }
        let values = names.compactMap { name in
            facts[name].map { fact in
                let text = fact.text.split(separator: "\n", omittingEmptySubsequences: false).first ?? ""
                let isCut = text.count > Self.valueLength || text.count < fact.text.count
                return "\(name) is \(text.prefix(Self.valueLength))\(isCut ? "…" : "")"
            }
        }
        return values.isEmpty ? "" : " (\(values.joined(separator: ", ")))"
    }

    // MARK: Several

    /// What several monitors found out about one node, as one.
    ///
    /// One that says *down* is enough. To be up, none may be silent but the optional ones, and one must say so. `problem` names those that
    /// did not say *up*; of other facts the first monitor that has one is believed.
    package static func merged(_ words: [(monitor: NodeMonitor, facts: [String: Fact])]) -> [String: Fact] {
        guard words.count != 1 else {
            return words[0].facts
        }
        var merged: [String: Fact] = [:]
        for word in words {
            merged.merge(word.facts) { first, _ in first }
        }
        let verdicts = words.map { $0.facts["serving"] }
        let isSilent = words.contains { $0.facts["serving"].isUndecided && !$0.monitor.isOptional }
        if verdicts.contains(.bool(false)) {
            merged["serving"] = .bool(false)
            merged["health"] = .string("down")
        } else if !isSilent, verdicts.contains(.bool(true)) {
            merged["serving"] = .bool(true)
            merged["health"] = .string("up")
        } else {
            merged["serving"] = nil
            merged["health"] = nil
        }
        let answers = words.compactMap { $0.facts["answered"] }
        merged["answered"] = answers.contains(.bool(true)) ? .bool(true) : answers.first
        let problems = words.filter { $0.facts["serving"] != .bool(true) }.map { word in
            let problem = if case .string(let text) = word.facts["problem"], !text.isEmpty { text } else { "no answer" }
            return "\(word.monitor.title): \(problem)"
        }
        merged["problem"] = .string(problems.joined(separator: "; "))
        return merged
    }
}

extension ProbeRequest.Question {
    /// Whether whoever is asked is the node, and not somebody who knows about it.
    package func asks(_ node: Node) -> Bool {
        switch self {
        case .tcp, .zookeeper, .kafka, .ssh: true
        case .http(let url, _, _): url.map { WebURL($0)?.hasHost(node.host) == true } ?? true
        case .generic(let call):
            switch (call.address, call.descriptor.addressArgument?.type) {
            case (let url?, .url): WebURL(url)?.hasHost(node.host) == true
            case (let address?, _): HostAndPort(address)?.host == node.host
            case (nil, _): call.needsTargets
            }
        }
    }
}

extension Fact? {
    fileprivate var isNone: Bool {
        self == nil || self == .string("")
    }

    /// Neither true nor false.
    fileprivate var isUndecided: Bool {
        self != .bool(true) && self != .bool(false)
    }
}
