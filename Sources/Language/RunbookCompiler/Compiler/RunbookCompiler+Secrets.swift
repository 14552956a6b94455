// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

/// Restricts secret parameters to values that are sent, so that they are never shown, stored or used in decisions.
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
        guard !self.secretNames.isEmpty else {
            return
        }
        for reference in cel.referencedPaths where reference.root == "parameters" {
            // `parameters['token']` has already been reported.
            if problems.contains(where: { $0.range == reference.ranges.first }) {
                continue
            }
            guard reference.path.count > 1 else {
                self.report(.secretsAmongAll(at: span(reference.range)))
                continue
            }
            let name = reference.path[1]
            guard self.secretNames.contains(name) else {
                continue
            }
            let isAlone = cel.text.filter { !$0.isWhitespace } == "parameters.\(name)"
            if !self.isSending || !isAlone {
                self.report(.secretShown(name, isSent: self.isSending, at: span(reference.range)))
            }
        }
    }

    /// Returns the names of the secret parameters.
    static func secretNames(of syntax: RunbookSyntax) -> Set<String> {
        Set(syntax.parameters.filter { $0.kind?.value == .secret }.map(\.name.value))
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
    static func secretShown(_ name: String, isSent: Bool = false, at span: SourceSpan) -> Self {
        let places = "'env' and 'stdin' of a command, in 'content' of a file, and in 'headers' and 'body' of a request"
        return Self(
            code: Code(255),
            severity: .error,
            message: isSent
                ? "the secret '\(name)' cannot be used in a larger expression, because it is inserted only when the command is sent"
                : "the secret '\(name)' cannot be used here, because it could be shown or stored",
            span: span,
            help: isSent
                ? "write only '${{ parameters.\(name) }}', and store the secret in its final form, such as 'user:password' in base64"
                : "'${{ parameters.\(name) }}' is allowed only in \(places)"
        )
    }

    static func secretsAmongAll(at span: SourceSpan) -> Self {
        Self(
            code: Code(255),
            severity: .error,
            message: "'parameters' cannot be used as a whole, because it contains secrets",
            span: span,
            help: "select one parameter: 'parameters.NAME'"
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
