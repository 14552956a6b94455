// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

/// Finds the values that have the name of a secret, and would be shown and stored as plain text.
enum SecretNameRules {
    /// Checks the parameters, which the configuration may supply as secrets.
    static func checkParameters(of syntax: RunbookSyntax) -> [Diagnostic] {
        syntax.parameters.filter(\.isPlainSecret).map {
            .plainSecret(
                $0.name,
                parameterOf: syntax.name.value,
                help: "write 'type: secret', and pass it with --param-file \($0.name.value)=PATH; "
                    + "a runbook with a trigger needs a setting instead"
            )
        }
    }

    /// Checks the settings, outputs and inputs, which are the same wherever the runbook is called from.
    static func check(_ syntax: RunbookSyntax, _ regions: [RuleRegion]) -> [Diagnostic] {
        // The configuration keeps every value of such a name secret, so only a default can be plain.
        var found: [Diagnostic] = syntax.settings.filter { $0.isPlainSecret && $0.defaultValue?.value.isEmpty == false }
            .map {
                .plainSecret(
                    $0.name,
                    parameterOf: nil,
                    help: "write 'default: \"\"', and give the value under 'settings' in the configuration"
                )
            }
        for step in regions.flatMap(\.steps) {
            let isOutput = !step.outputs.isEmpty
            for value in step.declaredValues where value.kind?.value == .string || value.kind?.value == .list {
                guard let name = [value.name, value.source].compactMap({ $0 }).first(where: \.isSecretName) else {
                    continue
                }
                let help =
                    isOutput
                    ? "write 'type: secret', which the outputs of 'run' and 'request' can have"
                    : "pass it as a parameter with 'type: secret'"
                found.append(.storedSecret(isOutput ? "output" : "input", name, at: value.name.span, help: help))
            }
        }
        for output in syntax.outputs where output.kind?.value == .string && output.name.isSecretName {
            let help = "keep it in a step's output with 'type: secret', and use it in this runbook"
            found.append(.storedSecret("output", output.name, at: output.name.span, help: help))
        }
        return found
    }
}

extension Spanned<String> {
    fileprivate var isSecretName: Bool { SecretNames.isSecret(self.value) }
}

extension ParameterSyntax {
    fileprivate var isPlainSecret: Bool {
        (self.kind?.value == .string || self.kind?.value == .list) && self.name.isSecretName
    }
}

extension Diagnostic {
    /// Whether it is an error that a configuration can remove, so that the runbook has a plan until it is compared with one.
    package var awaitsConfiguration: Bool {
        if case .plainSecret? = self.cause { true } else { false }
    }

    fileprivate static func plainSecret(_ name: Spanned<String>, parameterOf runbook: String?, help: String) -> Self {
        let subject = runbook == nil ? "the default of the setting" : "the parameter"
        var error = Self.waivableError(
            Code(454),
            "\(subject) '\(name.value)' looks like a secret, and would be shown and stored as plain text",
            at: name.span,
            notes: [Note(message: "if the configuration supplies it, check the runbook together with that file")],
            help: help
        )
        error.cause = .plainSecret(name.value, parameterOf: runbook)
        return error
    }

    fileprivate static func storedSecret(
        _ what: String,
        _ name: Spanned<String>,
        at span: SourceSpan,
        help: String
    ) -> Self {
        .waivableError(
            Code(455),
            "the \(what) '\(name.value)' looks like a secret, and would be shown and stored as plain text",
            at: span,
            help: help
        )
    }
}
