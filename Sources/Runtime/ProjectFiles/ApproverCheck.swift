// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Doctor
import RunPlan
import RunVocabulary
import RunbookSource
import SelfhealConfiguration
import SelfhealEngine

/// Finds the gates of the listed runbooks that have too few approvers if one of those starts the run, for `doctor`.
enum ApproverCheck {
    /// Returns one note for each need, with the runbooks that have it.
    static func findings(in configuration: SelfhealConfiguration, _ incomplete: [IncompleteChannel]) -> [Finding] {
        var runbooks: [Finding: Set<String>] = [:]
        for path in configuration.watchedRunbooks + configuration.manualRunbooks {
            let file = RunbookFile.load(path.value)
            guard let written = file.plan else {
                continue
            }
            let served = ServedClusters(of: written, in: file, configuration, incomplete: incomplete, isManual: true)
            for cluster in served.configurations {
                let plan = ResolvedPlan(written, by: cluster).plan
                for case .approve(let gate) in plan.states.map(\.state.action) {
                    if let finding = self.finding(about: gate, in: cluster) {
                        runbooks[finding, default: []].insert(plan.runbook)
                    }
                }
            }
        }
        let findings = runbooks.map { entry -> Finding in
            var finding = entry.key
            finding.detail = "a step of \(entry.value.sorted().joined(separator: ", ")) \(entry.key.detail)"
            return finding
        }
        return findings.sorted { $0.detail < $1.detail }
    }

    private static func finding(about gate: ApproveAction, in cluster: SelfhealConfiguration) -> Finding? {
        let eligible = gate.eligible(among: cluster.possibleApprovers)
        let requester = cluster.requesterMayApprove ? nil : eligible.first
        guard let shortage = ApproverShortage(at: gate, eligible: eligible, without: requester) else {
            return nil
        }
        let rest = shortage.requester == nil ? "" : ", and an approver who starts the run does not count"
        return Finding("approvers", .note, shortage.need + rest, remedy: shortage.remedy)
    }
}
