// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import Monitoring
import RunPlan
package import RunVocabulary
import SelfhealConfiguration

/// Passes operators' requests to the monitors of the attached daemon; the caller has checked the permissions.
extension Engine {
    /// Notifies the monitors if a run has ended and has no doubts left.
    package func reportIfSettled(_ run: RunID) async {
        if self.handle(of: run) == nil, await !self.hasLeftDoubt(run) {
            for monitor in self.daemon?.attachedMonitors ?? [] {
                monitor.settled(run)
            }
        }
    }

    /// Freezes or unfreezes, and notifies the affected monitors once the change is durable.
    package func changeFreezes(_ request: DaemonRequest, by person: PersonName) async throws -> ControlResult {
        let result = try await self.freezes.perform(request, by: person, in: self.configuration) { old, new in
            self.reportFreezes(from: old, to: new, by: person)
        }
        await self.continueThawedRuns(by: person)
        return result
    }

    func reportFreezes(from old: Freezes, to new: Freezes, by person: PersonName) {
        for monitor in self.daemon?.attachedMonitors ?? [] {
            let keys = monitor.clusterKeys
            if new.freeze(of: keys) != old.freeze(of: keys) {
                monitor.freezeChanged(to: new.freeze(of: keys), by: person)
            }
        }
    }

    func continueThawedRuns(by person: PersonName) async {
        for run in self.drivenRuns {
            await self.continueIfThawed(run, by: person)
        }
    }

    /// Asks the monitors that concern a cluster, or all of them; with several clusters, each line names its own.
    package func explain(_ runbook: String?, inCluster name: String?) async throws(ControlFailure) -> String {
        let configuration = self.configuration
        let home = try configuration.cluster(named: name).inventory.home
        var lines: [String] = []
        for scope in configuration.monitorScopes {
            guard let monitor = self.monitor(scope), name == nil || monitor.clusterKeys.contains(home),
                let text = await monitor.explain(runbook)
            else {
                continue
            }
            let prefix = configuration.label(of: scope).map { "[\($0)] " } ?? ""
            var own = text.split(separator: "\n", omittingEmptySubsequences: false)[...]
            // The node's own cluster has described it.
            if scope == .spanning, runbook.map(configuration.hasNode) == true {
                own = own.dropFirst().drop { $0.hasPrefix(" ") }
            }
            lines += own.map {
                $0.hasPrefix(" ") ? String($0) : prefix + $0
            }
        }
        // An unmatched event belongs to no cluster, so a caller who may read only one cluster does not see it.
        let showsUnmatched = name == nil || !configuration.hasSeveralClusters
        let unmatched = showsUnmatched ? self.daemon?.unmatchedEvents(for: runbook) ?? [] : []
        guard lines.isEmpty else {
            return (lines + unmatched).joined(separator: "\n")
        }
        let place = name.map { " in cluster \($0)" } ?? ""
        guard let runbook else {
            return (["no runbook is watched\(place)"] + unmatched).joined(separator: "\n")
        }
        guard !configuration.hasNode(named: runbook) else {
            return "\(runbook) is not monitored\(place); give its role a monitor or a health probe"
        }
        let fix = "if it is a runbook, add it to 'watch: { runbooks: […] }' in the configuration"
        let fit = name == nil ? "" : ", and check with 'selfheal plan --cluster' that it fits"
        throw ControlFailure(.notFound, "'\(runbook)' is not watched\(place); \(fix)\(fit)")
    }
}
