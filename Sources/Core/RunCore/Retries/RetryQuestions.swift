// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// The questions that a retry has asked, and their answers.
///
/// A step that asks waits for the end of the pause, and then decides again with fresh facts.
struct RetryQuestions: Hashable, Sendable {
    enum Answer: Hashable, Sendable {
        case proceed
        case skip
        /// The run is paused until an operator answers.
        case pending
        case refused(String)
    }

    fileprivate var answers: [String: Answer] = [:]
    fileprivate(set) var causes: RetryCauses
    /// The first refusal; after it no further step of the main list runs, whatever its routes are.
    fileprivate(set) var refusal: String?

    init(in binding: RunBinding) {
        self.causes = RetryCauses(in: binding.inventory)
    }

    func answer(about subject: String) -> Answer? {
        self.answers[subject]
    }

    /// Applies the end of a pause to the open questions; without an answer they are asked again.
    mutating func close(with kind: Continuation.Kind?) {
        let given: Answer? = kind == .resume ? .proceed : kind == .skip ? .skip : nil
        for (subject, answer) in self.answers where answer == .pending {
            self.answers[subject] = given
        }
        while let topic = self.causes.open.popLast() {
            if let given {
                self.causes.record(given, about: topic)
            }
        }
    }
}

struct RetryQuestion {
    /// Identifies the question when its step decides again.
    var subject: String
    let step: StepKey
    /// The work that it is about, such as `'restart' on web1: restart web`.
    let work: String
    /// The words before the reasons, such as `run r1 sent it, but `.
    var lead = ""
    var reasons: [RetryReason]
    let prompt: String
    var offersSkip = true
    var isAboutPath = false
    /// Whether the earlier run has finished the work.
    var isRepeat = false
    /// Whether the work is irreversible or differs from the earlier run's, so that a yes about another step is not enough.
    var needsOwnAnswer = false
    /// The command that the prompt quotes, which is shown unchanged.
    var command = ""
    /// The sentences that replace the usual ones about the work that an answer covers.
    var consequence: String?

    fileprivate var reason: String {
        self.lead + self.reasons.map(\.text).joined(separator: "; ")
    }

    /// The sentences that say which work an answer covers.
    fileprivate var reach: String {
        if let consequence = self.consequence {
            return consequence
        }
        guard !self.isRepeat else {
            return ". The answer applies to all finished work with this cause, on every node"
        }
        return ". The answer applies to every node with this cause"
            + (self.offersSkip && !self.isAboutPath ? ". Skipping counts the step as done without running it" : "")
    }
}

extension RunContext {
    /// `nil` unless the run is a retry.
    var progress: RetryProgress? {
        self.work?.value.progress
    }

    /// Returns the answer to a question, and pauses the run if there is none yet.
    mutating func answer(to question: RetryQuestion) -> RetryQuestions.Answer {
        if let known = self.progress?.questions.answers[question.subject], known != .skip || question.offersSkip {
            return known
        }
        var question = question
        let topic = self.progress?.questions.causes.narrow(&question)
        self.progress?.widen(&question)
        if let topic, let known = self.progress?.questions.causes.answer(about: topic),
            known != .skip || question.offersSkip
        {
            self.work?.value.progress?.questions.answers[question.subject] = known == .pending ? nil : known
            return known
        }
        let answer = self.put(question)
        if case .refused = answer {
            return answer
        }
        self.work?.value.progress?.questions.answers[question.subject] = answer
        if let topic {
            self.work?.value.progress?.questions.causes.record(answer, about: topic)
        }
        return answer
    }

    /// Asks a new question, unless the operator has answered exactly that one in the preview.
    private mutating func put(_ question: RetryQuestion) -> RetryQuestions.Answer {
        let text = "\(question.prompt) \(question.reason.capitalizingFirstLetter)\(question.reach)"
        var pause = Pause(.question, reason: self.namingSteps(in: text, besides: question.command))
        (pause.offersSkip, pause.isAboutPath) = (question.offersSkip, question.isAboutPath)
        let shown = RetryForecast.Question(
            id: ContentDigest(of: (question.work + pause.reason).utf8).short,
            text: pause.reason.capitalizingFirstLetter,
            offersSkip: question.offersSkip && !question.isAboutPath
        )
        if let isYes = self.binding.retry?.answers?[shown.id], isYes || shown.offersSkip {
            return isYes ? .proceed : .skip
        }
        guard !self.isForecast else {
            self.predict(
                .asked,
                "\(question.work) (\(question.reason))",
                quoting: question.command,
                at: question.step,
                asking: shown
            )
            return .proceed
        }
        guard self.binding.retry?.isUnattended == false else {
            let remedy = "To decide, retry without --yes: selfheal retry \(self.binding.run)"
            return .refused(
                self.refuseRetry(
                    "the retry must ask about \(question.work): \(question.reason). \(remedy)",
                    quoting: question.command
                )
            )
        }
        self.add(pause)
        return .pending
    }

    /// Ends the retry's work, and returns the reason.
    mutating func refuseRetry(_ reason: String, quoting command: String = "") -> String {
        let first = self.progress?.questions.refusal ?? self.namingSteps(in: reason, besides: command)
        self.work?.value.progress?.questions.refusal = first
        return first
    }

    /// Whether a step belongs to the work that a retry compares; an undo, a cleanup, `on_failure` and `finally` always run.
    func isCompared(_ step: StepMachine) -> Bool {
        !step.planned.isReversal(in: self.plan) && !step.key.isFailureHandling && !self.isUndoing
    }
}

extension String {
    /// The number of characters of a value that a question shows.
    private static let shownLimit = 160

    var capitalizingFirstLetter: String {
        self.prefix(1).uppercased() + self.dropFirst()
    }

    /// The text on one line; a long one is cut and gets its digest, so that different texts stay different.
    package var abridged: String {
        let line = self.prefix(Self.shownLimit).replacing("\n", with: "⏎")
        return self.count > Self.shownLimit ? "\(line)… (\(ContentDigest(of: self.utf8).short))" : String(line)
    }
}
