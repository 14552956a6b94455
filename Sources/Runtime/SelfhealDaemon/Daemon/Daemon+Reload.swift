// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlService
import HTTPService
import Logging
import Monitoring
import RunPlan
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import Synchronization

/// Applies changed files.
extension Daemon {
    /// Passes changed files to the engine and all monitors, and reports the files that are rejected.
    func reloadIfChanged() async {
        guard let reloader = self.dependencies.reloader else {
            return
        }
        let old = self.engine.configuration
        switch reloader.check(applying: self.reconfigureEngine) {
        case .applied(let previous): await self.adopt(reloader.current, replacing: previous)
        case .refused(let reason, let access):
            if let access, self.engine.withdrawAccess(notIn: access) {
                await self.applyRemovals()
                await self.engine.recordConfiguration(replacing: old)
            }
            await self.engine.recordRefusedConfiguration(because: reason)
            self.log(.error, "configuration_kept", reloader.current.refusalNotice ?? reason)
        case nil: break
        }
        let files = reloader.current
        // A running daemon refuses a broken commit as a whole, and that problem continues after a restart.
        let isOneProblem = files.snapshot.hasBrokenCheckout == true
        let refusal = files.refusalNotice ?? (isOneProblem ? files.rejectionNotice : nil)
        await self.report(DaemonProblem.configuration, refusal, else: "The configuration was reloaded.")
        await self.report(
            DaemonProblem.runbooks,
            isOneProblem ? nil : files.rejectionNotice,
            else: "All runbooks are loaded."
        )
        await self.report(DaemonProblem.backupSettings, files.backupNotice, else: "The backup settings are in use.")
        await self.report(
            DaemonProblem.protection,
            files.protectionNotice,
            else: "No setting is refused as unprotected."
        )
    }

    private func report(_ problem: String, _ notice: String?, else recovery: String) async {
        if let notice {
            self.raise(problem, .critical, notice)
        } else {
            self.clear(problem, recovery)
        }
    }

    private func reconfigureEngine(_ configuration: SelfhealConfiguration) throws {
        guard self.dependencies.reloader?.listenerProblem == nil else {
            return try self.engine.reconfigure(configuration)
        }
        let tls = try ListenerTLS.load(configuration)
        try self.engine.reconfigure(configuration)
        self.listenerTLS.current.withLock { $0 = tls }
    }

    private func adopt(_ files: LoadedFiles, replacing previous: LoadedFiles) async {
        let (configuration, old) = (files.configuration, previous.configuration)
        await self.applyRemovals()
        self.metrics.watch(configuration.spanningInventory)
        self.nodeHealthTable.watch(configuration.spanningInventory, at: self.now)
        // Check for lost nodes before any trigger is evaluated on the remaining ones.
        let loss = await self.compareNodes()
        for monitor in self.monitors {
            monitor.adopt(files.runbooks)
        }
        let changed = files.runbooks(differingFrom: previous)
        if let notice = files.rejectionNotice {
            await self.engine.recordRefusedConfiguration(because: files.snapshot.rejections.joined(separator: "; "))
            self.log(.error, "configuration_kept", notice)
        }
        if files.rejectionNotice == nil || !changed.isEmpty || configuration != old {
            await self.engine.recordConfiguration(replacing: old, changedRunbooks: changed)
            var seen: Set<String> = []
            let names = files.runbooks.map(\.plan.runbook).filter { seen.insert($0).inserted }.joined(separator: ", ")
            self.log(.warning, "configuration", "the configuration was reloaded; watched runbooks: \(names)")
        }
        if let loss {
            self.logQueued(loss.inventoryLossNotice)
        }
        self.clearRemovedChannels(among: old.channels.map(\.name))
    }

    /// After a failure the people still have no access, and the next reload or daemon tries again.
    private func applyRemovals() async {
        do {
            try await self.control.applyRemovals()
        } catch {
            let reason = EngineError(describing: error).message
            self.log(.error, "store", "cannot delete the credentials of removed people: \(reason)")
        }
    }
}

extension LoadedFiles {
    /// Returns the names of the runbooks that were added, removed or changed, also through a runbook that they call.
    fileprivate func runbooks(differingFrom other: LoadedFiles) -> [String] {
        func versions(_ files: LoadedFiles) -> Set<[String]> {
            Set(files.runbooks.map { [$0.plan.runbook, "\($0.plan.digest) \($0.isManual)"] })
        }
        return Set(versions(self).symmetricDifference(versions(other)).map { $0[0] }).sorted()
    }
}
