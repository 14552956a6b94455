// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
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
    /// The most runs whose journals are read.
    private static let laterRunLimit = 1_000

    /// Returns the work that a retry compares its own with.
    package func work(of plan: RetryPlan, for retry: RunBinding) async throws -> EarlierWork {
        let files = await WrittenFiles(probes: self.monitors, inventory: retry.inventory).differences(
            after: plan.writes
        )
        let later = try await self.runs(after: plan, for: retry)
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
                later.change(of: node, after: plan.moment(of: command))
            }
            var found = [secret.map { "the value of \($0) may have changed since" }, files[command]]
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
        return plan.work(for: retry, findings: Dictionary(findings) { $1 }, later: later)
    }

    private func runs(after plan: RetryPlan, for retry: RunBinding) async throws -> LaterRuns {
        let (own, nodes, inherited) = (plan.journal.binding.run, retry.nodesThatMayChange, plan.unacceptedRuns)
        if let reason = plan.uncertainty {
            return LaterRuns(unknownBecause: reason, after: plan, nodes: nodes)
        }
        let runs = try await self.store.runs(.latest(JournalLimits.runsPerListing)).filter {
            $0.outcome == nil || $0.updatedAt >= plan.startedAt.milliseconds || inherited.contains(RunID($0.id))
        }.map { RunID($0.id) }.filter { $0 != own }
        guard runs.count <= Self.laterRunLimit else {
            let reason = "more than \(Self.laterRunLimit) runs have followed, and were not compared"
            return LaterRuns(unknownBecause: reason, after: plan, nodes: nodes)
        }
        var others: [OtherRun] = []
        for run in runs {
            do {
                others.append(OtherRun(try await self.store.journal(of: run)))
            } catch {
                return LaterRuns(unknownBecause: "the later run \(run) cannot be read", after: plan, nodes: nodes)
            }
        }
        return LaterRuns(among: others, after: plan, for: retry, nodes: nodes)
    }
}
