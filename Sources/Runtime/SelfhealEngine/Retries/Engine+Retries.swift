// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
package import RunCore
package import RunPlan
import RunPorts
import RunStorage
import RunVocabulary
import SecretMasking
import SelfhealConfiguration

/// Finds what has changed since a run ended that its retry cannot see by itself: secrets, files, drains and other runs' work.
extension Engine {
    private struct LaterChange {
        let moment: Instant
        let reason: String
    }

    /// The most runs whose journals are read.
    private static let laterRunLimit = 1_000

    /// Returns the work that a retry compares its own with.
    package func work(of plan: RetryPlan, for retry: RunBinding) async throws -> EarlierWork {
        let files = await WrittenFiles(probes: self.monitors, inventory: retry.inventory).differences(
            after: plan.writes
        )
        let later = try await self.changes(after: plan)
        // The start of the retry reports a secret that is missing.
        let hasSecrets = plan.commands.contains { $0.secrets != nil }
        let secrets = hasSecrets ? try? await RunSecrets.read(for: retry, configured: self.configuration.secrets) : nil
        let reports = await self.monitors.observe(
            plan.drainedWhileDown.filter { retry.inventory[$0] != nil },
            in: retry.inventory
        )
        let revived = reports.filter { $0.facts["serving"] == .bool(true) }.compactMap(\.target)
        let findings = plan.commands.compactMap { command -> (EarlierWork.Command, String)? in
            let sent = command.state.isCompleted ? command.secrets ?? [:] : [:]
            let secret = sent.filter { secrets?.fingerprint(ofSecret: $0.key) != $0.value }.keys.min()
            func change(of node: NodeName?) -> String? {
                later[node].flatMap { $0.moment > plan.moment(of: command) ? $0.reason : nil }
            }
            var found = [
                secret.map { "the value of \($0) may have changed since" }, files[command], change(of: command.target),
            ]
            for node in command.drained ?? [] {
                let isRevived = revived.contains(node)
                if isRevived || change(of: node) != nil {
                    let why = isRevived ? ": it is serving, although the run did not bring it back" : ""
                    found += [change(of: node), "\(node) may no longer be drained\(why)"]
                }
            }
            let lines = found.compactMap { $0 }
            return lines.isEmpty ? nil : (command, lines.joined(separator: "\n"))
        }
        return plan.work(for: retry, findings: Dictionary(findings) { $1 })
    }

    /// Returns the last change of another run on each node; local commands and requests count within one runbook.
    private func changes(after plan: RetryPlan) async throws -> [NodeName?: LaterChange] {
        let (own, nodes) = (plan.machine.binding, Set(plan.commands.map(\.target)))
        let runs = try await self.store.runs(.latest(JournalLimits.runsPerListing)).filter {
            $0.id != own.run.text && ($0.outcome == nil || $0.updatedAt >= plan.startedAt.milliseconds)
        }
        func unknown(because reason: String) -> [NodeName?: LaterChange] {
            Dictionary(nodes.map { ($0, LaterChange(moment: Instant(milliseconds: .max), reason: reason)) }) { $1 }
        }
        guard runs.count <= Self.laterRunLimit else {
            return unknown(because: "more than \(Self.laterRunLimit) runs have followed, and were not compared")
        }
        var changes: [NodeName?: LaterChange] = [:]
        for run in runs.map({ RunID($0.id) }) {
            do {
                let binding = try await self.store.binding(of: run)
                let isSame = binding.plan.runbook == own.plan.runbook && binding.inventory.home == own.inventory.home
                for (node, moment) in try await self.lastChanges(of: binding)
                where (node != nil || isSame) && changes[node].map({ $0.moment < moment }) ?? true {
                    let what = node.map { "changed \($0)" } ?? "made changes"
                    changes[node] = LaterChange(
                        moment: moment,
                        reason: "run \(run) of '\(binding.plan.runbook)' has \(what) since"
                    )
                }
            } catch {
                return unknown(because: "the later run \(run) cannot be read")
            }
        }
        return changes
    }

    /// Returns the time at which a run last sent a change to each node.
    private func lastChanges(of binding: RunBinding) async throws -> [NodeName?: Instant] {
        var machine = RunMachine(binding: binding)
        var changes: [EffectID: (target: NodeName?, moment: Instant?)] = [:]
        for event in try await self.store.events(of: binding.run) {
            switch event {
            case .began(let effect, let moment): changes[effect]?.moment = moment
            case .ended(let effect, let report, let moment):
                changes[effect]?.moment = report.wasNeverSent ? nil : moment
            default: break
            }
            for case .act(let act) in try machine.handle(event) where act.effectClass.isMutating {
                changes[act.effect] = (act.target, nil)
            }
        }
        return Dictionary(changes.values.compactMap { change in change.moment.map { (change.target, $0) } }) {
            max($0, $1)
        }
    }
}
