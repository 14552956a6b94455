// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
package import WatchSettings

/// Decides which entries of the list apply to a run, and asks their rules.
extension Rules {
    package enum Origin: Sendable, CaseIterable {
        case manual
        /// A job, which a schedule or a webhook with `job: true` starts.
        case job
        /// A condition, an alert or any other webhook.
        case repair
    }

    package enum Stage: Sendable, CaseIterable {
        /// A trigger has fired.
        case trigger
        /// A person approves the start of a triggered run.
        case vote
        /// The engine is about to begin a run.
        case start
        case command
        /// The connection for a command is open, which may have taken a while.
        case send
    }

    package enum Scope: Hashable, Sendable {
        case yes
        case no
        /// Unless a person has approved the run for a mass failure.
        case alone
        case onlyExec
        /// The same as `alone`, for a command with any other effect.
        case exceptChangesAndStarts
        case ifWritten(MonitorSettings.Limit)
    }

    /// The facts about a run by which the entries are chosen.
    struct Applicant {
        var origin: Origin
        var isApprovedForMassFailure = false
        var isExec = false
        /// The effect of its command, or `nil` at a start.
        var effect: EffectClass?
        var written: Set<MonitorSettings.Limit> = []
    }

    package struct Entry: Sendable {
        let rule: any Rule
        private let scopes: (manual: Scope, job: Scope, repair: Scope)
        package let stages: [Stage]

        init(_ rule: any Rule, _ manual: Scope, _ job: Scope, _ repair: Scope, _ stages: [Stage]) {
            (self.rule, self.scopes, self.stages) = (rule, (manual, job, repair), stages)
        }

        package var name: String { self.rule.name }
        package var otherNames: [String] { self.rule.otherNames }
        package var text: String { self.rule.text }

        package func scope(for origin: Origin) -> Scope {
            switch origin {
            case .manual: self.scopes.manual
            case .job: self.scopes.job
            case .repair: self.scopes.repair
            }
        }

        func applies(to applicant: Applicant) -> Bool {
            switch self.scope(for: applicant.origin) {
            case .yes: true
            case .no: false
            case .alone: !applicant.isApprovedForMassFailure
            case .onlyExec: applicant.isExec
            case .exceptChangesAndStarts:
                !applicant.isApprovedForMassFailure && ![.changes, .starts].contains(applicant.effect)
            case .ifWritten(let limit): applicant.written.contains(limit)
            }
        }

        /// Returns the origins of the runs that its rule counts; a rule decides itself whether manual runs count.
        func counted(under written: Set<MonitorSettings.Limit>) -> [Origin] {
            Origin.allCases.filter { $0 == .manual || self.applies(to: Applicant(origin: $0, written: written)) }
        }
    }

    static func entries(at stage: Stage, for applicant: Applicant) -> [Entry] {
        self.all.filter { $0.stages.contains(stage) && $0.applies(to: applicant) }
    }

    /// Returns the first wait or refusal, or else the first question.
    static func obstacle(among entries: [Entry], asking answer: (Entry) -> Answer) -> Obstacle? {
        var questions: [Obstacle] = []
        for entry in entries {
            let obstacle = Obstacle(rule: entry.rule, answer: answer(entry))
            switch obstacle.answer {
            case .pass, .named: continue
            case .ask: questions.append(obstacle)
            case .wait, .refuse: return obstacle
            }
        }
        var first = questions.first
        first?.laterQuestions = Array(questions.dropFirst())
        return first
    }
}
