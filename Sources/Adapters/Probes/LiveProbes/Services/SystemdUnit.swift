// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Derives a service's state from the output of `systemctl show`.
struct SystemdUnit {
    private static let names = [
        "LoadState", "ActiveState", "SubState", "Result", "NRestarts", "Job", "Restart", "RestartPreventExitStatus",
        "ExecMainCode", "ExecMainStatus", "ExecMainStartTimestamp", "ExecMainStartTimestampMonotonic",
        "ExecMainExitTimestampMonotonic", "ActiveExitTimestampMonotonic",
    ]

    static func command(showing unit: String) -> [String] {
        ["systemctl", "show", unit, "--property=\(self.names.joined(separator: ","))"]
    }

    private var properties: [Substring: Substring] = [:]

    init(lines: some Sequence<Substring>) {
        for line in lines {
            if let equals = line.firstIndex(of: "=") {
                self.properties[line[..<equals]] = line[equals...].dropFirst()
            }
        }
    }

    private subscript(name: Substring) -> Substring { self.properties[name] ?? "" }

    private func number(_ name: Substring) -> Int64? { Int64(self[name]) }

    /// Returns `nil` if systemd does not know the state.
    ///
    /// `now` is the host's time.
    func reading(of unit: String, at now: String) -> ServiceReading? {
        var reading = self.state(of: unit, at: now)
        reading?.restarts = self.number("NRestarts")
        reading?.hasJob = !["", "0"].contains(self["Job"])
        return reading
    }

    private func state(of unit: String, at now: String) -> ServiceReading? {
        let restarts = self.number("NRestarts")
        switch (self["ActiveState"], self["LoadState"]) {
        // The unit of an init script stays active after its daemon has died.
        case ("active", _) where self["SubState"] == "exited": return nil
        case ("active", _), ("reloading", _), ("refreshing", _):
            // Such as "Thu 2026-01-15 09:00:00 UTC".
            let words = self["ExecMainStartTimestamp"].split(separator: " ")
            let start = words.count == 4 ? "\(words[1])T\(words[2])Z" : nil
            return ServiceReading(uptime: ServiceReading.time(from: start, to: now), restarts: restarts)
        case ("activating", _) where self["SubState"].hasPrefix("auto-restart"):
            let life = Milliseconds((self.exitTime - self.startTime) / 1_000)
            return ServiceReading(awaitingRestartAfter: self.exit, life: life, restarts: restarts)
        case ("activating", _): return ServiceReading(.starting, "is starting")
        case ("deactivating", _): return ServiceReading(.stopping, "is stopping")
        case (_, "not-found"): return ServiceReading(.missing, "is missing: systemd has no unit '\(unit)'")
        case (_, "bad-setting"), (_, "error"):
            return ServiceReading(.missing, "is missing: the file of the unit '\(unit)' is invalid")
        case (_, "masked"): return ServiceReading(.stopped, "is stopped, and its unit is masked")
        case ("inactive", _): return ServiceReading(.stopped, "is stopped")
        case ("failed", _): return self.failure
        default: return nil
        }
    }

    private var failure: ServiceReading {
        if self["Result"].hasPrefix("start-limit") {
            return ServiceReading(.startLimit, "is at systemd's start limit")
        }
        if self.wasStopped {
            return ServiceReading(.stopped, "is stopped (\(self.exit))")
        }
        // At the limit, systemd keeps the result of the last crash. Nothing else ends these restarts.
        if ["always", "on-failure"].contains(self["Restart"]), self["RestartPreventExitStatus"].isEmpty {
            return ServiceReading(.startLimit, "crashed (\(self.exit)), and is at systemd's start limit")
        }
        return ServiceReading(.crashed, "crashed (\(self.exit))")
    }

    /// Whether a failed unit was asked to stop.
    ///
    /// A JVM exits with 143 on SIGTERM, which systemd counts as a failure.
    private var wasStopped: Bool {
        guard !["oom-kill", "watchdog"].contains(self["Result"]) else {
            return false
        }
        // In a crash the process exits first. In a stop the unit leaves the active state first.
        let left = self.number("ActiveExitTimestampMonotonic") ?? 0
        if self["Result"] == "timeout" || self.startTime < left && left < self.exitTime {
            return true
        }
        let status = (self.number("ExecMainStatus") ?? 0) + (self.wasSignalled ? 128 : 0)
        return ServiceReading.stopStatuses.contains(status)
    }

    private var startTime: Int64 { self.number("ExecMainStartTimestampMonotonic") ?? 0 }
    private var exitTime: Int64 { self.number("ExecMainExitTimestampMonotonic") ?? 0 }
    /// Whether the code is `CLD_KILLED` or `CLD_DUMPED`.
    private var wasSignalled: Bool { ["2", "3"].contains(self["ExecMainCode"]) }

    private var exit: String {
        switch self["Result"] {
        case "oom-kill": "out of memory"
        case "timeout": "systemd's timeout passed"
        case "exit-code" where self["ExecMainStatus"] == "0": "a command of its unit failed"
        case "success", "exit-code", "signal", "core-dump":
            "\(self.wasSignalled ? "signal" : "exit status") \(self["ExecMainStatus"])"
        case let result: "result '\(result)'"
        }
    }
}
