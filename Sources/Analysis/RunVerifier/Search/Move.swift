// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary

/// A compact description of one transition.
enum Move: Hashable, Sendable {
    case fault(ClusterModel.Fault, node: Int)
    case progress(ClusterModel.Progress)
    case started
    case resumed
    case cancelled
    case triggerResolved
    /// The answer to a probe.
    ///
    /// `variant` selects among the answers of unmodelled programs.
    case answer(ask: Int, variant: Int, lie: FalseReport?)
    case began(ask: Int)
    case ended(ask: Int, Ending)
    /// The command succeeded and printed one of the candidate texts.
    case printed(ask: Int, text: Int)
    /// The command exited with a status that a condition mentions.
    case exited(ask: Int, status: Int)
    /// An approval, or the confirmation of a manual step, with one of the candidate inputs.
    case granted(ask: Int, inputs: Int)
    case denied(ask: Int)
    /// An answer without inputs at a manual step or after a failure.
    case answered(ask: Int, Vote.Decision)
    case notified(ask: Int, isDelivered: Bool)
    case timer
    case limit(Int)
    case deadline(Int)
    case settled(Int, happened: Bool)
    /// The truth of the condition that a deferred event needs; `nil` stands for unknown.
    case guessed(Bool?)
    /// The nodes that a deferred event needs are up.
    case nodesUp

    struct FalseReport: Hashable, Sendable {
        var target: Int
        var appearance: Int
    }

    /// A command's outcome, and whether it took effect.
    enum Ending: UInt8, Hashable, Sendable {
        case done
        case failed
        case timedOut
        case timedOutAfterwards
        case doubtfulAndDone
        case doubtful
        case unreachable
        case stopped
        case neverSent
        /// It took effect before the inquiry.
        case doneBefore
        /// The inquiry could not determine the outcome.
        case unheard

        var takesEffect: Bool {
            switch self {
            case .done, .timedOutAfterwards, .doubtfulAndDone: true
            case .failed, .timedOut, .doubtful, .unreachable, .stopped, .neverSent, .doneBefore, .unheard: false
            }
        }

        /// Returns the report that the run receives.
        ///
        /// For a request, the status is an HTTP status.
        func report(on act: Action) -> CommandReport {
            switch self {
            case .done, .doneBefore: CommandReport(.exited(status: act.successStatus))
            case .failed: CommandReport(.exited(status: act.failureStatus))
            case .timedOut, .timedOutAfterwards: CommandReport(.timedOut)
            case .doubtfulAndDone, .doubtful: CommandReport(.inDoubt(reason: "the connection broke"))
            case .unreachable: CommandReport(.notSent(reason: "no connection"))
            case .stopped: CommandReport(.stopped)
            case .neverSent: CommandReport(.notSent(reason: "the engine crashed before sending it"))
            case .unheard: CommandReport(.inDoubt(reason: "the host is unreachable"))
            }
        }
    }
}

extension Move {
    var isClusterEvent: Bool {
        switch self {
        case .fault, .progress: true
        case .started, .resumed, .cancelled, .answer, .began, .ended, .printed, .exited, .granted, .denied, .answered,
            .notified,
            .timer, .triggerResolved,
            .limit, .deadline, .settled, .guessed, .nodesUp:
            false
        }
    }
}
