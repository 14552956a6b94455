// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunPlan
import RunVocabulary

/// A rule that `check` applies to a plan's routes, and `verify` to every state of a run.
///
/// Both take from this file what needs the rule and what satisfies it, so that they differ only in the paths they see.
package enum SharedRule: CaseIterable, Sendable, Codable {
    /// An approval precedes a step that can lose data.
    case approvalFirst
    /// One step does not take too many nodes down at once.
    case fewAtOnce
    /// A node is seen to be back before the next one goes down.
    case backBeforeNext
    /// A run that fails sends a notification.
    case failureIsReported

    /// The warnings of `check`; a comment that allows one of them waives the rule.
    var codes: Set<UInt16> {
        switch self {
        case .approvalFirst: [401]
        case .fewAtOnce: [410, 411, 416]
        case .backBeforeNext: [412, 413, 414, 415, 416]
        case .failureIsReported: [442]
        }
    }

    /// Whether a command only deletes old files that are no service's data, so that its node may keep running.
    package static func onlyPrunes(_ arguments: [String]) -> Bool {
        let words = KnownCommand.withoutPrefix(arguments.map { ShellWord(text: $0, range: 0..<0) })
        return words.first.flatMap { KnownCommand(program: KnownCommand.program($0.text), words.dropFirst()) }?
            .prunesOldFiles ?? false
    }
}

/// The restarted nodes that a step's success shows to be back.
package enum ReturnEvidence: Sendable {
    /// The step's target, or all nodes if the step is local.
    case target
    case all
}

extension PlanState {
    /// The evidence that the step gives whatever its probes report, or `nil` if it gives none.
    package var returnEvidence: ReturnEvidence? {
        switch self.action {
        case .approve, .confirm: return .all
        case .wait(let wait): return [.kafka, .zookeeper].contains(wait.probe.descriptor) ? .all : nil
        default: break
        }
        guard let acting = self.action.acting else {
            return nil
        }
        let isCheck = acting.verify == nil ? acting.effect == .reads && !self.onlyPassesTime : acting.effect != .stops
        return isCheck ? .target : nil
    }

    /// Whether its command succeeds while the node's service is down.
    private var onlyPassesTime: Bool {
        guard case .run(let run) = self.action else {
            return false
        }
        let commands: [[ShellWord]]
        switch run.command {
        case .service: return false
        case .script(let text, _): commands = ShellScanner.commands(in: text)
        case .command(let words) where words.count > 2 && words[0].text.hasSuffix("sh") && words[1].text == "-c":
            commands = ShellScanner.commands(in: words[2].text)
        case .command(let words): commands = [words.map { ShellWord(text: $0.text, range: 0..<0) }]
        }
        return commands.compactMap { KnownCommand.withoutPrefix($0).first }.allSatisfy {
            ["sleep", "echo", "true", "date", "logger"].contains(KnownCommand.program($0.text))
        }
    }

    /// Whether a failure at or after this step needs only the attention of the run's caller.
    fileprivate var isRoutine: Bool {
        switch self.action {
        case .approve, .confirm: false
        case .finish(.escalated, _): self.origin == .implied
        // That a deleted path holds data is only a guess, which RB0402 reports.
        case .run(let run) where run.guess?.withUnits == .changes: self.drains == nil
        default: self.drains == nil && [.reads, .changes].contains(self.action.acting?.effect ?? .reads)
        }
    }
}

extension Plan {
    /// Whether only schedules start it automatically.
    var isScheduledJob: Bool {
        self.triggers.isEmpty && self.alerts?.allSatisfy { $0.kind == .cron } == true
    }

    /// The reason that a failed run needs no notification of its own, or `nil` if it needs one.
    package var reportingExemption: String? {
        if self.assumptions?.callerNotifies == true {
            return "the runbook declares that its caller notifies"
        }
        if self.isScheduledJob {
            return "the daemon notifies 'watch.channels' if a scheduled job fails"
        }
        let isManual = self.triggers.isEmpty && self.alerts == nil
        return isManual && self.regions.allSatisfy { $0.states.allSatisfy(\.isRoutine) }
            ? "the job takes no node out of service, and the operator who starts it sees a failure" : nil
    }
}
