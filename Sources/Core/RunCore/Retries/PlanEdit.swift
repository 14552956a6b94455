// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// The differences between two versions of a runbook in the steps that make or select changes.
struct PlanEdit {
    private struct Step: Hashable {
        let path: String
        let isChange: Bool
        let texts: [String]
    }

    private let old: [Step]
    private let new: [Step]
    /// The `stepPath` of each new change.
    let addedSteps: [String]

    init(from old: Plan, to new: Plan) {
        (self.old, self.new) = (Self.steps(of: old), Self.steps(of: new))
        let known = Set(self.old.filter(\.isChange).map(\.path))
        self.addedSteps = self.new.filter { $0.isChange && !known.contains($0.path) }.map(\.path)
    }

    /// Whether a step is gone and its list has a new change, as after correcting a command that has no `id`.
    func replaces(_ place: String) -> Bool {
        let path = place.stepPath
        return self.addedSteps.contains { $0.list == path.list } && !self.new.contains { $0.path == path }
    }

    /// Describes the first edit inside an iteration or a call.
    func change(inside block: String) -> String? {
        let prefix = block.stepPath + "/"
        let (old, new) = (self.old.filter { $0.path.hasPrefix(prefix) }, self.new.filter { $0.path.hasPrefix(prefix) })
        let same = zip(old, new).prefix { $0 == $1 }.count
        return (new.dropFirst(same).first ?? old.dropFirst(same).first).map {
            "the runbook has been edited at '\($0.path)'"
        }
    }

    private static func steps(of plan: Plan) -> [Step] {
        plan.stepPaths.filter { plan[$0.id].decidesChanges(in: plan) }.map { path, id in
            let state = plan[id]
            var texts =
                ([state.when].compactMap { $0 } + state.choosingExpressions).map(\.text)
                + state.sentTemplates.map(\.text)
            switch state.action {
            case .request(let action): texts += [action.method] + action.headers.map(\.name)
            case .run(let action):
                texts += (action.environment ?? []).map(\.name)
                texts += action.scriptFile?.neighbourTexts ?? []
                switch action.command {
                case .service(let name, let verb): texts += [name, verb.rawValue]
                case .script(let text, let environment): texts += [text] + environment.map(\.name)
                case .command: break
                }
            default: break
            }
            return Step(path: path, isChange: state.isChange, texts: texts)
        }
    }
}
