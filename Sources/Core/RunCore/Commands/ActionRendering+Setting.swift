// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

extension ActionRendering {
    /// The setting, or the reason that it is unknown.
    enum SettingResult {
        case setting(Action.Setting)
        case refused(String)
    }

    static func setting(of action: PlanAction, on target: NodeName?, _ context: RunContext) -> SettingResult {
        guard case .run(let action) = action else {
            return .setting(Action.Setting())
        }
        return self.setting(of: action, on: target, context)
    }

    private static func setting(of action: RunAction, on target: NodeName?, _ context: RunContext) -> SettingResult {
        let extra: NamedValues = target.map { ["target": NodeValue.value(of: $0, in: context)] } ?? [:]
        var setting = Action.Setting(become: self.become(action, on: target, context))
        for template in action.environment ?? [] {
            guard let variable = context.variable(template.name, template.value, with: extra, as: .argument) else {
                return .refused(
                    context.undetermined("the value of '\(template.name)'", in: [template.value], with: extra)
                )
            }
            setting.environment.append(variable)
        }
        if let template = action.directory {
            guard let directory = context.outgoingText(of: template, with: extra, as: .argument) else {
                return .refused(context.undetermined("the directory", in: [template], with: extra))
            }
            guard directory.hasPrefix("/") else {
                return .refused("the directory '\(directory)' is not an absolute path")
            }
            setting.directory = directory
        }
        if let template = action.input {
            guard let input = context.variable("stdin", template, with: extra) else {
                return .refused(
                    context.undetermined(
                        action.file == nil ? "the standard input" : "the content",
                        in: [template],
                        with: extra
                    )
                )
            }
            setting.input = input
        }
        if let file = action.scriptFile {
            do {
                setting.scriptFile = file.with(arguments: try context.arguments(file.arguments, with: extra))
            } catch {
                return .refused(error.reason)
            }
        }
        return .setting(setting)
    }

    /// Returns the user to switch to.
    ///
    /// A node's default applies only to commands and scripts, because a service defines its own rights.
    static func become(_ action: RunAction, on target: NodeName?, _ context: RunContext) -> Become? {
        switch (action.become, action.command) {
        case (.user(let become), _): become
        case (.some(.none), _): nil
        case (nil, .service(let name, let verb)):
            target.flatMap { context.binding.inventory[$0] }.flatMap { node in
                context.binding.inventory.service(name, on: node)?.become(for: verb, on: node)
            }
        case (nil, .command), (nil, .script): target.flatMap { context.binding.inventory[$0]?.ssh?.become }
        }
    }
}
