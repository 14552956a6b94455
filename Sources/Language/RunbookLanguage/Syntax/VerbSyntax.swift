// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary
package import RunbookSource
package import RunbookYAML

// Indirect, because a step is copied more often than its verb is read.
package indirect enum VerbSyntax: Sendable {
    case probe(ProbeSyntax)
    case wait(WaitSyntax)
    case run(RunSyntax)
    case request(RequestSyntax)
    case approve(ApproveSyntax)
    case confirm(ApproveSyntax)
    case notify(NotifySyntax)
    case choose(ChooseSyntax)
    case parallel(ParallelSyntax)
    case forEach(ForEachSyntax)
    case call(CallSyntax)
    case set([SetSyntax])
    case pause(ExpressionSyntax)
    case finish(FinishSyntax)
    /// An invalid verb, which has been reported.
    ///
    /// The step is kept, so that references to it are not reported too.
    case invalid

    package var word: String {
        switch self {
        case .probe: "probe"
        case .wait: "wait"
        case .run(let run): run.file == nil ? "run" : "file"
        case .request: "request"
        case .approve: "approve"
        case .confirm: "confirm"
        case .notify: "notify"
        case .choose(let choose): choose.form?.rawValue ?? "choose"
        case .parallel: "parallel"
        case .forEach: "for_each"
        case .call: "call"
        case .set: "set"
        case .pause: "pause"
        case .finish: "finish"
        case .invalid: ""
        }
    }
}

package struct TargetsSyntax: Sendable {
    /// `nil` if it is not a valid expression, which has been reported.
    package var nodes: ExpressionSyntax?
    package var span: SourceSpan
    @OutOfLine package var expected: Spanned<ClosedRange<Int>>?
}

package struct RunSyntax: Sendable {
    package enum Command: Sendable {
        indirect case service(name: Spanned<String>, verb: Spanned<String>)
        case command([TemplateSyntax])
        indirect case script(ScriptSyntax)
    }

    package var targets: TargetsSyntax?
    @OutOfLine package var local: Spanned<Bool>?
    package var command: Command?
    package var environment: [EnvironmentSyntax] = []
    package var effect: Spanned<EffectClass>?
    /// Whether an unknown effect was given, which has been reported.
    package var hasWrongEffect = false
    @OutOfLine package var repeating: Spanned<RepeatPolicy>?
    @OutOfLine package var batch: BatchSyntax?
    package var affectsMachine = false
    @OutOfLine package var traffic: TrafficSyntax?
    @OutOfLine package var become: Spanned<BecomeSyntax>?
    package var directory: TemplateSyntax?
    package var input: TemplateSyntax?
    /// The exit statuses that mean success; empty when not given.
    package var expected: [ClosedRange<Int>] = []
    /// Set for a `file` step, which has no `command`.
    @OutOfLine package var file: FileSyntax?
}

/// The keys `drains` and `returns` of a command or a request.
package struct TrafficSyntax: Sendable {
    package var drains: TargetsSyntax?
    package var returns: TargetsSyntax?
}

/// A shell script, with its YAML scalar.
package struct ScriptSyntax: Sendable {
    package let scalar: YAMLScalar
    /// The normalized path of a `script_file`.
    package var path: String?
    package var arguments: [TemplateSyntax] = []
    package var neighbours: [ScriptNeighbour] = []

    package var text: String {
        self.scalar.text
    }

    package func span(of range: Range<Int>) -> SourceSpan {
        self.scalar.span(ofUTF8Range: range)
    }
}

package struct EnvironmentSyntax: Sendable {
    package var name: Spanned<String>
    package var value: TemplateSyntax
}

/// A number or a percentage.
package enum CountSyntax: Hashable, Sendable {
    case number(Int)
    case percent(Int)
}

package struct BatchSyntax: Sendable {
    package var size: Spanned<CountSyntax>?
    /// The sizes of the first batches.
    package var ramp: [Spanned<CountSyntax>]
    /// The sort key of the targets, in which `target` is one of them.
    package var order: ExpressionSyntax?
    package var pause: Spanned<Milliseconds>?
    package var maxFailures: Spanned<CountSyntax>?
    /// The keys that are expressions.
    package var computedSize: ExpressionSyntax?
    package var computedPause: ExpressionSyntax?
    package var computedMaxFailures: ExpressionSyntax?
    /// The position of `keep_going`, if it is true.
    package var keepGoing: SourceSpan?
}

package struct ApproveSyntax: Sendable {
    package var message: TemplateSyntax?
    package var from: [Spanned<String>]
    /// The position of `from`, if it is a list of texts.
    package var fromSpan: SourceSpan?
    package var needed: Spanned<Int>?
    package var timeout: Spanned<Milliseconds>?
    package var onTimeout: Spanned<String>?
    package var channels: [Spanned<String>]
    /// The position of `channels`, if it is an empty list.
    package var emptyChannels: SourceSpan?
    package var inputs: [DeclaredValueSyntax]
    package var span: SourceSpan
    /// Whether a key is a misspelling of `timeout`, which has been reported.
    package var isTimeoutMisspelt = false
}

package struct NotifySyntax: Sendable {
    package var channels: [Spanned<String>]
    /// The position of `channels`, if it is an empty list.
    package var emptyChannels: SourceSpan?
    package var severity: Spanned<Severity>?
    package var message: TemplateSyntax?
}

package struct ChooseSyntax: Sendable {
    /// One branch.
    ///
    /// Any missing parts have been reported.
    package struct Branch: Sendable {
        package var when: ExpressionSyntax?
        package var next: Spanned<String>?
    }

    /// `nil` for `choose`.
    package var form: ChooseAction.Form?
    package var branches: [Branch]
    /// Whether `ifUnknown` is the default of a group or of the runbook.
    package var inheritsIfUnknown = false
    /// Whether it is an `ensure` outside `on_failure` and `finally`, whose `else` is at most a message.
    package var failsIfFalse = false
    package var otherwise: Spanned<String>?
    package var ifUnknown: Spanned<String>?
    package var span: SourceSpan
    /// Whether a branch could not be read, which has been reported.
    package var isIncomplete = false
}

package struct ForEachSyntax: Sendable {
    package var name: Spanned<String>?
    package var elements: ExpressionSyntax?
    package var serial: Spanned<CountSyntax>?
    package var pause: Spanned<Milliseconds>?
    /// The pause, if it is an expression.
    package var computedPause: ExpressionSyntax?
    package var stopAfterFailures: Spanned<Int>?
    package var computedSerial: ExpressionSyntax?
    /// The position of `keep_going`, if it is true.
    package var keepGoing: SourceSpan?
    package var steps: [StepSyntax]
}

package struct SetSyntax: Sendable {
    package var name: Spanned<String>
    /// `nil` if it could not be parsed, which has been reported.
    package var value: ExpressionSyntax?
}

package struct FinishSyntax: Sendable {
    package var outcome: Spanned<RunOutcome>?
    package var message: TemplateSyntax?
    package var severity: Spanned<Severity>?
}
