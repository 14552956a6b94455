// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunExecutor
import RunPlan
import RunPorts
import RunVocabulary

/// No-op dependencies that respond immediately, so that only the engine is measured.
struct NoOpPorts: CommandRunner, ProbeRunner, Notifier, RunObserver {
    func run(
        _ act: Action,
        on node: Node?,
        onOutput: @escaping @Sendable (CommandOutput) -> Void
    ) async -> CommandReport {
        CommandReport(.exited(status: 0))
    }

    func inquire(_ act: Action, on node: Node?) async -> CommandReport {
        CommandReport(.inDoubt(reason: "nothing is ever begun twice here"))
    }

    func stop(_ effect: EffectID) async {}

    func probe(_ order: ProbeRequest, in inventory: Inventory) async -> [ProbeReport] {
        order.targets.map { ProbeReport(target: $0, facts: [:]) }
    }

    func observe(_ nodes: [NodeName], in inventory: Inventory) async -> [ProbeReport] {
        nodes.map { ProbeReport(target: $0, facts: [:]) }
    }

    func notify(_ notice: Notice, of binding: RunBinding, at moment: Instant) async -> [Delivery] {
        notice.channels.map { Delivery(channel: $0, failure: nil) }
    }

    func happened(_ event: RunEvent, in run: RunID) {}
    func decided(_ effect: RunEffect, at moment: Instant, in run: RunID) {}
    func printed(_ output: CommandOutput, in run: RunID) {}
}

extension RunDriver.Dependencies {
    static func idle(_ log: any RunLog, _ clock: any WallClock) -> Self {
        let dependencies = NoOpPorts()
        return Self(
            log: log,
            commands: dependencies,
            probes: dependencies,
            messenger: dependencies,
            observer: dependencies,
            clock: clock
        )
    }
}
