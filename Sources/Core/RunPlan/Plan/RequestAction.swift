// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// One request over HTTP, sent by the engine itself.
package struct RequestAction: Hashable, Sendable, Codable {
    package var method: String
    package var url: Template
    package var headers: [NamedTemplate]
    package var body: Template?
    /// The effect that the step declares.
    package var effect: EffectClass
    /// The effect that the request is known to have, if it is stronger than the declared one.
    ///
    /// It is `reads` for a GET or HEAD whose author wrote that effect, which a dry run may then send.
    package var knownEffect: EffectClass?
    /// The statuses that mean success.
    package var expected: [ClosedRange<Int>]
    /// The repeat policy.
    ///
    /// A guarded request carries an `Idempotency-Key`, so the server executes it at most once.
    package var repeating: RepeatPolicy
    /// Per attempt.
    package var timeout: Milliseconds
    package var verify: Verify?

    package init(
        method: String,
        url: Template,
        headers: [NamedTemplate],
        body: Template?,
        effect: EffectClass,
        expected: [ClosedRange<Int>],
        repeating: RepeatPolicy,
        timeout: Milliseconds,
        verify: Verify?
    ) {
        self.method = method
        self.url = url
        self.headers = headers
        self.body = body
        self.effect = effect
        self.expected = expected
        self.repeating = repeating
        self.timeout = timeout
        self.verify = verify
    }

    private enum CodingKeys: String, CodingKey {
        case method = "method"
        case url = "url"
        case headers = "headers"
        case body = "body"
        case effect = "effect"
        case knownEffect = "knownEffect"
        case expected = "expected"
        case repeating = "repeating"
        case timeout = "timeout"
        case verify = "verify"
    }
}

extension RequestAction {
    package var fullEffect: EffectClass { self.knownEffect ?? self.effect }
}

/// The execution settings that commands and requests share.
package struct ActionSpecification: Hashable, Sendable {
    package var effect: EffectClass
    package var repeating: RepeatPolicy
    package var timeout: Milliseconds
    package var verify: Verify?
    /// The exit statuses with which a command succeeds, or `nil` for zero alone.
    package var expected: [ClosedRange<Int>]?
}

extension PlanAction {
    /// The declared effect, or `nil` for a verb without an action.
    package var effect: EffectClass? {
        switch self {
        case .run(let action): action.effect
        case .request(let action): action.effect
        case .probe, .wait, .approve, .confirm, .notify, .choose, .forEach, .parallel, .call, .set, .pause, .finish: nil
        }
    }

    /// The execution settings, or `nil` for a verb without an action.
    package var acting: ActionSpecification? {
        switch self {
        case .run(let action):
            ActionSpecification(
                effect: action.fullEffect,
                repeating: action.repeating,
                timeout: action.timeout,
                verify: action.verify,
                expected: action.expected
            )
        case .request(let action):
            ActionSpecification(
                effect: action.fullEffect,
                repeating: action.repeating,
                timeout: action.timeout,
                verify: action.verify
            )
        case .probe, .wait, .approve, .confirm, .notify, .choose, .forEach, .parallel, .call, .set, .pause, .finish: nil
        }
    }
}
