// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary
import ShellSyntax

/// A step that starts or restarts something, as far as the plan shows it before the step is reached.
struct DeclaredStart: Hashable, Sendable {
    /// `nil` if the step names none.
    let service: String?
    /// The selection that has its targets; empty if that is not known.
    private let nodes: [NodeName]

    init?(_ id: StateID, _ context: RunContext) {
        guard [.starts, .restarts].contains(context.step(id).effect(on: nil, context)) else {
            return nil
        }
        var list = context.plan[id].targetsText
        for (_, state) in context.plan.states where state.action.regions.contains(id.region) {
            if case .forEach(let loop) = state.action, [loop.name, "[\(loop.name)]"].contains(list) {
                list = loop.elements.text
            }
        }
        let targets = list.map(context.nodes(selectedBy:)) ?? []
        self.service = context.step(id).service
        self.nodes =
            context.plan[id].action.affectsMachine
            ? targets.flatMap(context.inventory.nodes(onMachineOf:)).map(\.name) : targets
    }

    func mayReach(_ node: NodeRecord) -> Bool {
        self.nodes.isEmpty || self.nodes.contains(node.name)
    }
}

extension Action {
    /// Whether systemd, a container engine or Kubernetes completes it only once a new process has replaced the old one.
    func awaitsNewProcess(in inventory: Inventory) -> Bool {
        guard case .arguments(let words) = self.command else {
            return false
        }
        return ServiceDriver(command: words) != nil
            || self.target.flatMap { inventory[$0]?.pod?.command(.restart) } == words
    }

    /// Whether it is this command, or a script that runs it unconditionally, with or without sudo.
    func runs(_ command: [String]) -> Bool {
        func bare(_ words: [String]) -> String {
            words.drop(while: ["sudo", "-n"].contains).joined(separator: " ")
        }
        switch self.command {
        case .arguments(let words): return bare(words) == bare(command)
        case .script(let text, _):
            let pipelines = ShellScript(text).pipelines
            return pipelines.indices.contains { index in
                let isAlone = pipelines[max(index - 1, 0)...index].allSatisfy { $0.separator == .sequence }
                return isAlone && !pipelines[index].isNegated && pipelines[index].commands.count == 1
                    && bare(pipelines[index].commands[0].words.map(\.text)) == bare(command)
            }
        case .request: return false
        }
    }
}
