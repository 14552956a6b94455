// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
import RunSimulator
import RunVocabulary
package import RunbookSource

/// The transition coverage of one runbook's test cases.
package struct Coverage: Hashable, Sendable {
    package let plan: Plan
    /// The entries in runbook order.
    package let transitions: [Transition]
    private var coveringCases: [Transition: String] = [:]
    private var exemptions: [Transition: CoverageExemption] = [:]

    package init(of plan: Plan) {
        self.plan = plan
        self.transitions = plan.transitions
    }

    package mutating func add(_ transitions: Set<Transition>, by name: String) {
        for transition in transitions where self.coveringCases[transition] == nil {
            self.coveringCases[transition] = name
        }
    }

    /// Adds an exemption, whose names have already been validated.
    package mutating func add(_ exemption: CoverageExemption) {
        for transition in self.transitions where transition.step.text == exemption.step.value {
            if exemption.exits.contains(where: { $0.value == transition.exit.text }) {
                self.exemptions[transition] = exemption
            }
        }
    }

    package var walked: [Transition] {
        self.transitions.filter { self.coveringCases[$0] != nil }
    }

    /// The exempt transitions, with their reasons.
    package var exempted: [(transition: Transition, because: String)] {
        self.transitions.compactMap { transition in
            guard self.coveringCases[transition] == nil, let exemption = self.exemptions[transition] else {
                return nil
            }
            return (transition, exemption.because)
        }
    }

    package var neverWalked: [Transition] {
        self.transitions.filter { self.coveringCases[$0] == nil && self.exemptions[$0] == nil }
    }

    /// Diagnostics for exempt transitions that a case did take.
    package var refuted: [Diagnostic] {
        self.transitions.compactMap { transition in
            guard let name = self.coveringCases[transition], let exemption = self.exemptions[transition] else {
                return nil
            }
            return .testExcuseOfWalked(transition.exit.text, of: transition.step.text, by: name, at: exemption.span)
        }
    }
}

extension TestFile {
    /// Reports the names in the file that the runbook does not have.
    package func problems(against plan: Plan) -> [Diagnostic] {
        let steps = plan.states.filter { $0.state.origin != .implied }.map(\.state.step.text)
        let known = Dictionary(grouping: plan.transitions) { $0.step.text }.mapValues { $0.map(\.exit.text) }
        var diagnostics: [Diagnostic] = []
        for exemption in self.exemptions {
            guard let exits = known[exemption.step.value] else {
                let span = exemption.step.span
                diagnostics.append(
                    .testUnknownName("step", exemption.step.value, plan.runbook, at: span, known: known.keys.sorted())
                )
                continue
            }
            for exit in exemption.exits where !exits.contains(exit.value) {
                diagnostics.append(
                    .testUnknownExit(exit.value, of: exemption.step.value, at: exit.span, known: exits)
                )
            }
        }
        var seen: Set<SourceSpan> = []
        let expectations = self.cases.map(\.expectation) + self.otherExpectations
        for wanted in expectations.flatMap(\.wanted) where seen.insert(wanted.span).inserted {
            switch wanted.value {
            case .step(let name) where !StepPattern(name).mayFit(plan):
                diagnostics.append(.testUnknownName("step", name, plan.runbook, at: wanted.span, known: steps))
            case .notice(let channel?, _, _) where !plan.notifiedChannels.contains(channel):
                diagnostics.append(
                    .testUnknownName("channel", channel, plan.runbook, at: wanted.span, known: plan.notifiedChannels)
                )
            case .step, .notice, .page, .command, .gap: break
            }
        }
        return diagnostics.inSourceOrder()
    }

    /// Reports unknown names and the scenarios' mismatches with the runbook, such as unknown parameters, without
    /// simulating.
    package func mistakes(against plan: Plan) -> [Diagnostic] {
        // A mistake in `given` would otherwise be reported for every case.
        var seen: Set<Diagnostic> = []
        let mismatches = self.cases.flatMap { Simulation.mismatches(of: $0.scenario, with: plan) }
        return
            (self.problems(against: plan)
            + mismatches.filter { !$0.isDecidedByExpectations && seen.insert($0).inserted })
            .inSourceOrder()
    }
}

extension Expectation {
    fileprivate var wanted: [Spanned<ExpectedEvent>] {
        self.avoids + [self.path, self.commands, self.notices].flatMap { $0?.elements ?? [] }
    }
}
