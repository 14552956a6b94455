// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlService
import Logging
import Monitoring
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine

/// Enforces `monitoring.memory_limit_mb`.
extension Daemon {
    /// Measures the memory and responds; it must not overlap with a reload.
    func checkMemory(_ governor: inout MemoryGovernor) async {
        let limit = self.engine.configuration.memoryLimitBytes
        let used = limit == nil ? 0 : ProcessUsage().residentBytes
        guard let response = governor.handle(used: used, limit: limit, at: self.now) else {
            return
        }
        let (usedMB, limitMB) = (used >> 20, (limit ?? 0) >> 20)
        let state = "uses \(usedMB) MB of memory, and 'monitoring.memory_limit_mb' is \(limitMB)"
        let fields = [JSONMember("used_mb", .int(Int64(usedMB))), JSONMember("limit_mb", .int(Int64(limitMB)))]
        switch response {
        case .shedCaches(let isFirst):
            await self.shedCaches()
            if isFirst {
                let text = "the daemon \(state); clearing the caches left \(ProcessUsage().residentBytes >> 20) MB"
                self.log(.warning, "memory_shed", text, fields)
            }
        case .slowProbes(let factor):
            await self.shedCaches()
            self.slowProbes(by: factor)
            let text =
                "The daemon \(state). Its probe intervals are now \(factor) times as long, so it detects failures "
                + "later. Raise the limit, or monitor fewer nodes."
            self.log(.warning, "memory_slowed", text, fields + [JSONMember("factor", .int(Int64(factor)))])
            self.raise(DaemonProblem.memory, .warning, text)
        case .recover(let wasSlowed):
            let text = limit == nil ? "the memory limit was removed" : "the daemon \(state)"
            self.log(.info, "memory_recovered", "\(text); probes run at their configured intervals", fields)
            if wasSlowed {
                self.slowProbes(by: 1)
                self.clear(DaemonProblem.memory, "Probes run at their configured intervals again.")
            }
        }
    }

    private func shedCaches() async {
        for monitor in self.monitors {
            monitor.answers.removeCompleted()
        }
        self.dependencies.shedLog()
        await self.control.shedCaches()
    }

    private func slowProbes(by factor: Int) {
        for monitor in self.monitors {
            monitor.slowdown.factor = factor
            monitor.adopt(monitor.current.all)
        }
    }
}
