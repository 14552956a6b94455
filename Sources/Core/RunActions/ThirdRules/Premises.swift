// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The guards and stops that must still hold for the first change after a delay, in a run of version 0.3.0.
///
/// The engine probes ``nodes`` right before it sends the change, and pauses the run if there is a ``lapse(given:)``.
package final class Premises: Hashable, Sendable {
    /// The number of findings that are named.
    private static let findingLimit = 10

    package let nodes: [NodeName]
    /// The number of the delay in its run.
    package let delay: Int
    private let step: StepKey
    /// Describes each premise that does not hold, given the reports of the nodes.
    private let findings: @Sendable ([ProbeReport]) -> [String]

    package init(
        nodes: [NodeName],
        delay: Int,
        step: StepKey,
        findings: @escaping @Sendable ([ProbeReport]) -> [String]
    ) {
        self.nodes = nodes
        self.delay = delay
        self.step = step
        self.findings = findings
    }

    /// Describes the premises that are false and the guards that are unknown, or returns `nil` if all hold.
    package func lapse(given reports: [ProbeReport]) -> String? {
        let findings = self.findings(reports)
        let more = findings.count > Self.findingLimit ? ["and \(findings.count - Self.findingLimit) more"] : []
        return findings.isEmpty
            ? nil : "after the delay, " + (findings.prefix(Self.findingLimit) + more).joined(separator: "; ")
    }

    /// The commands of one step after one delay have the same premises.
    package static func == (left: Premises, right: Premises) -> Bool {
        left.delay == right.delay && left.step == right.step
    }

    package func hash(into hasher: inout Hasher) {
        hasher.combine(self.delay)
    }
}
