// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// One look at each target.
package struct ProbeAction: Hashable, Sendable, Codable {
    /// Without targets the engine itself asks once, as `http` with a `url` does.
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

/// Looks again and again until something holds.
package struct WaitAction: Hashable, Sendable, Codable {
    package var targets: Targets?
    package var probe: ProbeSpecification
    package var until: Expression
    package var every: Milliseconds
    /// How many times in a row it must hold.
    package var consecutive: Int
    package var timeout: Milliseconds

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
        case timeout = "timeout"
    }
}

/// How one finds out whether an act happened: a probe, and what it must show.
package struct Verify: Hashable, Sendable, Codable {
    package var probe: ProbeSpecification
    package var expect: Expression
    package var every: Milliseconds

    package init(probe: ProbeSpecification, expect: Expression, every: Milliseconds) {
        self.probe = probe
        self.expect = expect
        self.every = every
    }

    private enum CodingKeys: String, CodingKey {
        case probe = "probe"
        case expect = "expect"
        case every = "every"
    }
}
