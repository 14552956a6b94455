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

/// Applies a changed configuration.
extension Daemon {
    /// Passes changed files to the engine and all monitors.
    ///
    /// Invalid ones only remove access, and operators are notified.
    func reloadIfChanged() async {
        let old = self.engine.configuration
        switch self.dependencies.reloader?.check(applying: self.reconfigureEngine) {
        case .applied(let files): await self.adopt(files, replacing: old)
        case .refused(let reason, let access): await self.keep(reason + self.withdrawAccess(notIn: access))
        case nil: break
        }
    }

    private func reconfigureEngine(_ configuration: SelfhealConfiguration) throws {
        let old = self.engine.configuration
        guard old.http?.address == configuration.http?.address, old.http?.port == configuration.http?.port else {
            throw EngineError("changing 'http: { listen: … }' needs a restart")
        }
        guard (old.http?.tls == nil) == (configuration.http?.tls == nil) else {
            throw EngineError("adding or removing 'http: { tls: … }' needs a restart")
        }
        guard old.monitorScopes.map(old.label) == configuration.monitorScopes.map(configuration.label) else {
            throw EngineError("adding, removing or renaming one of several clusters needs a restart")
        }
        let tls = try ListenerTLS.load(configuration)
        try self.engine.reconfigure(configuration)
        self.listenerTLS.current.withLock { $0 = tls }
    }

    private func adopt(_ files: LoadedFiles, replacing old: SelfhealConfiguration) async {
        let (configuration, runbooks) = (files.configuration, files.runbooks)
        await self.applyRemovals()
        self.metrics.watch(configuration.spanningInventory)
        self.nodeHealthTable.watch(configuration.spanningInventory)
        // Check for lost nodes before any trigger is evaluated on the remaining ones.
        let loss = await self.compareNodes()
        for monitor in self.monitors {
            monitor.adopt(runbooks)
        }
        await self.engine.recordConfiguration(replacing: old)
        var seen: Set<String> = []
        let names = runbooks.map(\.plan.runbook).filter { seen.insert($0).inserted }.joined(separator: ", ")
        self.log(.warning, "configuration", "the configuration was reloaded; watched runbooks: \(names)")
        if let loss {
            self.logQueued(loss.inventoryLossNotice)
        }
        await self.resolve(DaemonProblem.configuration, "The configuration was reloaded.")
    }

    /// Applies the removals in a refused configuration, and returns a remark about them for its notice.
    private func withdrawAccess(notIn rules: AccessRules?) async -> String {
        guard let rules else {
            return ". 'people:' could not be read, so no access was removed"
        }
        let old = self.engine.configuration
        guard self.engine.withdrawAccess(notIn: rules) else {
            return ""
        }
        await self.applyRemovals()
        await self.engine.recordConfiguration(replacing: old)
        return ". The people, roles and permissions that it removes have been removed"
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

    private func keep(_ reason: String) async {
        let text = "The changed configuration is invalid, so the previous one stays in use: \(reason)"
        await self.engine.recordRefusedConfiguration(because: reason)
        self.log(.error, "configuration_kept", text)
        await self.deliver(
            MonitorNotice(severity: .critical, runbook: nil, message: text, incident: DaemonProblem.configuration)
        )
    }
}
