// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

/// Compiles the parts of a `file` step that differ from `run`.
extension RunbookCompiler {
    mutating func command(writing file: FileSyntax, in types: TypeScope) -> CommandSpecification? {
        guard let path = file.path.flatMap({ self.template($0, in: types) }) else {
            return nil
        }
        var environment = [NamedTemplate(name: FileOperation.Variable.path, value: path)]
        if let mode = file.mode, let text = CELTemplate.parse(mode.value).0 {
            let value = Template(text, place: Place(mode.span))
            environment.append(NamedTemplate(name: FileOperation.Variable.mode, value: value))
        }
        if let validation = file.validation, let value = validation.cel?.interpolations.first {
            self.report(.interpolationInScript(at: validation.span(of: value.range)))
        }
        let extras = [
            (FileOperation.Variable.owner, file.owner), (FileOperation.Variable.group, file.group),
            (FileOperation.Variable.validation, file.validation),
        ].compactMap { name, text in
            text.flatMap { self.template($0, in: types) }.map { NamedTemplate(name: name, value: $0) }
        }
        let script = FileScripts.write(
            owner: file.owner != nil,
            group: file.group != nil,
            validation: file.validation != nil
        )
        return .script(text: script, environment: environment + extras)
    }

    /// Adds the region that restores the previous file, if the state writes one.
    mutating func impliedUndo(of state: PlanState) -> RegionID? {
        guard case .run(var action) = state.action, action.file == .write,
            case .script(_, let environment) = action.command
        else {
            return nil
        }
        let path = environment.filter { $0.name == FileOperation.Variable.path }
        action.file = .restore
        action.command = .script(text: FileScripts.restore, environment: path)
        action.targets = action.targets == nil ? nil : Self.undone.map { Targets(nodes: $0) }
        (action.batch, action.verify, action.input) = (.oneByOne, nil, nil)
        var undo = PlanState(
            step: state.step,
            place: state.place,
            action: .run(action),
            routes: Routes(succeeded: .end, otherwise: .fail)
        )
        (undo.timeout, undo.retry) = (state.timeout, state.retry)
        let id = RegionID(self.regions.count)
        self.regions.append(PlanRegion(id: id, role: .undo, states: [undo]))
        return id
    }
}

extension StepSyntax {
    var writesFile: Bool {
        if case .run(let run) = self.verb { run.file != nil } else { false }
    }
}
