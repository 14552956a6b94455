// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import RunbookSource

/// An element of a step list as the author nested it, before ``StepLayout`` turns the nesting into jumps.
indirect enum Block: Sendable {
    case step(Step)
    case group(title: String, [Block], Defaults)

    struct Step: Sendable {
        var name: Spanned<String>
        var span: SourceSpan
        var verb: Spanned<VerbSyntax>?
        var keys = StepSyntax.CommonKeys()
        var own = StepSyntax.OwnKeys()
        var routes: [(outcome: Outcome, route: Route)] = []
        /// The lists of an `if`; the `else` of an `ensure` is its escalation.
        var then: [Block] = []
        var otherwise: [Block] = []
        var ifUnknown: Route?
        /// The `else` of an `ensure`, if it is a word such as `fail`.
        var ifFalse: Route?
        /// See ``ChooseSyntax/failsIfFalse``.
        var failsIfFalse = false
        /// Whether it is the last step of a route or of one of its branches, and says how that ends.
        var endsRoute = false
    }

    /// The value of a key such as `if_failed`.
    struct Route: Sendable {
        enum Kind: Sendable {
            case jump(Spanned<String>)
            case escalate
            case fail
            case proceed
            case steps([Block])
        }

        let key: SourceSpan
        let kind: Kind
        var continues = false
        /// Whether the list fails after its steps, because not all of their branches say how they end.
        var failsAfterwards = false

        var steps: [Block] {
            if case .steps(let blocks) = self.kind { blocks } else { [] }
        }
    }

    /// The routes of a group or of the runbook, for the steps that have none of their own.
    struct Defaults: Sendable {
        var ifFailed: Route?
        var ifUnknown: Route?
    }

    /// The name of the first step, or `nil` for a group without a valid step.
    var entry: Spanned<String>? {
        switch self {
        case .step(let step): step.name
        case .group(_, let blocks, _): blocks.entry
        }
    }
}

extension Collection<Block> {
    var entry: Spanned<String>? {
        self.lazy.compactMap(\.entry).first
    }
}

/// The destinations that are not steps, under names that no step can have.
package enum ListExit {
    package static let end = "/end"
    package static let fail = "/fail"
}
