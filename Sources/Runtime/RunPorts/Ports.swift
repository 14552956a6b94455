// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunCore
package import RunPlan
package import RunVocabulary

/// The journal of runs.
///
/// `append` returns once the events would survive a power loss, and only then are they handled. After a failure the
/// batch's state is unknown and every further call fails, because a journal that may have lost data must not continue.
package protocol RunLog: Sendable {
    /// Persists the events, together with the run's new status if it has changed.
    func append(_ events: [RunEvent], to run: RunID, from sequence: Int64, update: RunStatus?) async throws
    /// Persists the events like the other `append`; `effects` has the effects of each event, for a log that audits them.
    func append(
        _ events: [RunEvent],
        causing effects: [[RunEffect]],
        to run: RunID,
        from sequence: Int64,
        update: RunStatus?
    ) async throws
}

extension RunLog {
    package func append(
        _ events: [RunEvent],
        causing effects: [[RunEffect]],
        to run: RunID,
        from sequence: Int64,
        update: RunStatus?
    ) async throws {
        try await self.append(events, to: run, from: sequence, update: update)
    }
}

/// The status that a run list shows without reading journals.
package struct RunStatus: Hashable, Sendable {
    package var state: RunState
    package var outcome: RunOutcome?
    package var at: Instant

    package init(state: RunState, outcome: RunOutcome?, at: Instant) {
        self.state = state
        self.outcome = outcome
        self.at = at
    }
}

extension RunStatus {
    /// Derives the status from a machine after its last event.
    package init(of machine: RunMachine, at moment: Instant) {
        let state: RunState
        if machine.outcome != nil {
            state = machine.leftInDoubt.isEmpty ? .ended : .endedInDoubt
        } else if !machine.doubts.isEmpty {
            state = .inDoubt
        } else if machine.pause != nil {
            state = .paused
        } else {
            let kinds = machine.openGates.map(\.gate.kind)
            state = kinds.isEmpty ? .running : kinds.contains(.approval) ? .waitingForApproval : .waitingForAnswer
        }
        self.init(state: state, outcome: machine.outcome, at: moment)
    }
}

package enum RunState: String, Hashable, Sendable, CaseIterable {
    case running = "running"
    /// The run has not started, because another run holds one of its locks.
    case waitingForLock = "waiting_for_lock"
    case waitingForApproval = "waiting_for_approval"
    /// The run waits at a manual step, or for a decision about a failed step.
    case waitingForAnswer = "waiting_for_answer"
    case inDoubt = "in_doubt"
    case paused = "paused"
    case ended = "ended"
    /// The run has ended, and an operator must resolve one of its actions.
    case endedInDoubt = "ended_in_doubt"
    /// The run's journal contradicts its plan, so it cannot continue.
    case stopped = "stopped"
}

/// Sends commands at most once.
///
/// An implementation kills a command at its timeout. It reports `notSent` only if the command has not run and never
/// will, and reports `inDoubt` whenever the outcome is unknown.
package protocol CommandRunner: Sendable {
    /// Executes the command and returns when it has ended.
    func run(
        _ act: Action,
        on node: Node?,
        onOutput: @escaping @Sendable (CommandOutput) -> Void
    ) async -> CommandReport
    /// Finds the outcome of a command that began before an engine restart, and waits for it if it is still running.
    func inquire(_ act: Action, on node: Node?) async -> CommandReport
    /// Stops the command and its whole session.
    ///
    /// The result arrives as the report of `run` or `inquire`.
    func stop(_ effect: EffectID) async
}

package struct CommandOutput: Hashable, Sendable {
    package var effect: EffectID
    package var isError: Bool
    package var text: String
    /// Whether both streams were cut off before this text, possibly in the middle of a secret.
    package var followsCut: Bool

    package init(effect: EffectID, isError: Bool, text: String, followsCut: Bool = false) {
        self.effect = effect
        self.isError = isError
        self.text = text
        self.followsCut = followsCut
    }
}

/// Runs read-only probes.
package protocol ProbeRunner: Sendable {
    /// Returns one report per target, in target order.
    ///
    /// A target that could not be probed has a `problem` in its report.
    func probe(_ order: ProbeRequest, in inventory: Inventory) async -> [ProbeReport]
    /// Returns the facts of nodes, each merged from all its monitors.
    func observe(_ nodes: [NodeName], in inventory: Inventory) async -> [ProbeReport]
    /// Returns the facts of one node from the named monitor.
    ///
    /// The timeout defaults to the monitor's own.
    func healthCheck(
        at node: NodeName,
        by monitor: String,
        in inventory: Inventory,
        within time: Milliseconds?
    ) async -> ProbeReport
    /// The executor on which probe tasks switch threads least, or `nil` for no preference.
    var executor: (any TaskExecutor)? { get }
}

extension ProbeRunner {
    package var executor: (any TaskExecutor)? { nil }

    package func healthCheck(
        at node: NodeName,
        by monitor: String,
        in inventory: Inventory,
        within time: Milliseconds? = nil
    ) async -> ProbeReport {
        await self.observe([node], in: inventory).first ?? ProbeReport(target: node, facts: [:])
    }
}

/// Sends notifications.
package protocol Notifier: Sendable {
    /// Waits for the first result of a notice on each of its channels; the delivery may continue after a failure.
    func notify(_ notice: Notice, of binding: RunBinding, at moment: Instant) async -> [Delivery]
}

/// Observes a run's progress.
///
/// An observer must never slow the run down.
package protocol RunObserver: Sendable {
    func happened(_ event: RunEvent, in run: RunID)
    func decided(_ effect: RunEffect, at moment: Instant, in run: RunID)
    func printed(_ output: CommandOutput, in run: RunID)
}
