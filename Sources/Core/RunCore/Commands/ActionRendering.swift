// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunActions
import RunPlan
import RunVocabulary

/// Renders a runbook's action as the command for one target.
package enum ActionRendering {
    case command(Action.Command, summary: String)
    case refused(String)

    /// Returns the summary of a command that a step gives as a list of words.
    ///
    /// A retry stores the summaries of earlier commands and not their words, so this format must not change.
    package static func summary(of words: [String]) -> String {
        words.joined(separator: " ")
    }

    /// Whether the summary is that of a command with these first words and at least one more.
    package static func isSummary(_ summary: String, ofCommandStartingWith words: [String]) -> Bool {
        summary.hasPrefix(self.summary(of: words + [""]))
    }

    static func render(_ action: PlanAction, on target: NodeName?, _ context: RunContext) -> ActionRendering {
        switch action {
        case .run(let action):
            context.emptyValue(in: action, on: target).map { ActionRendering.refused($0.reason) }
                ?? self.render(action, on: target, context)
        case .request(let action): self.render(action, context)
        case .probe, .wait, .approve, .confirm, .notify, .choose, .forEach, .parallel, .call, .set, .pause, .finish:
            .refused("'\(action.verb)' is no act")
        }
    }

    static func render(_ action: RequestAction, _ context: RunContext) -> ActionRendering {
        guard let url = context.outgoingText(of: action.url, as: .url) else {
            let cause = context.problem(with: action.url, [:], as: .url).map { ": \($0)" } ?? ""
            return .refused(context.undetermined("the address") + cause)
        }
        var headers: [Action.Variable] = []
        for header in action.headers {
            guard let variable = context.variable(header.name, header.value) else {
                return .refused(context.undetermined("the header '\(header.name)'", in: [header.value]))
            }
            headers.append(variable)
        }
        var body: Action.Variable?
        if let template = action.body {
            let text = BodyText(headers: headers.map { ($0.name, $0.value) })
            guard let variable = context.variable("body", template, in: text) else {
                return .refused(context.undetermined("the body", in: [template]))
            }
            body = variable
        }
        let request = Action.Request(
            method: action.method,
            url: url,
            headers: headers,
            body: body,
            expected: action.expected
        )
        return .command(.request(request), summary: "\(action.method) \(url)")
    }

    static func render(_ action: RunAction, on target: NodeName?, _ context: RunContext) -> ActionRendering {
        let extra: NamedValues = target.map { ["target": NodeValue.value(of: $0, in: context)] } ?? [:]
        switch action.command {
        case .service(let name, let verb) where context.isDryRun && target?.isPlaceholder == true:
            let summary = "\(verb.rawValue) \(context.inventory.title(ofService: name, on: nil))"
            return .command(.arguments(context.commandOnAnyNode(of: name, verb)), summary: summary)
        case .service(let name, let verb):
            guard let target, let node = context.binding.inventory[target] else {
                return .refused("'service' needs a target of the inventory")
            }
            guard let command = context.binding.inventory.command(of: name, verb, on: node) else {
                return .refused(
                    "the inventory \(ProblemPhrase.noServiceCommand) \(verb.rawValue) '\(name)' on \(target)"
                )
            }
            let summary = "\(verb.rawValue) \(context.inventory.title(ofService: name, on: node))"
            return .command(.arguments(command), summary: summary)
        case .command(let templates):
            do {
                let words = try context.arguments(templates, with: extra)
                return .command(.arguments(words), summary: self.summary(of: words))
            } catch {
                return .refused(error.reason)
            }
        case .script(let text, let templates):
            var environment: [Action.Variable] = []
            for template in templates {
                guard let variable = context.variable(template.name, template.value, with: extra, as: .argument) else {
                    return .refused(
                        context.undetermined(
                            action.file == nil ? "the value of '\(template.name)'" : "the path",
                            in: [template.value],
                            with: extra
                        )
                    )
                }
                environment.append(variable)
            }
            let command = Action.Command.script(text: text, environment: environment)
            let file = Action.File(action.file, command)
            if let path = file?.path, let problem = FileOperation.problem(withPath: path) {
                return .refused("the path '\(String(path.prefix(200)).printable)' \(problem)")
            }
            return .command(command, summary: file?.summary ?? "script")
        }
    }
}

extension RunContext {
    struct UnknownArgument: Error {
        let reason: String
    }

    /// Evaluates the words of a command, or the arguments of a script.
    func arguments(_ templates: [Template], with extra: NamedValues) throws(UnknownArgument) -> [String] {
        var words: [String] = []
        for template in templates {
            guard let arguments = self.outgoingArguments(of: template, with: extra) else {
                let subject = "a value in the command"
                throw UnknownArgument(
                    reason: self.problem(spreading: template, extra).map { "\(self.undetermined(subject)): \($0)" }
                        ?? self.undetermined(subject, in: templates, with: extra)
                )
            }
            words += arguments
        }
        return words
    }

    /// Evaluates a value to send, with secrets kept as references.
    ///
    /// Returns `nil` if the value is unknown.
    func variable(
        _ name: String,
        _ template: Template,
        with extra: NamedValues = [:],
        as role: TextRole = .plain,
        in body: BodyText? = nil
    ) -> Action.Variable? {
        guard var variable = self.render(name, template, with: extra, as: role, in: body) else {
            return nil
        }
        guard ReferenceText.occurs(in: variable.value) else {
            return variable
        }
        let sealed = self.sealing.render(name, template, with: extra, as: role, in: body)
        variable.value = ReferenceText.outgoing(variable.value, sealed: sealed?.value)
        for case (let index, .literal(let text)) in variable.pieces.enumerated() {
            let copy: String? = if case .literal(let copy)? = sealed?.pieces[index] { copy } else { nil }
            variable.pieces[index] = .literal(ReferenceText.outgoing(text, sealed: copy))
        }
        return variable
    }

    private func render(
        _ name: String,
        _ template: Template,
        with extra: NamedValues,
        as role: TextRole,
        in body: BodyText?
    ) -> Action.Variable? {
        var body = body
        var pieces: [Action.Variable.Piece] = []
        var shown = ""
        var hasSecret = false
        for part in template.cel.parts {
            switch part {
            case .literal(let literal):
                body?.pass(literal)
                pieces.append(.literal(literal))
                shown += literal
            case .expression(let interpolation):
                if let secret = self.secret(interpolation.expression) {
                    hasSecret = true
                    pieces.append(.secret(name: secret))
                    shown += "<secret>"
                    continue
                }
                var value = self.sentValue(of: interpolation.expression, with: extra)
                if self.isUndecided(value) {
                    value = .string(interpolation.expression.placeholder)
                }
                guard self.uncertainty(of: value) == nil else {
                    return nil
                }
                if role == .argument {
                    value = self.trimmingOutputs(in: value, of: interpolation.expression, with: extra)
                }
                let text = body?.inserting(value.text) ?? value.text
                pieces.append(.literal(text))
                shown += text
            }
        }
        return Action.Variable(name: name, value: shown, pieces: hasSecret ? pieces : [])
    }

    /// Returns the name of the run's secret parameter or output if the expression is just a reference to it.
    func secret(_ expression: CELExpression) -> String? {
        // Check the parameter first, because few are secret and that is cheaper than analyzing the expression.
        guard let path = expression.referencedPaths.first?.path, path.count == 2, path[0] == "parameters",
            let secret = self.secret(ofParameter: path[1]), expression.secretParameter != nil
        else {
            return self.secretOutput(expression)?.text
        }
        return secret
    }

    private func secret(ofParameter name: String) -> String? {
        if let frame = self.frame {
            return frame.value.secrets[name]
        }
        return self.plan.parameters.contains { $0.name == name && $0.kind == .secret } ? name : nil
    }
}

extension CELExpression {
    /// `NAME` of `parameters.NAME`.
    var secretParameter: String? {
        let paths = self.referencedPaths
        guard paths.count == 1, paths[0].path.count == 2, paths[0].root == "parameters" else {
            return nil
        }
        let text = self.text.filter { !$0.isWhitespace }
        return text == "parameters.\(paths[0].path[1])" ? paths[0].path[1] : nil
    }
}

extension Action {
    /// Whether an exit status or HTTP status means success.
    package func isDone(with status: Int) -> Bool {
        switch self.command {
        case .arguments, .script: self.expected?.contains { $0.contains(status) } ?? (status == 0)
        case .request(let request): request.expected.contains { $0.contains(status) }
        }
    }

    /// A status that means success.
    package var successStatus: Int {
        guard case .request(let request) = self.command else {
            return self.expected?.map(\.lowerBound).min() ?? 0
        }
        return request.expected.first?.lowerBound ?? 200
    }

    /// A status that means definite failure.
    ///
    /// For a request, 5xx is avoided because it would be in doubt. For a command, the compiler ensures that there is one.
    package var failureStatus: Int {
        guard case .request = self.command else {
            return (1...255).first { !self.isDone(with: $0) } ?? 0
        }
        return [404, 409, 400].first { !self.isDone(with: $0) } ?? 400
    }

    /// Describes a status that means failure.
    func words(for status: Int, _ report: CommandReport) -> String {
        let quote =
            report.errorLine.map { ": \($0)" }
            ?? (self.makesSecret ? " (a step that makes a secret shows no output)" : "")
        return switch self.command {
        case .arguments, .script: "exit status \(status)\(quote)"
        case .request: status == 0 ? "no answer\(quote)" : "answered \(status)\(quote)"
        }
    }

    /// Whether the status comes from a gateway, which does not know whether the request took effect.
    func isLeftInDoubt(by status: Int) -> Bool {
        guard case .request = self.command, self.effectClass.isMutating, self.repeating != .safe else {
            return false
        }
        return !self.isDone(with: status) && Self.gatewayStatuses.contains(status)
    }

    /// The statuses with which a proxy says that it has no answer from the server.
    static let gatewayStatuses: Set<Int> = [502, 504]
}

extension EffectID {
    /// The maximum length of a receipt name on a host.
    private static let readableLimit = 96

    /// Creates the id of one attempt.
    ///
    /// It is readable, valid as a directory name, and made unique by a digest of its parts.
    init(run: RunID, step: StepKey, target: NodeName?, attempt: Int) {
        let number = String(attempt)
        var digest = FNVHash()
        for part in [run.text, "/", step.text, "/", target?.text ?? "", "/", number] {
            digest.mix(part)
        }
        var readable: [UInt8] = []
        readable.reserveCapacity(Self.readableLimit + 20)
        for part in [run.text, ".", step.text, ".", target?.text ?? "local", ".", number] {
            for scalar in part.unicodeScalars where readable.count < Self.readableLimit {
                readable.append(Self.isReadable(scalar) ? UInt8(ascii: scalar) : UInt8(ascii: "_"))
            }
        }
        readable.append(UInt8(ascii: "."))
        readable += String(digest.hash, radix: 16).utf8
        self.init(String(decoding: readable, as: UTF8.self))
    }

    /// Returns a part of an id as the id has it.
    static func readable(_ text: some StringProtocol) -> String {
        String(String.UnicodeScalarView(text.unicodeScalars.map { self.isReadable($0) ? $0 : "_" }))
    }

    private static func isReadable(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar {
        case "a"..."z", "A"..."Z", "0"..."9", ".", "_", "-": true
        default: false
        }
    }
}

/// An FNV-1a hash, which is good enough for jitter and for distinguishing names, and never changes between versions.
struct FNVHash {
    private(set) var hash: UInt64 = 0xcbf2_9ce4_8422_2325

    mutating func mix(_ text: String) {
        for byte in text.utf8 {
            self.hash = (self.hash ^ UInt64(byte)) &* 0x100_0000_01b3
        }
    }

    static func hash(_ text: String) -> UInt64 {
        var mixing = FNVHash()
        mixing.mix(text)
        return mixing.hash
    }
}

/// Deterministic jitter, which is the same in every replay.
enum Jitter {
    /// Between half of `span` and all of it, decided by `key`.
    static func shorten(_ span: Milliseconds, by key: String) -> Milliseconds {
        let half = span.count / 2
        return Milliseconds(half + Int64(FNVHash.hash(key) % UInt64(max(half, 1))))
    }
}
