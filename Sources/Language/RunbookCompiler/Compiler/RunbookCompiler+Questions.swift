// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

/// What probes of TLS, Prometheus, JMX and Kubernetes ask, as far as their texts are known when the runbook is checked.
extension RunbookCompiler {
    mutating func tls(
        _ question: TLSProbeSpec<TemplateSyntax>,
        at span: SourceSpan,
        _ scope: RegionScope
    ) -> ProbeSpecification? {
        if question.address == nil, question.port == nil {
            self.report(.probeWithoutAddress("tls", key: "an 'address'", at: span))
        }
        if let address = question.address, let text = address.cel?.soleLiteral, HostAndPort(text) == nil {
            self.report(.addressWithoutPort(text, at: address.span))
        }
        return question.mapTexts { self.template($0, in: scope.types) }.map { .tls($0) }
    }

    mutating func jmx(
        _ question: JMXProbeSpec<TemplateSyntax>,
        at span: SourceSpan,
        _ scope: RegionScope
    ) -> ProbeSpecification? {
        if question.url == nil, question.port == nil {
            self.report(.probeWithoutAddress("jmx", key: "a 'url'", at: span))
        }
        question.url.map { self.checkWebAddress($0) }
        if let text = question.mbean.cel?.soleLiteral, !Self.isObjectName(text) {
            self.report(.noObjectName(text, at: question.mbean.span))
        }
        return question.mapTexts { self.template($0, in: scope.types) }.map { .jmx($0) }
    }

    mutating func kubernetes(
        _ question: KubernetesProbeSpec<TemplateSyntax>,
        at span: SourceSpan,
        _ scope: RegionScope
    ) -> ProbeSpecification? {
        if (question.pod == nil) == (question.selector == nil) {
            self.report(.podsNotNamed(areTwice: question.pod != nil, at: span))
        }
        for name in [question.namespace, question.pod].compactMap({ $0 }) {
            if let text = name.cel?.soleLiteral, !KubernetesProbeSpec<String>.isName(text) {
                self.report(.noKubernetesName(text, at: name.span))
            }
        }
        return question.mapTexts { self.template($0, in: scope.types) }.map { .kubernetes($0) }
    }

    mutating func checkWebAddress(_ url: TemplateSyntax) {
        guard case .literal(let beginning)? = url.cel?.parts.first else {
            return
        }
        if !beginning.hasPrefix("http://"), !beginning.hasPrefix("https://") {
            self.report(.badAddress(at: url.span))
        }
    }

    /// `domain:key=value`, the domain perhaps empty, which stands for the server's own.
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
