// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// The approval digest of runs that the first release started.
///
/// That release hashed the text that it showed. This file reproduces the text for hashing only; it is never displayed.
/// Do not reword any string here: stored votes would stop matching their gates.
extension ApprovalSubject {
    var firstReleaseDigest: String {
        let values = self.variables.map { name, value in
            let nodes = NodeValue.names(in: value).map(\.text)
            return "\n\(name)=\(nodes.isEmpty ? Self.text(value) : "[\(nodes.joined(separator: ", "))]")"
        }
        let touched = self.touches.map { touch in
            "\n\(Self.name(touch))@\(touch.nodes.map { $0.map(\.text).joined(separator: ",") } ?? "?")"
        }
        let text = "\(self.binding)\n\(self.step.text)\n\(self.question)\(self.scope)" + (values + touched).joined()
        return ContentDigest(of: Array(text.utf8)).description
    }

    private var question: String {
        var values = self.messageValues[...]
        return self.message.cel.parts.map { part in
            guard case .literal(let literal) = part else {
                let value = values.removeFirst()
                return value.uncertainty.map { "(unknown: \(Self.text($0)))" } ?? Self.text(value)
            }
            return literal
        }.joined()
    }

    // MARK: Affected hosts

    private var scope: String {
        let known = self.touches.filter { !$0.isLater }.map(Self.line).joined()
        let later = self.touches.filter(\.isLater).map(Self.line).joined()
        var text = ""
        if !known.isEmpty {
            text += self.isInMainRegion ? "\nIt touches" : "\nIn its list of steps it touches"
            text += (later.isEmpty && !self.canUndo ? " nothing but:" : ":") + known
        }
        if !later.isEmpty {
            text += "\nCannot be told yet:" + later
        }
        return text + (self.canUndo ? "\nIf it fails, what was done is undone." : "")
    }

    private static func name(_ touch: ApprovalScope.Touch) -> String {
        touch.step.text + (touch.ending.map { " (\($0.rawValue))" } ?? "")
    }

    private static func line(_ touch: ApprovalScope.Touch) -> String {
        let verb = touch.effect.map { $0.rawValue.split(separator: "_").joined(separator: " ") + " " } ?? ""
        let condition = touch.condition.map { ", if '\($0)'" } ?? ""
        return "\n  \(self.name(touch)): \(verb)\(self.text(touch.place))\(condition)"
    }

    private static func text(_ place: ApprovalScope.Touch.Place) -> String {
        switch place {
        case .nodes(let nodes):
            let more = nodes.count > 12 ? " and \(nodes.count - 12) more" : ""
            return nodes.isEmpty ? "nothing" : nodes.prefix(12).map(\.text).joined(separator: ", ") + more
        case .local: return "the engine's own machine"
        case .request(let method): return "what a \(method) request reaches"
        case .call(let runbook): return "does what the runbook '\(runbook)' says"
        case .expression(let text): return "what '\(text)' is then"
        case .foundBy(let steps):
            return "what \(steps.map { "'\($0)'" }.joined(separator: " and ")) \(steps.count == 1 ? "finds" : "find")"
        }
    }

    // MARK: Values

    private static func text(_ unknown: CELUnknown) -> String {
        unknown.reasons.joined(separator: "; ") + (unknown.isTruncated ? "; and more" : "")
    }

    private static func text(_ value: CELValue, depth: Int = 0) -> String {
        func inner(_ value: CELValue) -> String { self.text(value, depth: depth + 1) }
        guard depth < 16 else {
            return "…"
        }
        switch value {
        // The language defines these texts, because they also become arguments of commands.
        case .null, .bool, .int, .uint, .double, .string, .bytes, .timestamp, .duration, .type: return value.text
        case .unknown(let unknown): return "unknown (\(self.text(unknown)))"
        case .optional(let wrapped): return wrapped.map(inner) ?? "none"
        case .interval(let interval): return "\(interval.lowest) to \(interval.highest)"
        case .list(let elements): return "[\(elements.map(inner).joined(separator: ", "))]"
        case .partialList(let list):
            return "[\(list.elements.map { inner($0.value) + ($0.isDefinite ? "" : "?") }.joined(separator: ", "))]"
        case .map(let map):
            return "{\(map.entries.map { "\($0.key.text): \(inner($0.value))" }.joined(separator: ", "))}"
        case .record(let record):
            if let identity = record.identity {
                return identity
            }
            let released = self.resultFields[record.typeName]?.split(separator: " ")
            let fields = record.fields.filter { released?.contains($0.name[...]) ?? true }
            return "\(record.typeName){\(fields.map { "\($0.name): \(inner($0.value))" }.joined(separator: ", "))}"
        }
    }

    /// The fields that results had in the first release.
    ///
    /// Fields added since are not hashed.
    private static let resultFields = [
        "tcp_result": "target open answered latency problem",
        "http_result": "target answered status body latency problem",
        "zookeeper_result": "target answered serving mode zxid epoch data cluster_id node_count synced_followers "
            + "quorum_size version latency problem",
        "kafka_result": "target answered serving controller broker_id cluster_id alive_brokers under_replicated "
            + "offline at_min_isr under_min_isr reassigning lag_seconds lag_messages lag_group quorum_leader "
            + "quorum_size synced_voters latency problem",
        "tls_result": "target answered trusted not_after days_left names subject issuer protocol latency problem",
        "prometheus_result": "target answered value values latency problem",
        "dns_result": "target answered addresses latency problem",
        "jmx_result": "target answered value text latency problem",
        "kubernetes_result": "target answered ready pods ready_pods not_ready phase reason restarts latency problem",
        "ssh_result": "target answered exit_status stdout stderr latency problem",
        "command_result": "target outcome succeeded exit_status stdout stderr attempts problem output_cut",
        "request_result": "outcome succeeded status body json attempts problem",
    ]
}

/// The reasons why a fact is unknown.
///
/// Messages show them, and the first release hashed them, so they must keep their wording.
extension CELUnknown {
    static func notInInventory(_ node: NodeName) -> Self {
        Self("'\(node)' is \(ProblemPhrase.notInInventory)")
    }

    static func notInInventory(_ nodes: [NodeName], selection: String) -> Self {
        let names = nodes.map(\.text).joined(separator: ", ")
        return Self("'\(selection)' names nodes that are \(ProblemPhrase.notInInventory): \(names)")
    }

    static func noID(_ node: NodeName) -> Self {
        Self("\(node) has no id in the inventory")
    }

    static func notObserved(_ node: NodeName) -> Self {
        Self("\(node) has not been observed")
    }

    static func notObserved(_ field: String, of node: NodeName, problem: Fact?) -> Self {
        Self("\(node): '\(field)' was not observed\(self.suffix(problem))")
    }

    /// The target is `nil` if the engine itself ran the probe or command.
    static func notInResult(_ field: String, of target: NodeName?, problem: Fact?) -> Self {
        Self("\(target?.text ?? "the engine"): '\(field)' is not known\(self.suffix(problem))")
    }

    /// The outcome is `nil` if the step was not reached.
    static func noResults(of step: String, outcome: Outcome?) -> Self {
        switch outcome {
        case nil: Self("'\(step)' was not reached")
        case .skipped: Self("'\(step)' was skipped")
        case .refused: Self("'\(step)' was refused")
        default: Self("'\(step)' saw nothing")
        }
    }

    private static func suffix(_ problem: Fact?) -> String {
        if case .string(let text) = problem, !text.isEmpty { ": \(text)" } else { "" }
    }
}
