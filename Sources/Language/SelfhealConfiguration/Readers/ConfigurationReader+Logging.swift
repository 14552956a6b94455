// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunbookSource
import RunbookYAML

/// Reads the keys of `logging` that are not stored directly, and the limit on the daemon's memory.
extension ConfigurationReader {
    /// It needs the audit log's settings, so it must be called after `security` was read.
    func logging(_ root: inout MappingReader, _ site: inout SelfhealConfiguration) {
        self.debugModes(root, &site.logging)
        root.section("logging") { section, _ in
            self.debugModes(section, &site.logging)
            site.logging.compresses = section.flag("compress")
            self.requireAuditLog(&section, isEnabled: site.audit.isEnabled)
        }
        root.section("monitoring") { section, _ in
            site.memoryLimitBytes = section.int("memory_limit_mb").map { $0.value << 20 }
        }
    }

    private func debugModes(_ reader: MappingReader, _ settings: inout LogSettings) {
        if reader.flag("debug_mode") {
            settings.level = min(settings.level, .debug)
        }
        if reader.flag("trace_mode") {
            settings.level = .trace
        }
        if reader.flag("profiling_enabled") {
            settings.isProfiling = true
        }
    }

    private func requireAuditLog(_ logging: inout MappingReader, isEnabled: Bool) {
        // Earlier versions ignored a disabled section, so it must not turn the audit log off.
        guard logging.take("audit")?["enabled"]?.scalar?.text != "false" else {
            return self.skip(["audit"], &logging)
        }
        logging.section("audit") { audit, key in
            if audit.flag("enabled"), !isEnabled {
                let help = "remove 'enabled: false' from 'security.audit', or remove this section"
                self.sink.report(.lacking("the audit log", for: key, help: help))
            }
        }
    }
}
