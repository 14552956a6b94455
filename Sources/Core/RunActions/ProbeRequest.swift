// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

/// A fully resolved probe request.
package struct ProbeRequest: Hashable, Sendable {
    package enum Question: Hashable, Sendable {
        case tcp(port: String)
        case http(url: String?, port: String?, path: String)
        case zookeeper([ZooKeeperProbeSpec])
        case kafka([KafkaProbeSpec])
        case ssh([String])
        case generic(ProbeCall<String>)
    }

    /// The probe of all targets, or of the first one if it depends on the target.
    package var question: Question
    /// The probe of each target; empty unless it depends on the target.
    package var questionsByTarget: [NodeName: Question] = [:]
    /// Empty if the engine itself probes.
    package var targets: [NodeName]
    /// The timeout for each target.
    package var timeout: Milliseconds
    /// Overrides the targets' default `become`.
    package var become: BecomeChoice?
    /// The number of bytes kept of each text, or `nil` for the default.
    package var outputLimit: Int?
    /// The `uses` of an `ssh` probe's step.
    package var tools: KafkaTools?

    package init(question: Question, targets: [NodeName], timeout: Milliseconds) {
        self.question = question
        self.targets = targets
        self.timeout = timeout
    }

    package func question(for target: NodeName) -> Question {
        self.questionsByTarget[target] ?? self.question
    }
}

/// The probe result for one target.
package struct ProbeReport: Hashable, Sendable {
    /// `nil` if the engine itself probed.
    package var target: NodeName?
    /// The facts by the field names of the probe's result type.
    ///
    /// Missing fields are unknown.
    package var facts: [String: Fact]

    package init(target: NodeName?, facts: [String: Fact]) {
        self.target = target
        self.facts = facts
    }
}
