// Selfheal
// SPDX-License-Identifier: Apache-2.0

// Swift names the key of an unlabelled associated value `_0`, and stores contain that key.
// swift-format-ignore-file: NoLeadingUnderscores

package import RunVocabulary

/// What must hold on every path; checked for meaning when the runbook is compiled, and proved by the verifier.
package enum PlanProperty: Hashable, Sendable, Codable {
    case neverStep(step: StepName, unless: Expression)
    /// Judged on the world itself instead of on what the run had seen.
    case neverInTruth(step: StepName, unless: Expression)
    /// No act of one while an act of the other is under way; a step named twice: no two acts of it.
    case neverTogether([StepName])
    case before(first: StepName, then: StepName)
    case atMost(downByUs: Int, of: String)
    case everyPathNotifies(channel: String, unless: RunOutcome?)
    case everyPathEndsWithin(Milliseconds)
    case everyPathPasses(step: StepName, unless: RunOutcome?)
    /// Once an act of the step is in doubt, nothing else is done before the remedy has succeeded.
    case afterInDoubt(step: StepName, remedy: StepName)
    case possible(ends: RunOutcome)

    private enum CodingKeys: String, CodingKey {
        case neverStep = "neverStep"
        case neverInTruth = "neverInTruth"
        case neverTogether = "neverTogether"
        case before = "before"
        case atMost = "atMost"
        case everyPathNotifies = "everyPathNotifies"
        case everyPathEndsWithin = "everyPathEndsWithin"
        case everyPathPasses = "everyPathPasses"
        case afterInDoubt = "afterInDoubt"
        case possible = "possible"
    }

    private enum NeverStepCodingKeys: String, CodingKey {
        case step = "step"
        case unless = "unless"
    }

    private enum NeverInTruthCodingKeys: String, CodingKey {
        case step = "step"
        case unless = "unless"
    }

    private enum NeverTogetherCodingKeys: String, CodingKey { case _0 = "_0" }

    private enum BeforeCodingKeys: String, CodingKey {
        case first = "first"
        case then = "then"
    }

    private enum AtMostCodingKeys: String, CodingKey {
        case downByUs = "downByUs"
        case of = "of"
    }

    private enum EveryPathNotifiesCodingKeys: String, CodingKey {
        case channel = "channel"
        case unless = "unless"
    }

    private enum EveryPathEndsWithinCodingKeys: String, CodingKey { case _0 = "_0" }

    private enum EveryPathPassesCodingKeys: String, CodingKey {
        case step = "step"
        case unless = "unless"
    }

    private enum AfterInDoubtCodingKeys: String, CodingKey {
        case step = "step"
        case remedy = "remedy"
    }

    private enum PossibleCodingKeys: String, CodingKey { case ends = "ends" }
}
