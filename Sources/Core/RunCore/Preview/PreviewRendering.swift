// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunVocabulary

/// Renders commands before a run exists.
///
/// A value that is known only at run time appears as its `${{ expression }}`.
struct PreviewRendering {
    var context: RunContext
    /// The names whose values are the same whatever happens in the run.
    let knownNames: Set<String>
    let known: KnownValues?

    /// Whether an expression reads only values that are known before its step runs.
    func isKnown(_ expression: CELExpression, with extra: NamedValues = [:]) -> Bool {
        expression.referencedPaths.allSatisfy { reference in
            self.knownNames.contains(reference.root) || extra[reference.root] != nil
                || self.known?.has(reference.path, in: self.context) == true
        }
    }

    /// A renderer for each known iteration of the loops around the step, or else this one.
    private var iterations: [PreviewRendering] {
        let all = (self.known?.iterations ?? []).map { variables in
            var inside = self
            inside.context.scopes.append(Scope(variables: variables))
            return inside
        }
        return all.isEmpty ? [self] : all
    }

    /// Returns the targets of a command, if they are known here.
    private func nodes(of action: PlanAction) -> [NodeName]? {
        guard self.known != nil, case .run(let run) = action, let nodes = run.targets?.nodes, nodes.reads.isEmpty else {
            return nil
        }
        return self.value(of: nodes.cel, with: [:]).map(NodeValue.names)
    }

    /// The command for each target, if the targets are known.
    func commands(of state: PlanState, _ targets: PlanPreview.TargetPreview?) -> [PlanPreview.CommandPreview] {
        var seen: Set<[PlanPreview.CommandPreview]> = []
        return self.iterations.flatMap { inside -> [PlanPreview.CommandPreview] in
            let commands: [PlanPreview.CommandPreview] =
                switch targets {
                case .nodes(let nodes): nodes.compactMap { inside.command(of: state, on: $0) }
                case .computed: []
                case nil: inside.command(of: state, on: nil).map { [$0] } ?? []
                }
            return seen.insert(commands).inserted ? commands : []
        }
    }

    /// The commands for targets that are computed at run time, grouped by the nodes that would get the same one.
    func possibleCommands(of state: PlanState, _ targets: PlanPreview.TargetPreview?) -> [PlanPreview.PossibleCommand] {
        guard case .computed(_, _, let candidates) = targets else {
            return []
        }
        var found: [PlanPreview.PossibleCommand] = []
        var seen: Set<PlanPreview.CommandPreview> = []
        let places = self.iterations.flatMap { inside in
            (inside.nodes(of: state.action) ?? candidates).map { (inside, $0) }
        }
        for (inside, node) in places {
            guard let preview = inside.command(of: state, on: node), seen.insert(preview).inserted else {
                continue
            }
            if let index = found.firstIndex(where: { $0.command == preview.command && $0.setting == preview.setting }) {
                found[index].targets.append(node)
            } else {
                found.append(.init(targets: [node], command: preview.command, setting: preview.setting))
            }
        }
        return found
    }

    /// Returns the reason that an empty value refuses a change in one of its iterations or on one of its targets.
    func emptyValue(in action: RunAction, _ targets: PlanPreview.TargetPreview?) -> String? {
        for inside in self.iterations {
            var nodes: [NodeName?] = [nil]
            if case .nodes(let known)? = targets {
                nodes = known
            } else if let known = inside.nodes(of: .run(action)) {
                nodes = known
            }
            for node in nodes where node.map(self.context.binding.leavesOut) != true {
                let value = inside.context.emptyValue(in: action, on: node) { inside.isKnown($0, with: $1) }
                if case .refuses(let reason)? = value {
                    return reason
                }
            }
        }
        return nil
    }

    func probeCommand(of action: PlanAction) -> [String]? {
        guard case .ssh(let words, _)? = action.probe else {
            return nil
        }
        return words.flatMap { self.arguments(of: $0, on: nil) }
    }

    private func command(of state: PlanState, on target: NodeName?) -> PlanPreview.CommandPreview? {
        func variable(_ named: NamedTemplate) -> Action.Variable {
            Action.Variable(name: named.name, value: self.text(of: named.value, on: target))
        }
        if case .request(let request) = state.action {
            let headers = request.headers.map(variable)
            let shown = Action.Request(
                method: request.method,
                url: self.url(of: request.url),
                headers: headers,
                body: request.body.map { Action.Variable(name: "body", value: self.body(of: $0, with: headers)) },
                expected: request.expected
            )
            return PlanPreview.CommandPreview(target: nil, command: .request(shown), setting: Action.Setting())
        }
        guard case .run(let run) = state.action else {
            return nil
        }
        let command: Action.Command
        switch run.command {
        case .service:
            guard case .command(let rendered, _) = ActionRendering.render(run, on: target, self.context) else {
                return nil
            }
            command = rendered
        case .command(let words): command = .arguments(words.flatMap { self.arguments(of: $0, on: target) })
        case .script(let text, let environment): command = .script(text: text, environment: environment.map(variable))
        }
        var setting = Action.Setting(
            become: ActionRendering.become(run, on: target, self.context),
            environment: (run.environment ?? []).map(variable),
            directory: run.directory.map { self.text(of: $0, on: target) },
            input: run.input.map { variable(NamedTemplate(name: "stdin", value: $0)) }
        )
        setting.file = Action.File(run.file, command)
        setting.scriptFile = run.scriptFile.map { file in
            file.with(arguments: file.arguments.flatMap { self.arguments(of: $0, on: target) })
        }
        setting = setting.withTools(of: state, on: target, self.context)
        return PlanPreview.CommandPreview(target: target, command: command, setting: setting)
    }

    private func variables(for target: NodeName?) -> NamedValues {
        target.map { ["target": NodeValue.value(of: $0, in: self.context)] } ?? [:]
    }

    private func arguments(of word: Template, on target: NodeName?) -> [String] {
        guard let list = word.cel.spreadList else {
            return [self.text(of: word, on: target)]
        }
        return self.value(of: list, with: self.variables(for: target))?.arguments ?? [list.spreadPlaceholder]
    }

    private func text(of template: Template, on target: NodeName?) -> String {
        let extra = self.variables(for: target)
        return template.cel.parts.reduce(into: "") { text, part in
            switch part {
            case .literal(let literal): text += literal
            case .expression(let interpolation):
                text += WebURL.inserting(self.text(of: interpolation.expression, with: extra), after: text)
            }
        }
    }

    private func body(of template: Template, with headers: [Action.Variable]) -> String {
        var body = BodyText(headers: headers.map { ($0.name, $0.value) })
        return template.cel.parts.reduce(into: "") { text, part in
            switch part {
            case .literal(let literal):
                body.pass(literal)
                text += literal
            case .expression(let interpolation):
                text += body.inserting(self.text(of: interpolation.expression, with: [:]))
            }
        }
    }

    private func url(of template: Template) -> String {
        let pieces = template.cel.parts.flatMap { part -> [URLText.Piece] in
            switch part {
            case .literal(let literal): return [.literal(literal)]
            case .expression(let interpolation):
                let expression = interpolation.expression
                guard let value = self.value(of: expression, with: [:]) else {
                    return [.placeholder(self.text(of: expression, with: [:]))]
                }
                return URLText.pieces(of: expression, value, self.context.isConfigured) { self.context.evaluate($0) }
            }
        }
        do {
            return try URLText.joining(pieces, isPath: false)
        } catch {
            return "\(self.text(of: template, on: nil)) (will be refused: \(error.reason))"
        }
    }

    /// Returns the value if it is the same whatever happens in the run.
    private func value(of expression: CELExpression, with extra: NamedValues) -> CELValue? {
        guard self.isKnown(expression, with: extra) else {
            return nil
        }
        let value = self.context.evaluate(expression, with: extra)
        return value.innerUncertainty == nil ? value : nil
    }

    private func text(of expression: CELExpression, with extra: NamedValues) -> String {
        guard self.context.secret(expression) == nil else {
            return "<secret>"
        }
        return self.value(of: expression, with: extra)?.text ?? expression.placeholder
    }
}
