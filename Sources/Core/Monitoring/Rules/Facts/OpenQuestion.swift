// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProblemTracking
import RunPlan
import RunVocabulary

/// The daemon's record of its question about a start.
///
/// It is not stored. For the next daemon the question is an ordinary one, which allows less.
struct OpenQuestion: Hashable, Sendable {
    /// The most nodes that a question names.
    private static let namesShown = 10

    let cause: TriggeredStart.Cause
    /// Whether a limit on repetition would keep the run waiting without the question.
    var isForLimit: Bool
    /// The other failed nodes whose repairs the approval allows, above the panic threshold.
    let covered: Set<NodeName>
    let objection: String?
    /// The reasons for the approver, or `nil` if the runbook always asks.
    let reasons: String?
    var isApproved = false
    /// Whether the daemon has withdrawn it in order to decide again.
    var isReplaced = false

    /// Creates a question whose reasons are no longer known.
    init(about cause: TriggeredStart.Cause) {
        (self.cause, self.isForLimit, self.covered, self.objection, self.reasons) = (cause, false, [], nil, nil)
    }

    init(_ obstacle: Rules.Obstacle, about start: TriggeredStart) {
        let all = [obstacle] + obstacle.laterQuestions
        let limit = all.first { $0.rule is any RepetitionLimit }
        let panic = all.first { $0.name == Rules.PanicThreshold().name && !start.runbook.plan.isForMassFailure }
        let named = start.namedNodes
        (self.cause, self.isForLimit, self.objection) = (start.cause, limit != nil, start.objection)
        let failed = panic == nil || named.isEmpty ? [] : start.unexplainedFailures.failed
        self.covered = Set(failed.filter { !start.nodes[$0].isStopped && !start.isRepairDenied(of: $0) })
            .subtracting(named)
        // A limit's reason already says that the runbook has started before.
        let first = all.first { !($0.rule is any RepetitionLimit) && !(limit != nil && $0.rule is Rules.Brake) }
        var reasons =
            [first].compactMap { $0 }.filter { !($0.rule is Rules.Approval) && $0.name != panic?.name }
            .map(\.reason) + [limit, panic].compactMap { $0?.reason }
        if !self.covered.isEmpty {
            let others = self.covered.sorted()
            let rest = others.count > Self.namesShown ? " and \(others.count - Self.namesShown) more" : ""
            let names = others.prefix(Self.namesShown).map(\.text).joined(separator: ", ")
            reasons.append("the approval also allows the same repair of \(names)\(rest)")
        }
        self.reasons = reasons.isEmpty ? nil : reasons.joined(separator: "; ")
    }
}

extension KnownRun {
    /// Whether it was only an offer, which has ended without a change and so uses up no limit.
    var wasOnlyOffered: Bool {
        self.outcome == .cancelled && !self.hasActed && (self.isReplaced || self.question?.isForLimit == true)
    }

    /// Whether it has given way to a new decision about its trigger.
    var isReplaced: Bool { self.question?.isReplaced == true || self.remarks.needsNewApproval }

    /// Whether the limits count it.
    var isCounted: Bool { !self.remarks.wasBlocked && !self.wasOnlyOffered }
}
