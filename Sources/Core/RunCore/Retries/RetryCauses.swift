// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// One reason for a question of a retry.
struct RetryReason {
    let text: String
    /// The part of it that is the same on every node, apart from the nodes' names.
    let cause: String
    /// The only step for which an answer dismisses it, or `nil` if it does so for all steps.
    let step: String?

    init(_ text: String, cause: String? = nil, step: String? = nil) {
        (self.text, self.cause, self.step) = (text, cause ?? text, step)
    }
}

/// Applies an answer to all work that has the same cause.
///
/// One answer *dismisses* a question's causes: finished work is skipped and unfinished work is sent, as without them. They
/// are not raised again. The other answer *upholds* them together, and so applies only to work that has them all.
struct RetryCauses: Hashable, Sendable {
    struct Cause: Hashable, Sendable {
        let text: String
        let step: String?
        /// Whether it concerns finished work; an answer about that never applies to work that has not run.
        let isRepeat: Bool
    }

    struct Topic: Hashable, Sendable {
        let causes: Set<Cause>
        let isRepeat: Bool
        let stepPath: String
        /// Whether only an answer about the same step upholds its causes.
        let needsOwnAnswer: Bool

        fileprivate func covers(_ other: Topic) -> Bool {
            self.isRepeat == other.isRepeat && Set(self.causes.map(\.text)).isSubset(of: other.causes.map(\.text))
                && (!other.needsOwnAnswer || self.stepPath == other.stepPath)
        }
    }

    private let nodes: Set<String>
    private var dismissed: Set<Cause> = []
    private var upheld: [Topic] = []
    /// The topics of the questions that await an answer.
    var open: [Topic] = []

    init(in inventory: Inventory) {
        self.nodes = Set(inventory.nodes.map(\.name.text))
    }

    func isDismissed(_ reason: RetryReason, isRepeat: Bool) -> Bool {
        self.dismissed.contains(self.cause(of: reason, isRepeat: isRepeat))
    }

    /// Whether an operator has let finished work be sent again for a reason.
    func isUpheld(_ reason: RetryReason) -> Bool {
        let cause = self.cause(of: reason, isRepeat: true)
        return self.upheld.contains { $0.causes.contains(cause) }
    }

    /// Removes the reasons that are dismissed or have the cause of an earlier one, and returns the topic of the rest.
    func narrow(_ question: inout RetryQuestion) -> Topic {
        var causes: Set<Cause> = []
        question.reasons = question.reasons.filter { [isRepeat = question.isRepeat] reason in
            let cause = self.cause(of: reason, isRepeat: isRepeat)
            return !self.dismissed.contains(cause) && causes.insert(cause).inserted
        }
        return Topic(
            causes: causes,
            isRepeat: question.isRepeat,
            stepPath: question.step.path,
            needsOwnAnswer: question.needsOwnAnswer || !question.isRepeat
        )
    }

    /// Returns the answer that follows from the earlier questions, or `nil` if the topic is new.
    func answer(about topic: Topic) -> RetryQuestions.Answer? {
        if topic.causes.isEmpty {
            return topic.isRepeat ? .skip : .proceed
        }
        if self.upheld.contains(where: { $0.covers(topic) }) {
            return topic.isRepeat ? .proceed : .skip
        }
        // One answer ends a pause, so a second question waits for its own.
        return self.open.isEmpty ? nil : .pending
    }

    mutating func record(_ answer: RetryQuestions.Answer, about topic: Topic) {
        switch (answer, topic.isRepeat) {
        case (.skip, true), (.proceed, false): self.dismissed.formUnion(topic.causes)
        case (.proceed, true), (.skip, false): self.upheld.append(topic)
        case (.pending, _): self.open.append(topic)
        case (.refused, _): break
        }
    }

    private func cause(of reason: RetryReason, isRepeat: Bool) -> Cause {
        let words = reason.cause.split { $0.isWhitespace || "[]'\"(),:;/=".contains($0) }
        return Cause(
            text: words.filter { !self.nodes.contains(String($0)) }.joined(separator: " "),
            step: reason.step,
            isRepeat: isRepeat
        )
    }
}

extension EarlierWork.Command {
    var doubts: [String] {
        get { self.doubt?.split(separator: "\n").map(String.init) ?? [] }
        set { self.doubt = newValue.isEmpty ? nil : newValue.joined(separator: "\n") }
    }
}
