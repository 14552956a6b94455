// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunSimulator
package import RunVocabulary
package import RunbookSource

/// The contents of one runbook's `*.test.yaml`.
package struct TestFile: Hashable, Sendable {
    /// The runbook's path, relative to the test file's directory.
    package var runbook: Spanned<String>
    package var cases: [TestCase]
    package var exemptions: [CoverageExemption]
    /// The expectations of cases with an invalid scenario.
    ///
    /// Empty in a file without errors.
    package var otherExpectations: [Expectation] = []
}

/// A scenario, and what the run is expected to do in it.
package struct TestCase: Hashable, Sendable {
    /// The name, including the row's name for a table case.
    package var name: Spanned<String>
    package var scenario: Scenario
    /// The random seeds.
    ///
    /// The case must pass with each of them.
    package var seeds: ClosedRange<UInt64>
    package var expectation: Expectation
}

/// A case's expectations.
///
/// Anything unspecified is allowed, except harm.
package struct Expectation: Hashable, Sendable {
    /// The possible endings of a simulation.
    package enum Ending: String, Hashable, Sendable, CaseIterable {
        case succeeded
        case notNeeded = "not_needed"
        case failed
        case escalated
        case cancelled
        /// The scenario's time limit passed while the run was waiting.
        case unfinished
        /// No trigger fired.
        case notStarted = "not_started"
    }

    package var ending: Spanned<Ending>?
    /// A substring of the run's reason.
    package var reason: Spanned<String>?
    /// The steps that must be entered, in order, or `nil` for any.
    package var path: ExpectedEvents?
    package var avoids: [Spanned<ExpectedEvent>] = []
    package var commands: ExpectedEvents?
    package var notices: ExpectedEvents?
    package var pages: ExpectedEvents?
    /// The maximum duration of the run.
    package var endsWithin: Spanned<Milliseconds>?
    package var endsAfter: Spanned<Milliseconds>?
    /// Whether data is expected to be lost or forked.
    ///
    /// By default it must not be.
    package var harm: Spanned<Bool>?

    package init() {}

    var isEmpty: Bool {
        self == Expectation()
    }
}

/// An ordered list of expected events, with its position.
package struct ExpectedEvents: Hashable, Sendable {
    package var elements: [Spanned<ExpectedEvent>]
    package var span: SourceSpan
}

/// One expected event.
package enum ExpectedEvent: Hashable, Sendable {
    /// A gap, written `...`, which matches any number of events.
    case gap
    /// A step by its name, or by its full key such as `start_each[1]/start`.
    case step(String)
    /// A command.
    ///
    /// A `nil` node is the engine's own machine.
    case command(NodeName?, String)
    case notice(channel: String?, severity: Severity?, says: String?)
    /// A page to a person, an address or a channel, at a time since the gate opened or the run failed.
    case page(to: String?, via: String?, after: Milliseconds?)
}

/// An exemption for a transition that no case can cover, with the reason.
package struct CoverageExemption: Hashable, Sendable {
    package var step: Spanned<String>
    package var exits: [Spanned<String>]
    package var because: String
    package var span: SourceSpan
}
