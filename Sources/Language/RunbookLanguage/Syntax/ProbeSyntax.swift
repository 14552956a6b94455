// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary
package import RunbookSource

package struct ProbeSyntax: Sendable {
    package var targets: TargetsSyntax?
    package var probe: ProbeKindSyntax?
}

package struct WaitSyntax: Sendable {
    package var targets: TargetsSyntax?
    package var probe: ProbeKindSyntax?
    package var until: ExpressionSyntax?
    package var every: Spanned<Milliseconds>?
    package var consecutive: Spanned<Int>?
}

package indirect enum ProbeKindSyntax: Sendable {
    case tcp(port: Spanned<String>)
    case http(url: TemplateSyntax?, port: Spanned<String>?, path: TemplateSyntax?, span: SourceSpan)
    case zookeeper(ask: [Spanned<String>])
    case kafka(ask: [Spanned<String>])
    case tls(TLSQuestion<TemplateSyntax>, span: SourceSpan)
    case prometheus(PrometheusQuestion<TemplateSyntax>)
    case dns(DNSQuestion<TemplateSyntax>)
    case jmx(JMXQuestion<TemplateSyntax>, span: SourceSpan)
    case kubernetes(KubernetesQuestion<TemplateSyntax>, span: SourceSpan)
    case ssh(command: [TemplateSyntax], become: Spanned<BecomeSyntax>?)
}
