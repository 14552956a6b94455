// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
package import RunVocabulary

/// One reason for which a start or a change may not happen.
protocol Rule: Sendable {
    var name: String { get }
    /// The names under which its other forms answer.
    var otherNames: [String] { get }
    /// Its sentence in the manual.
    var text: String { get }
    /// The cause with which its question about a command pauses the run.
    var pauseCause: PauseCause { get }

    func answer(to start: TriggeredStart) -> Rules.Answer
    func answer(to start: RunStart) -> Rules.Answer
    func answer(to command: PendingCommand) -> Rules.Answer
    /// Adds the probes that its answer to a command needs.
    func addChecks(for nodes: [Node], _ act: Action, of run: Admission, to checks: inout Admission.Checks)
}

extension Rule {
    var otherNames: [String] { [] }
    var pauseCause: PauseCause { .changed }

    func answer(to start: TriggeredStart) -> Rules.Answer { .pass }
    func answer(to start: RunStart) -> Rules.Answer { .pass }
    func answer(to command: PendingCommand) -> Rules.Answer { .pass }
    func addChecks(for nodes: [Node], _ act: Action, of run: Admission, to checks: inout Admission.Checks) {}
}

extension Rules {
    enum Answer: Hashable, Sendable {
        case pass
        case wait(Wait)
        /// An operator who continues the run accepts the `risks` that the question states.
        case ask(String, risks: [DataRisk.ID] = [])
        case refuse(String)
        /// The answer of the rule's form with this name, which an ``Obstacle`` takes apart.
        indirect case named(String, Answer)

        /// Gives the answer to the rule's form with this name.
        func named(_ name: String) -> Self {
            self == .pass ? self : .named(name, self)
        }

        /// Returns this answer, or the next form's if this one passes or only asks while the other does more.
        func or(_ next: @autoclosure () -> Self) -> Self {
            guard self == .pass || self.isQuestion else { return self }
            let next = next()
            return self == .pass || next != .pass && !next.isQuestion ? next : self
        }

        private var isQuestion: Bool {
            switch self {
            case .ask: true
            case .named(_, let answer): answer.isQuestion
            case .pass, .wait, .refuse: false
            }
        }

        static func wait(_ reason: String, until end: Wait.End, isForSubject: Bool = false) -> Self {
            .wait(Wait(reason: reason, end: end, isForSubject: isForSubject))
        }

        /// Refuses if there is a reason.
        static func refuse(if reason: String?) -> Self {
            if let reason { .refuse(reason) } else { .pass }
        }
    }

    struct Wait: Hashable, Sendable {
        enum End: Hashable, Sendable {
            case at(Instant)
            /// Other runs or the next probes end it, usually soon.
            case soon
            case unknown
        }

        let reason: String
        let end: End
        /// Whether the runbook's other subjects may start meanwhile.
        let isForSubject: Bool
        /// The run whose hold it waits for.
        var holder: RunID?
        /// Whether another message gives its reason: a question to the approvers, or the page of the outage.
        var isAnnounced = false

        var time: Instant? { if case .at(let time) = self.end { time } else { nil } }
    }

    /// The answer that decides, which is never `pass`, with its rule.
    package struct Obstacle: Sendable {
        let rule: any Rule
        package let name: String
        let answer: Answer
        /// The questions of the later rules, if this is the first question.
        var laterQuestions: [Obstacle] = []

        init(rule: any Rule, answer: Answer) {
            self.rule = rule
            (self.name, self.answer) =
                if case .named(let name, let own) = answer { (name, own) } else { (rule.name, answer) }
        }

        package var reason: String {
            switch self.answer {
            case .pass, .named: ""
            case .wait(let wait): wait.reason
            case .ask(let reason, _), .refuse(let reason): reason
            }
        }

        /// The known end of a wait.
        package var end: Instant? { self.wait?.time }

        /// The answer as the words after "would", with the rule's name.
        package var forecast: String {
            let verb =
                if self.wait != nil { "wait" } else if self.isQuestion { "need an approval" } else { "be refused" }
            return "\(verb) (rule '\(self.name)'): \(self.reason)"
        }

        /// Whether people have asked for its wait: by a freeze, a maintenance window or a hold.
        var isPlanned: Bool { self.rule is Frozen || self.rule is Window || self.rule is Holds }
        var wait: Wait? { if case .wait(let wait) = self.answer { wait } else { nil } }
        var risks: [DataRisk.ID] { if case .ask(_, let risks) = self.answer { risks } else { [] } }
        package var isWait: Bool { self.wait != nil }
        package var isQuestion: Bool { if case .ask = self.answer { true } else { false } }
    }
}
