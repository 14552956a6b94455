// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

/// Restricts secret parameters and outputs to values that are sent, so that they are never shown, stored or used in decisions.
extension RunbookCompiler {
    /// Compiles a template of a script's `env`, or of a request's headers or body, where `${{ parameters.NAME }}` may
    /// be a secret.
    mutating func sentTemplate(_ syntax: TemplateSyntax, in scope: TypeScope) -> Template? {
        self.isSending = true
        defer { self.isSending = false }
        return self.template(syntax, in: scope)
    }

    /// Reports secrets in an expression that must not contain any.
    ///
    /// `problems` are the expression's known problems, and `span` maps its text ranges to source positions.
    mutating func checkSecrets(
        _ cel: CELExpression,
        _ problems: [CELProblem],
        _ span: (Range<Int>) -> SourceSpan
    ) {
        guard !self.secrets.isEmpty else {
            return
        }
        // `parameters['token']` has already been reported.
        for reference in cel.referencedPaths where !problems.contains(where: { $0.range == reference.ranges.first }) {
            let (path, place) = (reference.path, span(reference.range))
            if let secret = self.secrets.first(where: path.starts) {
                let isAlone = cel.text.filter { !$0.isWhitespace } == secret.joined(separator: ".")
                if !self.isSending || !isAlone {
                    self.report(.secretShown(secret, isSent: self.isSending, at: place))
                }
            } else if ["parameters", "outputs"].contains(path.last),
                self.secrets.contains(where: { $0.starts(with: path) })
            {
                self.report(.secretsAmongAll(path, at: place))
            } else if let secret = self.secret(readFromResultsOf: path, by: cel) {
                self.report(.outputHidden(by: secret, at: place))
            }
        }
    }

    /// Returns a secret output of a step whose results the expression searches for that secret or for its hidden text.
    private func secret(readFromResultsOf path: [String], by cel: CELExpression) -> [String]? {
        guard path.count > 2, path[0] == "steps", ["results", "result"].contains(path[2]) else {
            return nil
        }
        let own = self.secrets.filter { $0.starts(with: path.prefix(2)) }
        // In an expression with another step, the field may be that step's.
        let isOnlyStep = cel.referencedPaths.allSatisfy { $0.path.starts(with: path.prefix(2)) || $0.root == "target" }
        let fields = Set(own.map { $0[3] } + ["stdout", "stderr", "body", "json", "headers"])
        return isOnlyStep && cel.reads(anyOf: fields) ? own.min { $0[3] < $1[3] } : nil
    }

    /// Reports secret outputs of a probe, whose results are stored.
    mutating func refuseSecrets(inProbe outputs: [DeclaredValueSyntax]) {
        for output in outputs {
            if let kind = output.kind, kind.value == .secret {
                self.report(.secretOfProbe(output.name.value, at: kind.span))
            }
        }
    }

    static func secrets(of syntax: RunbookSyntax, _ steps: StepTypes) -> Set<[String]> {
        let parameters = syntax.parameters.filter { $0.kind?.value == .secret }.map { ["parameters", $0.name.value] }
        return Set(parameters + steps.secretOutputs)
    }
}

extension CELReference {
    fileprivate var range: Range<Int> {
        guard let first = self.ranges.first, let last = self.ranges.last else {
            return 0..<0
        }
        return first.lowerBound..<max(first.upperBound, last.upperBound)
    }
}

extension Diagnostic {
    /// Reports a misused secret.
    ///
    /// `isSent` means that it is in an allowed place, but is transformed there.
    static func secretShown(_ path: [String], isSent: Bool = false, at span: SourceSpan) -> Self {
        let (name, expression) = (path.last ?? "", path.joined(separator: "."))
        let places = "'env' and 'stdin' of a command, in 'content' of a file, and in 'headers' and 'body' of a request"
        return Self(
            code: Code(255),
            severity: .error,
            message: isSent
                ? "the secret '\(name)' cannot be used in a larger expression, because it is inserted only when the command is sent"
                : "the secret '\(name)' cannot be used here, because it could be shown or stored",
            span: span,
            help: isSent
                ? "write only '${{ \(expression) }}', and store the secret in its final form, such as 'user:password' in base64"
                : "'${{ \(expression) }}' is allowed only in \(places)"
        )
    }

    static func secretsAmongAll(_ path: [String], at span: SourceSpan) -> Self {
        let whole = path.joined(separator: ".")
        return Self(
            code: Code(255),
            severity: .error,
            message: "'\(whole)' cannot be used as a whole, because it contains secrets",
            span: span,
            help: "select one \(path.count == 1 ? "parameter" : "output"): '\(whole).NAME'"
        )
    }

    static func outputHidden(by secret: [String], at span: SourceSpan) -> Self {
        Self(
            code: Code(255),
            severity: .error,
            message:
                "the results of '\(secret[1])' have no text and no secret, because the step makes the secret '\(secret[3])'",
            span: span,
            help: "write '${{ \(secret.joined(separator: ".")) }}', and declare each other value under 'outputs'"
        )
    }

    static func secretOfProbe(_ name: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(255),
            severity: .error,
            message: "the output '\(name)' of a probe cannot be a secret, because the results of probes are stored",
            span: span,
            help: "read it in a 'run' or 'request' step with 'effect: reads'"
        )
    }

    static func secretWithDefault(_ name: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(256),
            severity: .error,
            message: "the secret '\(name)' cannot have a default, because anyone can read the runbook",
            span: span,
            help: "remove it, and pass the secret with '--param-file \(name)=PATH' or '--param '\(name)=${VARIABLE}''"
        )
    }
}
