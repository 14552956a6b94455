// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import RunbookSource
import RunbookYAML

/// Prepares a runbook for the hooks that its caller fills.
///
/// The step of a hook that is not filled is left out, so it costs nothing in the plan. A restart whose hook is filled
/// becomes a stop, a call and a start. The hooks' parameters other than `node` become parameters of the runbook.
struct HookPoints {
    /// The parameter in which a hook gets its node.
    static let nodeParameter = "node"
    /// The keys that a restart with a hook can have.
    ///
    /// A condition or a route could part the stop from its start.
    private static let restartKeys = ["id", "title", "run", "require", "timeout", "verify", "retry"]

    /// The declared parameters of the runbook in each filled hook.
    let filled: [String: [YAMLPair]]
    /// The hooks that the runbook has, in file order.
    private(set) var offered: [String] = []
    private(set) var diagnostics: [Diagnostic] = []

    init(filled: [String: [YAMLPair]]) {
        self.filled = filled.mapValues { $0.filter { $0.key.text != Self.nodeParameter } }
    }

    /// Returns the steps that replace a step, or `nil` if it has no hook.
    mutating func expanded(_ step: YAMLNode) -> [YAMLNode]? {
        if let call = step["call"], call["runbook"] == nil, let hook = call["hook"]?.scalar?.text {
            self.offered.append(hook)
            return self.filled[hook] == nil ? [] : [step.setting("call", to: self.passingParameters(call, to: hook))]
        }
        guard let run = step["run"], let name = run["hook"], let hook = name.scalar?.text else {
            return nil
        }
        guard run["do"]?.scalar?.text == "restart", let node = run["targets"] else {
            let help = "write 'do: restart' for one node, or use a step 'call: { hook: \(hook) }'"
            self.diagnostics.append(.badValue("hook", "used here", at: name.span, help: help))
            return nil
        }
        if let other = step.mapping?.first(where: { !Self.restartKeys.contains($0.key.text) })?.key {
            let help =
                "the hook splits this step, so it takes only \(Self.restartKeys.joined(separator: ", ")); "
                + "for a condition, put it inside an 'if'"
            self.diagnostics.append(.badValue(other.text, "used together with 'hook'", at: other.span, help: help))
        }
        self.offered.append(hook)
        guard self.filled[hook] != nil else {
            return nil
        }
        let span = name.span
        func part(_ suffix: String, _ title: String, _ pairs: [YAMLPair]) -> YAMLNode {
            let id = step["id"]?.scalar.map {
                YAMLPair("id", YAMLNode(text: "\($0.text)_\(suffix)", at: span), at: span)
            }
            let own = [id, YAMLPair("title", YAMLNode(text: title, at: span), at: span)].compactMap { $0 }
            return YAMLNode(own + pairs, at: span)
        }
        func service(_ verb: String) -> YAMLNode {
            run.without(["hook"]).setting("do", to: YAMLNode(text: verb, at: span))
        }
        let with = YAMLNode([YAMLPair(Self.nodeParameter, node, at: span)], at: span)
        let call = YAMLNode([YAMLPair("hook", name, at: span), YAMLPair("with", with, at: span)], at: span)
        let kept = (step.mapping ?? []).filter { ["timeout", "verify", "retry"].contains($0.key.text) }
        return [
            step.without(["verify"]).setting("run", to: service("stop")).setting(
                "title",
                to: YAMLNode(text: "Stop the node", at: span)
            ),
            part(
                hook,
                "Run the hook \(hook)",
                [YAMLPair("call", self.passingParameters(call, to: hook), at: span)]
            ),
            part("start", "Start the node", [YAMLPair("run", service("start"), at: span)] + kept),
        ]
    }

    private func passingParameters(_ call: YAMLNode, to hook: String) -> YAMLNode {
        let arguments = (self.filled[hook] ?? []).map {
            YAMLPair($0.key.text, YAMLNode(text: "parameters.\($0.key.text)", at: call.span), at: call.span)
        }
        return call.setting("with", to: (call["with"] ?? YAMLNode([], at: call.span)).adding(arguments))
    }

    /// Returns the runbook with the parameters of its hooks.
    func addingParameters(to root: YAMLNode) -> YAMLNode {
        let declared = self.filled.sorted { $0.key < $1.key }.flatMap(\.value)
        let own = root["parameters"] ?? YAMLNode([], at: root.span)
        return declared.isEmpty ? root : root.setting("parameters", to: declared.reduce(own) { $0.adding([$1]) })
    }
}
