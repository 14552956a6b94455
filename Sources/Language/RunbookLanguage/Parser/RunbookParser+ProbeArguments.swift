// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunbookSource
import RunbookYAML

extension RunbookParser {
    /// Reads the arguments that a descriptor defines; returns `nil` if a required one is missing.
    ///
    /// Every key is read even then, so that all mistakes are reported at once.
    func call(of descriptor: ProbeDescriptor, _ body: inout MappingReader) -> ProbeCall<TemplateSyntax>? {
        var texts: [String: TemplateSyntax] = [:]
        var literals: [String: String] = [:]
        for argument in descriptor.arguments {
            let name = argument.name
            guard
                let node = argument.isRequired
                    ? body.require(name, because: "give \(argument.summary)") : body.take(name)
            else {
                continue
            }
            if argument.type.isTemplate {
                texts[name] = body.template(node, name)
            } else {
                literals[name] = body.text(node, name).flatMap { self.literal($0, for: argument, body) }
            }
        }
        let isComplete = descriptor.arguments.allSatisfy {
            !$0.isRequired || texts[$0.name] != nil || literals[$0.name] != nil
        }
        return isComplete ? ProbeCall(descriptor, texts: texts, literals: literals) : nil
    }

    private func literal(_ text: Spanned<String>, for argument: ProbeArgument, _ body: MappingReader) -> String? {
        switch argument.type {
        case .choice(let choices) where !choices.contains(text.value):
            body.refuse(text, for: argument.name, known: choices)
            return nil
        case .secret where SecretSource(reference: text.value) == nil:
            self.sink.report(.secretInProbe(argument.name, at: text.span))
            return nil
        default: return text.value
        }
    }
}

extension Diagnostic {
    static func secretInProbe(_ argument: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(255),
            severity: .error,
            message: "'\(argument)' must refer to a secret, because a probe's arguments are stored with the run",
            span: span,
            help: "write \"${NAME}\" for an environment variable, \"${file:/path}\" with an absolute path, "
                + "or \"${vault:PATH#KEY}\""
        )
    }
}
