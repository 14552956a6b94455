// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// Probes each target once.
package struct ProbeAction: Hashable, Sendable, Codable {
    /// The targets, or `nil` if the engine itself probes once, as for `http` with a `url`.
    package var targets: Targets?
    package var probe: ProbeSpecification
    package var timeout: Milliseconds

    package init(targets: Targets?, probe: ProbeSpecification, timeout: Milliseconds) {
        self.targets = targets
        self.probe = probe
        self.timeout = timeout
    }

    private enum CodingKeys: String, CodingKey {
        case targets = "targets"
        case probe = "probe"
        case timeout = "timeout"
    }
}

/// Probes repeatedly until a condition is true.
package struct WaitAction: Hashable, Sendable, Codable {
    package var targets: Targets?
    package var probe: ProbeSpecification
    package var until: Expression
    package var every: Milliseconds
    /// The number of consecutive probes for which the condition must be true.
    package var consecutive: Int
    package var timeout: Milliseconds
    /// The nodes that are up if the condition is true, which only the verifier uses.
    package var meansUp: Expression?
    /// `true` if the step has its own `if_timed_out: continue`, and its failure continues as well; otherwise `nil`.
    ///
    /// In all other cases the routes show whether a timeout is expected, so those plans keep their digests.
    package var statesTimeoutRoute: Bool?
    /// The condition on one target's `result` that makes the step fail at once.
    package var abortIf: Expression?

    /// The expressions that are evaluated after each probe.
    package var conditions: [Expression] {
        [self.until, self.abortIf].compactMap { $0 }
    }

    package init(
        targets: Targets?,
        probe: ProbeSpecification,
        until: Expression,
        every: Milliseconds,
        consecutive: Int,
        timeout: Milliseconds
    ) {
        self.targets = targets
        self.probe = probe
        self.until = until
        self.every = every
        self.consecutive = consecutive
        self.timeout = timeout
    }

    private enum CodingKeys: String, CodingKey {
        case targets = "targets"
        case probe = "probe"
        case until = "until"
        case every = "every"
        case consecutive = "consecutive"
        case meansUp = "meansUp"
        case statesTimeoutRoute = "statesTimeoutRoute"
        case abortIf = "abortIf"
        case timeout = "timeout"
    }
}

/// The check of whether an action took effect: a probe and a condition on its result.
package struct Verify: Hashable, Sendable, Codable {
    package var probe: ProbeSpecification
    package var expect: Expression
    package var every: Milliseconds
    /// The condition on `result` that makes the verification fail at once.
    package var abortIf: Expression?

    /// The expressions that are evaluated after each probe.
    package var conditions: [Expression] {
        [self.expect, self.abortIf].compactMap { $0 }
    }

    package init(probe: ProbeSpecification, expect: Expression, every: Milliseconds) {
        self.probe = probe
        self.expect = expect
        self.every = every
    }

    private enum CodingKeys: String, CodingKey {
        case probe = "probe"
        case expect = "expect"
        case abortIf = "abortIf"
        case every = "every"
    }
}
