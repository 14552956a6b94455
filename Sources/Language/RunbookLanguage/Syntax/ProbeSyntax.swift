// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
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
    @OutOfLine package var meansUp: TargetsSyntax?
    @OutOfLine package var abortIf: ExpressionSyntax?
}

package indirect enum ProbeKindSyntax: Sendable {
    case tcp(port: Spanned<String>)
    case http(url: TemplateSyntax?, port: Spanned<String>?, path: TemplateSyntax?, span: SourceSpan)
    case zookeeper(ask: [Spanned<String>])
    case kafka(ask: [Spanned<String>])
    case ssh(command: [TemplateSyntax], become: Spanned<BecomeSyntax>?)
    case generic(ProbeCall<TemplateSyntax>, span: SourceSpan)

    package var descriptor: ProbeDescriptor {
        switch self {
        case .tcp: .tcp
        case .http: .http
        case .zookeeper: .zookeeper
        case .kafka: .kafka
        case .ssh: .ssh
        case .generic(let call, _): call.descriptor
        }
    }
}
