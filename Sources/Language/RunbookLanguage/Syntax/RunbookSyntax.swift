// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunPlan
package import RunVocabulary
package import RunbookSource
import RunbookYAML

/// The syntax tree of a runbook, with a valid structure and a source position for every value.
///
/// The compiler gives it meaning.
package struct RunbookSyntax: Sendable {
    package var name: Spanned<String>
    package var title: Spanned<String>?
    package var severity: Spanned<Severity>?
    package var owner: Spanned<String>?
    package var description: Spanned<String>?
    package var parameters: [ParameterSyntax] = []
    /// The settings that the configuration supplies.
    ///
    /// Each is written like a parameter with a default.
    package var settings: [ParameterSyntax] = []
    package var selections: [SelectionSyntax] = []
    package var triggers: [TriggerSyntax] = []
    /// The alert, webhook and cron triggers.
    package var alerts: [AlertSyntax] = []
    package var autonomy: Spanned<String>?
    package var isForMassFailure = false
    package var skipsHeld = false
    package var fresh: Spanned<Milliseconds>?
    package var deadline: Spanned<Milliseconds>?
    package var locks: [LockSyntax] = []
    package var properties: [PropertySyntax] = []
    package var assumptions: AssumptionsSyntax?
    /// The named expressions, which are already expanded wherever they are used.
    package var definitions: [DefinitionSyntax] = []
    package var reportTo: [Spanned<String>] = []
    package var steps: [StepSyntax] = []
    package var onFailure: FailureSyntax?
    package var finally: [StepSyntax]?
    package var outputs: [RunbookOutputSyntax] = []

    package init(name: Spanned<String>) {
        self.name = name
    }
}

package struct ParameterSyntax: Sendable {
    package enum Kind: String, Sendable, CaseIterable {
        case string
        case int
        case bool
        case duration
        case choice = "enum"
        case secret
        case list
        case node
        case nodes

        /// The types that a setting can have.
        static let ofSettings: [Kind] = [.string, .int, .bool, .duration, .choice]

        package var holdsNodes: Bool { self == .node || self == .nodes }
    }

    package var name: Spanned<String>
    /// `nil` if it could not be parsed, which has been reported.
    package var kind: Spanned<Kind>?
    package var values: [Spanned<String>]
    package var defaultValue: Spanned<String>?
    package var description: String?
    package var role: Spanned<String>?
    package var pattern: Spanned<String>?
}

package struct SelectionSyntax: Sendable {
    package var name: Spanned<String>
    package var role: Spanned<String>?
    package var datacenter: TemplateSyntax?
    package var cluster: TemplateSyntax?
    package var nodes: [TemplateSyntax]?
    package var labels: [EnvironmentSyntax] = []
    package var hasService = false
    /// Whether it had an error, which has been reported.
    package var isIncomplete = false
}

package struct TriggerSyntax: Sendable {
    /// `for_each: { as: NAME, in: NODES }`.
    package struct ForEach: Sendable {
        package var name: Spanned<String>
        package var nodes: ExpressionSyntax
    }

    package var title: Spanned<String>?
    package var forEach: ForEach?
    package var condition: ExpressionSyntax
    /// The parameters for the run, computed from the condition's facts.
    package var parameters: [CallSyntax.Argument]
    package var holdsFor: Spanned<Milliseconds>?
    /// The `for`, if it is an expression.
    package var computedHoldsFor: ExpressionSyntax?
    /// The number of occurrences needed to start a run.
    package var times: Spanned<RateLimit>?
    package var unless: InhibitorSyntax?
    package var cooldown: Spanned<Milliseconds>?
    package var limit: Spanned<RateLimit>?
    package var objection: ExpressionSyntax?
}

/// `alert: NAME`, `webhook: NAME` or `cron: TIME`.
package struct AlertSyntax: Sendable {
    package enum Kind: Sendable {
        case alert
        case webhook
        case cron
    }

    package enum CatchUp: String, Sendable, CaseIterable {
        case skip
        case once
    }

    package var kind: Kind
    /// The name, or a cron schedule with single spaces between its fields.
    package var name: Spanned<String>
    package var times: Spanned<RateLimit>?
    package var unless: InhibitorSyntax?
    package var labels: [TextPairSyntax]
    /// The mapping from labels to parameters.
    package var parameters: [TextPairSyntax]
    package var timezone: Spanned<String>?
    package var catchUp: Spanned<CatchUp>?
    package var cooldown: Spanned<Milliseconds>?
    package var limit: Spanned<RateLimit>?
    package var identifiedBy: [Spanned<String>]
    /// The labels of a recovery, with one pair for each of their values.
    package var resolvedWhen: [TextPairSyntax]
    /// Whether a webhook has `job: true`.
    package var isJob = false
}

/// `unless: { alert: NAME, within: 5m }`.
package struct InhibitorSyntax: Sendable {
    package enum Sign: Sendable {
        case condition(ExpressionSyntax)
        case alert(AlertSyntax.Kind, Spanned<String>, labels: [TextPairSyntax], same: [Spanned<String>])
    }

    package var sign: Sign
    package var within: Spanned<Milliseconds>
}

package struct TextPairSyntax: Sendable {
    package var name: Spanned<String>
    package var value: Spanned<String>
}

/// `2 per 24h`.
package struct RateLimit: Hashable, Sendable {
    package var count: Int
    package var window: Milliseconds
}

package struct LockSyntax: Sendable {
    package var name: TemplateSyntax
    package var wait: Spanned<Milliseconds>?
    package var sharing: Spanned<String>?
}

package enum PropertySyntax: Sendable {
    case neverStep(step: Spanned<String>, unless: ExpressionSyntax, isAboutTruth: Bool)
    case neverTogether(steps: [Spanned<String>], at: SourceSpan)
    /// Every step in `first` must come before any step in `then`.
    case before(first: [Spanned<String>], then: [Spanned<String>])
    case atMost(downByUs: Spanned<Int>, of: Spanned<String>)
    case everyPathNotifies(channel: Spanned<String>, unless: Spanned<RunOutcome>?)
    case everyPathEndsWithin(Spanned<Milliseconds>)
    case everyPathPasses(step: Spanned<String>, unless: Spanned<RunOutcome>?)
    case afterInDoubt(step: Spanned<String>, remedy: Spanned<String>)
    case possible(ends: Spanned<RunOutcome>)
    case exclusive([Period])
    case everyChange(after: [Spanned<String>], until: [Spanned<String>])

    package struct Period: Sendable {
        package var name: String
        package var isInitial: Bool
        package var from: [Spanned<String>]
        package var until: [Spanned<String>]
        package var fromCalls: [CallSyntax]
        package var untilCalls: [CallSyntax]
    }
}

/// The assumptions for verification.
package struct AssumptionsSyntax: Sendable {
    package var faults: Spanned<Int>?
    package var lies: Spanned<Int>?
    package var crashes: Spanned<Int>?
    package var cancels: Spanned<Int>?
    package var approvals: [Spanned<ApprovalAnswer>]?
    package var nodes: [(selection: Spanned<String>, count: Spanned<Int>)] = []
    package var begin: [(selection: Spanned<String>, states: [Spanned<NodeInitialState>])] = []
    package var prints: [Spanned<String>]?
    package var quorums: [Spanned<String>]?
    package var summarized: [Spanned<String>]?
    package var fullStop: [Spanned<String>]?
    package var leftStopped: [Spanned<String>]?
    package var liveWipes: [Spanned<String>]?
    package var rollback: [Spanned<String>]?
    package var callerNotifies = false
}

/// The syntax of one step, in a list in which branches and groups have become jumps.
///
/// It is a class because steps are large and are passed around often.
package final class StepSyntax: Sendable {
    /// The `id`, or a generated name at the position of the title or the verb.
    package let name: Spanned<String>
    /// `nil` for a step with an `id`.
    package let origin: PlanState.Origin?
    /// The titles of the groups around it in its own list, outermost first.
    package let phases: [String]
    /// The step that follows by default, if branches or routes with steps lie between the two.
    package let following: Spanned<String>?
    package let span: SourceSpan
    package let title: Spanned<String>?
    package let when: ExpressionSyntax?
    package let require: ExpressionSyntax?
    package let timeout: Spanned<Milliseconds>?
    /// Whether a key is a misspelling of `timeout`, which has been reported.
    package let isTimeoutMisspelt: Bool
    /// The timeout, if it is an expression.
    package let computedTimeout: ExpressionSyntax?
    package let deadline: Spanned<Milliseconds>?
    package let retry: RetrySyntax?
    package let verify: VerifySyntax?
    package let maxVisits: Spanned<Int>?
    package let next: Spanned<String>?
    /// By the outcome's key, in the order written: `if_failed`, `if_timed_out`, `if_refused`, `if_in_doubt`.
    package let routes: [RouteSyntax]
    /// The undo, as a list of zero or one steps.
    package let undo: [StepSyntax]
    package let undoKey: SourceSpan?
    /// The cleanup, as a list of zero or one steps.
    package let cleanup: [StepSyntax]
    package let cleanupKey: SourceSpan?
    /// The routes that ask an operator, which are not among ``routes``.
    package let asks: [AskSyntax]
    package let outputs: [DeclaredValueSyntax]
    package let maxOutput: Spanned<Int>?
    package let uses: [Spanned<String>]
    /// The values of unknown keys, which may have been meant as jump targets.
    package let unknownKeyValues: [String]
    package let verb: VerbSyntax
    /// The position of the verb.
    package let verbSpan: SourceSpan

    init(name: Spanned<String>, span: SourceSpan, verb: Spanned<VerbSyntax>?, keys: CommonKeys, own: OwnKeys) {
        self.name = name
        self.span = span
        self.verb = verb?.value ?? .invalid
        self.verbSpan = verb?.span ?? span
        self.title = keys.title
        self.when = keys.when
        self.require = keys.require
        self.timeout = keys.timeout
        self.computedTimeout = keys.computedTimeout
        self.deadline = keys.deadline
        self.retry = keys.retry
        self.verify = keys.verify
        self.isTimeoutMisspelt = own.isTimeoutMisspelt
        self.origin = own.origin
        self.phases = own.phases
        self.following = own.following
        self.maxVisits = own.maxVisits
        self.next = own.next
        self.routes = own.routes
        self.undo = own.undo
        self.undoKey = own.undoKey
        self.cleanup = own.cleanup
        self.cleanupKey = own.cleanupKey
        self.asks = own.asks
        self.outputs = own.outputs
        self.maxOutput = own.maxOutput
        self.uses = own.uses
        self.unknownKeyValues = own.unknownKeyValues
    }

    /// The keys that a step and an undo have in common.
    struct CommonKeys {
        var title: Spanned<String>?
        var when: ExpressionSyntax?
        var require: ExpressionSyntax?
        var timeout: Spanned<Milliseconds>?
        var computedTimeout: ExpressionSyntax?
        var deadline: Spanned<Milliseconds>?
        var retry: RetrySyntax?
        var verify: VerifySyntax?

        var hasTimeout: Bool { self.timeout != nil || self.computedTimeout != nil }
    }

    /// The keys that only a step has.
    struct OwnKeys {
        var origin: PlanState.Origin?
        var phases: [String] = []
        var following: Spanned<String>?
        var isTimeoutMisspelt = false
        var maxVisits: Spanned<Int>?
        var next: Spanned<String>?
        var routes: [RouteSyntax] = []
        var undo: [StepSyntax] = []
        var undoKey: SourceSpan?
        var cleanup: [StepSyntax] = []
        var cleanupKey: SourceSpan?
        var asks: [AskSyntax] = []
        var outputs: [DeclaredValueSyntax] = []
        var maxOutput: Spanned<Int>?
        var uses: [Spanned<String>] = []
        var unknownKeyValues: [String] = []
    }
}

package struct RouteSyntax: Sendable {
    package var outcome: Outcome
    package var key: SourceSpan
    package var step: Spanned<String>
    /// Whether it is the default of a group or of the runbook.
    package var isInherited = false
    /// Whether it is `continue`, or its steps end with `next: continue`.
    package var continues = false

    /// Whether the author named the step; any other destination has the position of the key.
    package var isJump: Bool { self.step.span != self.key }
}

/// A route that asks an operator, such as `if_failed: { ask: [role:sre] }`.
package struct AskSyntax: Sendable {
    package var outcome: Outcome
    package var key: SourceSpan
    /// Empty for `anyone`.
    package var from: [Spanned<String>]
    package var timeout: Spanned<Milliseconds>?
    package var channels: [Spanned<String>]
    /// The position of `channels`, if it is an empty list.
    package var emptyChannels: SourceSpan?
    package var retries: Spanned<Int>?
}

package final class RetrySyntax: Sendable {
    package let span: SourceSpan
    package let attempts: Spanned<Int>?
    package let within: Spanned<Milliseconds>?
    package let backoff: Spanned<String>?
    package let initial: Spanned<Milliseconds>?
    package let max: Spanned<Milliseconds>?
    package let jitter: Bool

    init(
        span: SourceSpan,
        attempts: Spanned<Int>?,
        within: Spanned<Milliseconds>?,
        backoff: Spanned<String>?,
        initial: Spanned<Milliseconds>?,
        max: Spanned<Milliseconds>?,
        jitter: Bool
    ) {
        self.span = span
        self.attempts = attempts
        self.within = within
        self.backoff = backoff
        self.initial = initial
        self.max = max
        self.jitter = jitter
    }
}

package final class VerifySyntax: Sendable {
    package let span: SourceSpan
    package let probe: ProbeKindSyntax?
    package let expect: ExpressionSyntax?
    package let every: Spanned<Milliseconds>?
    package let abortIf: ExpressionSyntax?

    init(
        span: SourceSpan,
        probe: ProbeKindSyntax?,
        expect: ExpressionSyntax?,
        every: Spanned<Milliseconds>?,
        abortIf: ExpressionSyntax?
    ) {
        self.abortIf = abortIf
        self.span = span
        self.probe = probe
        self.expect = expect
        self.every = every
    }
}
