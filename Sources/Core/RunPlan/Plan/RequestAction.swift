// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// One request over HTTP, sent by the engine itself.
package struct RequestAction: Hashable, Sendable, Codable {
    package var method: String
    package var url: Template
    package var headers: [NamedTemplate]
    package var body: Template?
    /// What its step says that it does.
    package var effect: EffectClass
    /// What the request is known to do, where that is more.
    package var knownEffect: EffectClass?
    /// The statuses that mean that it was done.
    package var expected: [ClosedRange<Int>]
    /// *Guarded*: the same `Idempotency-Key` makes the other side do it at most once, however often it is sent.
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

/// What commands and requests have in common: how an act is carried to its end.
package struct ActionSpecification: Hashable, Sendable {
    package var effect: EffectClass
    package var repeating: RepeatPolicy
    package var timeout: Milliseconds
    package var verify: Verify?
}

extension PlanAction {
    /// What an act does by the word of its step; nothing for a verb that does not act.
    package var effect: EffectClass? {
        switch self {
        case .run(let action): action.effect
        case .request(let action): action.effect
        case .probe, .wait, .approve, .notify, .choose, .forEach, .parallel, .call, .set, .pause, .finish: nil
        }
    }

    /// How the act is carried out; nothing for a verb that does not act.
    package var acting: ActionSpecification? {
        switch self {
        case .run(let action):
            ActionSpecification(
                effect: action.fullEffect,
                repeating: action.repeating,
                timeout: action.timeout,
                verify: action.verify
            )
        case .request(let action):
            ActionSpecification(
                effect: action.fullEffect,
                repeating: action.repeating,
                timeout: action.timeout,
                verify: action.verify
            )
        case .probe, .wait, .approve, .notify, .choose, .forEach, .parallel, .call, .set, .pause, .finish: nil
        }
    }
}
