// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunbookLanguage
import RunbookSource

/// Which parameters, settings or steps the runbook's expressions read.
struct NameUse {
    private let root: String
    private var read: Set<String> = []
    /// Whether something reads them as a whole, or by a name that only the run knows.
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

    func isRead(_ name: String) -> Bool {
        self.readsAll || self.read.contains(name)
    }
}

extension RunbookCompiler {
    /// Who sets a parameter expects it to do something.
    mutating func warnOfUnusedParameters() {
        for parameter in self.syntax.parameters where !self.parameterUse.isRead(parameter.name.value) {
            self.report(.unread("parameter", parameter.name, Diagnostic.Code(260)))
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
