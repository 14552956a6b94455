// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunbookLanguage
package import RunbookSource
package import RunbookYAML

/// The result of checking a runbook, and the only way to get its diagnostics and its plan.
package struct CheckedRunbook {
    package let file: SourceFile
    /// The YAML tree, as far as the text could be parsed.
    package let root: YAMLNode?
    /// The syntax that could be parsed, even if it has errors.
    package let syntax: RunbookSyntax?
    /// The diagnostics of the runbook and of those that it calls, in source order.
    ///
    /// Each mistake is reported once, and those that a comment allows are omitted.
    package let diagnostics: [Diagnostic]
    /// `nil` if there is an error that no configuration can remove.
    package let plan: Plan?
    /// The names in scope at each step, if they were requested.
    package let names: NameScopes?

    /// Checks a document.
    ///
    /// `loader` finds called runbooks, `roles` are those that a configuration declares, and only editors need `keepsNames`.
    package init(
        _ document: YAMLDocument,
        loader: RunbookLoader = .none,
        roles: ConfiguredRoles = ConfiguredRoles(),
        keepsNames: Bool = false
    ) {
        self.file = document.file
        self.root = document.root
        let parsed = loader.parse(document)
        self.syntax = parsed.syntax
        var diagnostics = parsed.diagnostics
        let compiled = parsed.syntax.map { syntax in
            RunbookCompiler.compile(
                syntax,
                path: document.file.path,
                loader: loader,
                earlier: diagnostics,
                roles: roles,
                keepsNames: keepsNames
            )
        }
        diagnostics += compiled?.diagnostics ?? []
        if let broken = InvalidYAMLRecovery(document) {
            let others = broken.syntax.map { syntax in
                RunbookCompiler.compile(
                    syntax,
                    path: document.file.path,
                    loader: loader,
                    earlier: broken.diagnostics,
                    keepsNames: false
                ).diagnostics
            }
            diagnostics += (broken.diagnostics + (others ?? [])).filter(broken.isCertain)
        }
        self.names = compiled?.names
        self.diagnostics = Suppressions.apply(
            to: CommaSplitValues.merged(diagnostics.inSourceOrder(), in: document.file).withoutFollowUps(),
            in: document.file,
            document.root
        )
        let isRefused = self.diagnostics.contains { $0.severity == .error && !$0.awaitsConfiguration }
        self.plan = diagnostics.hasFatalErrors || isRefused ? nil : compiled?.plan
    }

    package init(_ file: SourceFile, loader: RunbookLoader = .none, keepsNames: Bool = false) {
        self.init(YAMLDocument.parse(file), loader: loader, keepsNames: keepsNames)
    }

    package init(path: String, text: String, loader: RunbookLoader = .none) {
        self.init(SourceFile(path: path, text: text), loader: loader)
    }
}
