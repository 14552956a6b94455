// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunStorage
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine

extension Store {
    /// Finds a run by its whole id, or by a prefix among the runs on which the caller has a permission.
    func findRun(
        _ prefix: String,
        for caller: Principal?,
        in configuration: SelfhealConfiguration
    ) async throws -> RunSummary {
        guard let caller, !caller.isPrivileged else {
            return try await self.findRun(prefix)
        }
        let actions: [Permission.Action] = [.read, .start, .approve, .cancel, .pause, .settle]
        var visible: [RunSummary] = []
        for run in try await self.runs(.identifierPrefix(prefix)) {
            let clusters = try await self.clusters(ofRun: run.id).names(in: configuration)
            if run.id == prefix {
                try caller.requireAccess(toAnyOf: clusters)
                return run
            }
            visible += actions.contains { caller.may($0, on: run.runbook, inEach: clusters) } ? [run] : []
        }
        return try self.findRun(prefix, among: visible)
    }
}

extension ControlService {
    func findRun(_ prefix: String, for caller: Principal) async throws -> RunSummary {
        try await self.store.findRun(prefix, for: caller, in: self.configuration)
    }
}

extension Principal {
    /// Refuses a caller who is confined to other clusters, without naming the runbook as a missing permission would.
    fileprivate func requireAccess(toAnyOf clusters: [String]) throws(ControlFailure) {
        let isConfined = self.permissions.allSatisfy { $0.cluster.map(clusters.contains) == false }
        if isConfined, !self.permissions.isEmpty {
            throw ControlFailure(.forbidden, "\(self.name) has no permission in the cluster of this run")
        }
    }
}
