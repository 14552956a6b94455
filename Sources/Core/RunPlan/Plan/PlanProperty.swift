// Selfheal
// SPDX-License-Identifier: Apache-2.0

// Swift names the key of an unlabelled associated value `_0`, and stores contain that key.
// swift-format-ignore-file: NoLeadingUnderscores

package import RunVocabulary

/// An invariant or other property of all paths.
///
/// The compiler validates it, and the verifier checks it.
package enum PlanProperty: Hashable, Sendable, Codable {
    case neverStep(step: StepName, unless: Expression)
    /// Like `neverStep`, but evaluated on the true cluster state instead of the run's observations.
    case neverInTruth(step: StepName, unless: Expression)
    /// The steps' actions never overlap.
    ///
    /// If a step is named twice, its own actions never overlap.
    case neverTogether([StepName])
    case before(first: StepName, then: StepName)
    case atMost(downByUs: Int, of: String)
    case everyPathNotifies(channel: String, unless: RunOutcome?)
    case everyPathEndsWithin(Milliseconds)
    case everyPathPasses(step: StepName, unless: RunOutcome?)
    /// Once an action of the step is in doubt, nothing else is done until the remedy has succeeded.
    case afterInDoubt(step: StepName, remedy: StepName)
    case possible(ends: RunOutcome)
    /// No period begins while another one lasts.
    case exclusive(periods: [Period])
    /// Every change is sent after one of the steps in `after` has succeeded, and before one in `until` is sent.
    case everyChange(after: [StepName], until: [StepName])

    /// A time in which something may be true, such as that a cluster accepts writes.
    ///
    /// It begins when a step of `from` sends a change, and ends only when a step of `until` has succeeded.
    package struct Period: Hashable, Sendable, Codable {
        package var name: String
        package var isInitial: Bool
        package var from: [StepName]
        package var until: [StepName]

        package init(name: String, isInitial: Bool, from: [StepName], until: [StepName]) {
            self.name = name
            self.isInitial = isInitial
            self.from = from
            self.until = until
        }

        private enum CodingKeys: String, CodingKey {
            case name = "name"
            case isInitial = "isInitial"
            case from = "from"
            case until = "until"
        }
    }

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
        case exclusive = "exclusive"
        case everyChange = "everyChange"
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

    private enum ExclusiveCodingKeys: String, CodingKey { case periods = "periods" }

    private enum EveryChangeCodingKeys: String, CodingKey {
        case after = "after"
        case until = "until"
    }
}
