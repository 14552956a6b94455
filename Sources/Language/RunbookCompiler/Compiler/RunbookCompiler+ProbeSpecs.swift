// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

/// Checks the arguments of generic probes, as far as their values are known when the runbook is compiled.
extension RunbookCompiler {
    mutating func probe(
        _ call: ProbeCall<TemplateSyntax>,
        at span: SourceSpan,
        _ scope: RegionScope
    ) -> ProbeSpecification? {
        let descriptor = call.descriptor
        if let address = descriptor.addressArgument, call.address == nil, call.port == nil {
            let key = "\(address.type == .url ? "a" : "an") '\(address.name)'"
            self.report(.probeWithoutAddress(descriptor.name, key: key, at: span))
        }
        if descriptor == .kubernetes, (call.texts["pod"] == nil) == (call.texts["selector"] == nil) {
            self.report(.podsNotNamed(areTwice: call.texts["pod"] != nil, at: span))
        }
        for argument in descriptor.arguments {
            if let template = call.texts[argument.name] {
                self.check(template, as: argument.type)
            }
        }
        return call.mapTexts { self.template($0, in: scope.types) }.map { .generic($0) }
    }

    private mutating func check(_ template: TemplateSyntax, as type: ProbeArgument.ValueType) {
        switch (type, template.cel?.soleLiteral) {
        case (.url, _): self.checkWebAddress(template)
        case (.hostAndPort, let text?) where HostAndPort(text) == nil:
            self.report(.addressWithoutPort(text, at: template.span))
        case (.objectName, let text?) where !Self.isObjectName(text):
            self.report(.noObjectName(text, at: template.span))
        case (.kubernetesName, let text?) where !KubernetesName.isValid(text):
            self.report(.noKubernetesName(text, at: template.span))
        case (.commandLine, let text) where text.flatMap(CommandWords.split) == nil:
            self.report(.badPluginCommand(hasExpression: text == nil, at: template.span))
        default: break
        }
    }

    mutating func checkWebAddress(_ url: TemplateSyntax) {
        guard case .literal(let beginning)? = url.cel?.parts.first else {
            return
        }
        if !beginning.hasPrefix("http://"), !beginning.hasPrefix("https://") {
            self.report(.badAddress(at: url.span))
        }
    }

    /// Whether the text has the form `domain:key=value`.
    ///
    /// An empty domain means the server's default.
    private static func isObjectName(_ text: String) -> Bool {
        guard let colon = text.firstIndex(of: ":") else {
            return false
        }
        return text[text.index(after: colon)...].contains("=")
    }
}

extension Diagnostic {
    static func addressWithoutPort(_ address: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(261),
            severity: .error,
            message: "'\(address)' is not a host and port",
            span: span,
            help: "write kafka1.example:9093, or [2001:db8::1]:9093"
        )
    }

    static func podsNotNamed(areTwice: Bool, at span: SourceSpan) -> Self {
        Self(
            code: Code(134),
            severity: .error,
            message: areTwice
                ? "'pod' and 'selector' cannot be used together" : "the probe needs 'pod' or 'selector'",
            span: span,
            help: "write pod: kafka-0 for one pod, or selector: app=kafka for all pods with that label"
        )
    }

    static func noKubernetesName(_ name: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(135),
            severity: .error,
            message: "'\(name)' is not a valid Kubernetes name",
            span: span,
            help: "use lowercase letters, digits, '-' and '.', such as kafka-0"
        )
    }

    static func badPluginCommand(hasExpression: Bool, at span: SourceSpan) -> Self {
        Self(
            code: Code(264),
            severity: .error,
            message: hasExpression
                ? "a plug-in's command cannot contain expressions" : "this is not a plug-in's command",
            span: span,
            help: hasExpression
                ? "pass values in 'input'; a Nagios command has $HOSTADDRESS$ and $HOSTNAME$"
                : "start with an absolute path or a program on the PATH, and close every quote"
        )
    }

    static func noObjectName(_ name: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(262),
            severity: .error,
            message: "'\(name)' is not a valid MBean name",
            span: span,
            help: "write a domain, a colon and properties: java.lang:type=Memory"
        )
    }
}
