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
    /// The reasons in spite of which an operator has let a change be sent, and which are not raised for later ones.
    var accepted: Set<String> = []
    /// The first refusal; after it no further step of the main list runs, whatever its routes are.
    fileprivate(set) var refusal: String?

    func answer(about subject: String) -> Answer? {
        self.answers[subject]
    }

    /// Applies the end of a pause to the open questions; without an answer they are asked again.
    mutating func close(with kind: Continuation.Kind?) {
        for (subject, answer) in self.answers where answer == .pending {
            self.answers[subject] = kind == .resume ? .proceed : kind == .skip ? .skip : nil
        }
    }
}

struct RetryQuestion {
    /// Identifies the question when its step decides again.
    let subject: String
    let step: StepKey
    /// The work that it is about, such as `'restart' on web1: restart web`.
    let work: String
    let reason: String
    let prompt: String
    var offersSkip = true
    var isAboutPath = false
}

extension RunContext {
    /// `nil` unless the run is a retry under the current rules.
    var progress: RetryProgress? {
        self.work?.value.progress
    }

    /// Returns the answer to a question, and pauses the run if there is none yet.
    mutating func answer(to question: RetryQuestion) -> RetryQuestions.Answer {
        if let known = self.progress?.questions.answers[question.subject], known != .skip || question.offersSkip {
            return known
        }
        guard !self.isForecast else {
            self.predict(.asked, "\(question.work) (\(question.reason))", at: question.step)
            self.work?.value.progress?.questions.answers[question.subject] = .proceed
            return .proceed
        }
        guard self.binding.retry?.isUnattended == false else {
            let remedy = "To decide, retry without --yes: selfheal retry \(self.binding.run)"
            return .refused(
                self.refuseRetry("the retry must ask about \(question.work): \(question.reason). \(remedy)")
            )
        }
        var pause = Pause(.question, reason: "\(question.prompt) \(question.reason.capitalizingFirstLetter)")
        (pause.offersSkip, pause.isAboutPath) = (question.offersSkip, question.isAboutPath)
        self.add(pause)
        self.work?.value.progress?.questions.answers[question.subject] = .pending
        return .pending
    }

    /// Ends the retry's work, and returns the reason.
    mutating func refuseRetry(_ reason: String) -> String {
        let first = self.progress?.questions.refusal ?? reason
        self.work?.value.progress?.questions.refusal = first
        return first
    }

    /// Whether a step belongs to the work that a retry compares; an undo, a cleanup, `on_failure` and `finally` always run.
    func isCompared(_ step: StepMachine) -> Bool {
        !step.planned.isReversal(in: self.plan) && !step.key.isFailureHandling
    }
}

extension String {
    /// The number of characters of a value that a question shows.
    private static let shownLimit = 160

    var capitalizingFirstLetter: String {
        self.prefix(1).uppercased() + self.dropFirst()
    }

    /// The text on one line; a long one is cut and gets its digest, so that different texts stay different.
    var abridged: String {
        let line = self.prefix(Self.shownLimit).replacing("\n", with: "⏎")
        return self.count > Self.shownLimit ? "\(line)… (\(ContentDigest(of: self.utf8).short))" : String(line)
    }
}
