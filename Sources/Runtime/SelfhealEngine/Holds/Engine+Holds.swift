// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import Monitoring
import RunCore
package import RunPlan
package import RunVocabulary
import SelfhealConfiguration
import SystemIO
import WatchSettings

/// Connects the holds to runs, monitors and Alertmanager.
extension Engine {
    /// Returns the reason that the holds of others keep a run from starting, or `nil`.
    ///
    /// A run that has yet to wait for its locks ignores other runs, whose holds may end with their locks. A retry may
    /// have finished with the held nodes, so it starts, and pauses if it reaches one. So does a job beside any run, and a
    /// request beside a run of its own runbook.
    package func holdAgainstStart(of binding: RunBinding, hasLocks: Bool) async throws -> String? {
        guard binding.retry == nil else {
            return nil
        }
        let waits = !hasLocks && !binding.plan.locks.isEmpty
        let holds = try await self.holds.current().filter { hold in
            guard hold.run != nil else { return true }
            let isAwaited = binding.holdRules.waitsForRuns || binding.isRequest && hold.reason == binding.plan.runbook
            return !waits && !(isAwaited && hold.isActive(at: self.clock.now))
        }
        return RunStart(binding.holdRules, under: holds, at: self.clock.now).obstacle?.reason
    }

    /// Returns the runs that hold a node which a new run may change.
    package func runsHoldingNodes(of binding: RunBinding) async throws -> [RunID] {
        let nodes = binding.nodesThatMayChange
        return try await self.holds.current().filter { !$0.nodes.isDisjoint(with: nodes) }.compactMap(\.run)
    }

    /// Returns the advice for a manual start that a hold refuses; the hold of an unfinished run ends by itself.
    package func adviceAgainstHolds(for binding: RunBinding) async throws -> String {
        let holds = binding.holdRules.activeHolds(atStartUnder: try await self.holds.current(), at: self.clock.now)
        guard let run = holds.first?.run, holds.allSatisfy({ $0.run != nil }) else {
            return
                "start it after the hold, or use --skip-held to leave out the held nodes, or --force to change them anyway"
        }
        return "wait until run \(run) has ended, and start again; --force would interfere with that run"
    }

    /// Whether a paused run needs no operator: it has no node out of service, and no hold in its way has lapsed.
    package func continuesAfterHold(_ run: RunID) async -> Bool {
        guard let machine = try? await self.reach(run).machine(), machine.pause?.isHarmlessWait == true,
            machine.openGates.isEmpty, machine.doubts.isEmpty, let holds = try? await self.holds.current()
        else {
            return false
        }
        let nodes = machine.binding.nodesThatMayChange
        return holds.allSatisfy { $0.isActive(at: self.clock.now) || $0.nodes.isDisjoint(with: nodes) }
    }

    /// Applies an operator's choices about held nodes, and the configuration's monitors and people, to a new run.
    package func binding(_ binding: RunBinding, under choices: HoldChoices) async throws -> RunBinding {
        var binding = binding
        binding.monitorInterval = self.configuration.watch.every
        binding.countApprovers(among: self.configuration.possibleApprovers)
        let needsHolds = choices.overrides || choices.skipsHeld || binding.plan.skipsHeld == true
        return try await choices.applied(to: binding, under: needsHolds ? self.holds.current() : [], at: self.clock.now)
    }

    /// Returns the nodes on which a forced run overrides the hold of another operator.
    package func nodesHeldByOthers(in binding: RunBinding) async throws -> Set<NodeName> {
        guard let moment = binding.forcedAt else {
            return []
        }
        let holds = try await self.holds.current().filter { $0.run == nil }
        return Set(binding.holdRules.conflicts(atStartUnder: holds, at: moment).map(\.node))
    }

    func followHolds() {
        self.holds.observe { [weak self] holds in
            for monitor in self?.daemon?.attachedMonitors ?? [] {
                monitor.holdsChanged(to: holds)
            }
            self?.keepSilences()
            self?.continueReleasedRuns()
        }
    }

    func keepSilences() {
        self.silences.keep { [weak self] in self?.configuration }
    }
}

extension RunBinding {
    /// A line for the requester about each hold that `--force` has overridden.
    package var overriddenHolds: [String] {
        (self.forcedHolds ?? []).map { "--force overrides a hold: \($0)" }
    }

    var holdRules: HoldRules {
        HoldRules(self, isTriggered: self.requestedBy == Engine.daemonName)
    }
}
