// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
package import RunVocabulary

/// One reason for which a start or a change may not happen.
protocol Rule: Sendable {
    var name: String { get }
    /// Its sentence in the manual.
    var text: String { get }
    /// The cause with which its question about a command pauses the run.
    var pauseCause: PauseCause { get }

    func answer(to start: TriggeredStart) -> Rules.Answer
    func answer(to start: RunStart) -> Rules.Answer
    func answer(to command: PendingCommand) -> Rules.Answer
    /// Adds the probes that its answer to a command needs.
    func addChecks(for nodes: [Node], _ act: Action, of binding: RunBinding, to checks: inout Admission.Checks)
}

extension Rule {
    var pauseCause: PauseCause { .changed }

    func answer(to start: TriggeredStart) -> Rules.Answer { .pass }
    func answer(to start: RunStart) -> Rules.Answer { .pass }
    func answer(to command: PendingCommand) -> Rules.Answer { .pass }
    func addChecks(for nodes: [Node], _ act: Action, of binding: RunBinding, to checks: inout Admission.Checks) {}
}

extension Rules {
    enum Answer: Hashable, Sendable {
        case pass
        case wait(Wait)
        case ask(String)
        case refuse(String)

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

        var time: Instant? { if case .at(let time) = self.end { time } else { nil } }
    }

    /// The answer that decides, which is never `pass`, with its rule.
    package struct Obstacle: Sendable {
        let rule: any Rule
        let answer: Answer

        package var name: String { self.rule.name }

        package var reason: String {
            switch self.answer {
            case .pass: ""
            case .wait(let wait): wait.reason
            case .ask(let reason), .refuse(let reason): reason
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

        var wait: Wait? { if case .wait(let wait) = self.answer { wait } else { nil } }
        package var isWait: Bool { self.wait != nil }
        package var isQuestion: Bool { if case .ask = self.answer { true } else { false } }
    }
}
