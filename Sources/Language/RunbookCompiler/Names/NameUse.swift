// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunbookLanguage
import RunbookSource

/// Which parameters, settings or steps the runbook's expressions read.
struct NameUse {
    private let root: String
    private var read: Set<String> = []
    /// Whether an expression reads them as a whole or by a computed name.
    private var readsAll = false

    init(_ root: String) {
        self.root = root
    }

    mutating func note(_ expression: CELExpression) {
        for reference in expression.referencedPaths where reference.root == self.root {
            if reference.path.count > 1 {
                self.read.insert(reference.path[1])
            } else {
                self.readsAll = true
            }
        }
    }

    mutating func note(name: String) {
        self.read.insert(name)
    }

    func isRead(_ name: String) -> Bool {
        self.readsAll || self.read.contains(name)
    }
}

extension RunbookCompiler {
    /// Warns about parameters that no expression reads, because users expect them to have an effect.
    mutating func warnOfUnusedParameters() {
        for parameter in self.syntax.parameters where !self.parameterUse.isRead(parameter.name.value) {
            self.report(.unread("parameter", parameter.name, Diagnostic.Code(260)))
        }
    }
}

extension RunbookCompiler {
    /// Warns about named expressions that nothing uses, because their types are checked only where they are used.
    mutating func warnOfUnusedDefinitions() {
        for definition in self.syntax.definitions where !definition.isUsed {
            self.report(
                Diagnostic(
                    code: Diagnostic.Code(276),
                    severity: .warning,
                    message: "the expression '\(definition.name.value)' is never used",
                    span: definition.name.span,
                    help: "use it by its name, or remove it"
                )
            )
        }
    }
}

extension Diagnostic {
    /// A `what` that no expression reads as `whats.NAME`.
    static func unread(_ what: String, _ name: Spanned<String>, _ code: Code) -> Self {
        Self(
            code: code,
            severity: .warning,
            message: "the \(what) '\(name.value)' is never used",
            span: name.span,
            help: "use it as '\(what)s.\(name.value)', or remove it"
        )
    }
}
