// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
package import RunVocabulary

extension Vote.Decision {
    /// Whether it is a vote on an approval request.
    package var isAboutApproval: Bool {
        self == .granted || self == .denied
    }

    /// Whether the vote carries the gate's inputs.
    package var takesInputs: Bool {
        self == .granted || self == .done
    }

    /// Describes the vote, such as `ada chose to retry`.
    package func text(by person: String) -> String {
        switch self {
        case .granted: "approved by \(person)"
        case .denied: "denied by \(person)"
        case .done: "confirmed by \(person)"
        case .cannotDo: "\(person) cannot do it"
        case .retry, .skip, .abort: "\(person) chose to \(self.rawValue)"
        }
    }
}

extension Gate {
    /// The text that people are asked, in which a forecast replaces the whole scope.
    ///
    /// `request` is a text of the run's ``RequestSummary``. It precedes the scope, which can be long.
    package func briefing(request: String?) -> String {
        let parts = [self.question.maskingCredentials, request ?? "", self.forecast == nil ? self.scopeText : ""]
        let lines = parts.flatMap { $0.split(whereSeparator: \.isNewline) }
        // The message can state a risk to data, so its words must arrive unchanged.
        return Briefing(
            risk: lines.filter { !$0.allSatisfy(\.isWhitespace) }.joined(separator: "\n"),
            deadline: self.forecast ?? "Answer by \(self.deadlineText(at: nil))"
        ).text
    }

    /// Returns the deadline, without its date if that is obvious at `now`.
    func deadlineText(at now: Instant?) -> String {
        let time = CivilDateTime(unixMilliseconds: self.deadline.milliseconds)
        let isNear = now.map { self.deadline.elapsed(since: $0) <= .minutes(12 * 60) } ?? false
        return "\(isNear ? "" : time.dateText + " ")\(time.timeText.prefix(5)) UTC"
    }

    /// The title, or else the words of the step's id.
    package var name: String {
        let id = self.step.stepName
        return self.title == id.text ? id.entryGateTitle ?? id.text.spaced : self.title
    }

    /// The answer that the run waits for, such as `2 approvals from role:sre`.
    package var awaited: String {
        switch self.kind {
        case .approval: "\(self.needed.counted("approval")) from \(self.from.text)"
        case .manualStep: "a manual step by \(self.from.text)"
        case .failure: "\(self.from.text) to choose \(self.answerList)"
        }
    }

    /// The answers, such as `retry, skip or abort`.
    package var answerList: String {
        let words = self.answers.map(\.rawValue)
        return "\(words.dropLast().joined(separator: ", ")) or \(words.last ?? "")"
    }

    /// The labelled commands that answer it, one for each answer.
    package func commands(in run: RunID) -> [String] {
        self.answers.map { answer in
            switch answer {
            case .granted: "To approve: selfheal approve \(self.approveArguments(in: run))"
            case .denied: "To deny: selfheal deny \(self.voteArguments(in: run))"
            case .done: "When it is done: selfheal confirm \(self.approveArguments(in: run))"
            case .cannotDo: "If you cannot do it: selfheal confirm \(self.voteArguments(in: run)) --cannot"
            case .retry, .skip, .abort:
                "To \(answer.rawValue): selfheal answer \(run) \(answer.rawValue) "
                    + "\(ShellWords.quote(self.step.text)) --digest \(self.shortDigest)"
            }
        }
    }
}

extension Gate.Kind {
    /// The object of "waiting for".
    package var noun: String {
        switch self {
        case .approval: "approval"
        case .manualStep: "a manual step"
        case .failure: "a decision"
        }
    }
}
