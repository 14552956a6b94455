// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunCore
package import RunPlan
package import RunVocabulary

/// Replays a recorded run against a changed runbook, to show where they diverge and what the changed one does next.
///
/// While both make the same decisions, the changed runbook receives the recorded events in order. After the divergence
/// it continues in virtual time with the recorded responses that still apply (``RecordedResponses``), and stops when
/// there is none. No response is invented.
package struct ChangedReplay: Sendable {
    package struct Divergence: Hashable, Sendable {
        package var at: Milliseconds
        /// The last record that both received, or `nil` if only time passed.
        package var record: Int?
        /// The decisions from the first difference on.
        package var recorded: [Decision]
        package var changed: [Decision]
        /// The reason for the divergence, if it is not a decision.
        package var reason: String?
    }

    /// A request of the changed runbook that the recording cannot answer.
    package struct Gap: Hashable, Sendable {
        package var at: Milliseconds
        package var step: StepKey?
        package var wanted: String
        package var reason: String
    }

    /// The records that both handled identically.
    package internal(set) var together: [ReplayStep] = []
    /// `nil` if they never diverge.
    package internal(set) var divergence: Divergence?
    /// The changed runbook's steps after the divergence.
    package internal(set) var further: [ReplayStep] = []
    package internal(set) var gaps: [Gap] = []
    /// The assumptions that the replay had to make.
    package internal(set) var assumptions: [String] = []
    package internal(set) var machine: RunMachine
    package let recording: Recording
    package let binding: RunBinding

    /// Replays a recording against a changed plan.
    ///
    /// - Throws: ``ReplayError`` if the recording itself cannot be replayed.
    package init(_ recording: Recording, with plan: Plan, parameters: [String: Fact]) throws(ReplayError) {
        self.recording = recording
        var binding = recording.binding
        var settled = plan
        settled.settle(as: binding.plan)
        binding.plan = settled
        binding.parameters = parameters
        self.binding = binding
        self.machine = RunMachine(binding: binding)
        let evidence = try RecordedResponses(recording)
        var walk = LockstepReplay(recording, binding)
        while let step = try walk.next() {
            self.together.append(step)
        }
        self.machine = walk.changed
        guard let divergence = walk.divergence else {
            return
        }
        self.divergence = divergence
        var onward = DivergedReplay(from: walk, evidence)
        onward.run()
        self.further = onward.steps
        self.gaps = onward.gaps
        self.assumptions = onward.assumptions
        self.machine = onward.machine
    }
}
