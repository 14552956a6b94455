// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Derives a service's state from the output of `systemctl show`.
package struct SystemdUnit: Sendable {
    private static let names = [
        "LoadState", "ActiveState", "SubState", "Result", "NRestarts", "Job", "Restart", "RestartPreventExitStatus",
        "ExecMainCode", "ExecMainStatus", "ExecMainStartTimestamp", "ExecMainStartTimestampMonotonic",
        "ExecMainExitTimestampMonotonic", "ActiveExitTimestampMonotonic", "InactiveEnterTimestampMonotonic",
        "InactiveExitTimestampMonotonic", "Type", "RemainAfterExit", "NeedDaemonReload", "TimeoutStopUSec",
        "TriggeredBy", "StandardOutput", "ControlGroup", "ConditionResult",
        "ConditionTimestampMonotonic", "RestartForceExitStatus", "FreezerState",
    ]
    /// The names of Linux's signals from number 1, as systemd prints them in a list of exit statuses.
    private static let signals = """
        HUP INT QUIT ILL TRAP ABRT BUS FPE KILL USR1 SEGV USR2 PIPE ALRM TERM STKFLT CHLD CONT STOP TSTP TTIN TTOU URG \
        XCPU XFSZ VTALRM PROF WINCH IO PWR SYS
        """.split(separator: " ")

    /// Shows a unit, and adds `HasProcess=yes` if a process has outlived its command; systemd does not always count them.
    private static let script = #"""
        facts=$(systemctl show "$@")
        printf '%s\n' "$facts"
        case $facts in *SubState=exited*) ;; *) exit ;; esac
        group=$(printf '%s\n' "$facts" | sed -n 's/^ControlGroup=//p')
        [ -z "$group" ] || for root in '' /unified /systemd; do
            ! grep -qs . "/sys/fs/cgroup$root$group/cgroup.procs" || echo HasProcess=yes
        done
        """#

    static func command(showing unit: String) -> [String] {
        ["sh", "-c", self.script, "state", unit, "--property=\(self.names.joined(separator: ","))"]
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
        reading?.unit = self
        return reading
    }

    private func state(of unit: String, at now: String) -> ServiceReading? {
        let restarts = self.number("NRestarts")
        switch (self["ActiveState"], self["LoadState"]) {
        case ("active", _) where self.isFrozen, ("reloading", _) where self.isFrozen:
            return ServiceReading(.stopped, "is frozen; 'systemctl thaw \(unit)' resumes it")
        // With `RemainAfterExit=yes`, which every init script has, a unit stays active after its daemon has died.
        case ("active", _) where self.isActiveWithoutProcess && self["Type"] != "oneshot":
            return ServiceReading(isRunning: false, "has no process, although its unit is active")
        case ("active", _) where self["SubState"] == "exited": return ServiceReading(uptime: nil)
        case ("active", _), ("reloading", _), ("refreshing", _):
            // Such as "Thu 2026-01-15 09:00:00 UTC".
            let words = self["ExecMainStartTimestamp"].split(separator: " ")
            let start = words.count == 4 ? "\(words[1])T\(words[2])Z" : nil
            return ServiceReading(uptime: ServiceReading.time(from: start, to: now))
        case ("activating", _) where self["SubState"].hasPrefix("auto-restart"):
            let life = Milliseconds((self.exitTime - self.startTime) / 1_000)
            return ServiceReading(awaitingRestartAfter: self.exit, life: life, restarts: restarts)
        case ("activating", _): return ServiceReading(.starting, "is starting")
        case ("deactivating", _): return ServiceReading(.stopping, "is stopping")
        case (_, "not-found"): return ServiceReading(.missing, "is missing: systemd has no unit '\(unit)'")
        case (_, "bad-setting"), (_, "error"):
            return ServiceReading(.missing, "is missing: the file of the unit '\(unit)' is invalid")
        case (_, "masked"): return ServiceReading(.stopped, "is stopped, and its unit is masked")
        case ("inactive", _) where self.wasSkipped:
            return ServiceReading(stoppedOnRequest: false, "a condition of its unit is not met")
        case ("inactive", _): return ServiceReading(stoppedOnRequest: self.wasAskedToStop, nil)
        case ("failed", _): return self.failure
        default: return nil
        }
    }

    private var failure: ServiceReading {
        if self["Result"].hasPrefix("start-limit") {
            return ServiceReading(.startLimit, "is at systemd's start limit")
        }
        let hasNoError = self.status == 0 && !self.wasEndedByFault
        if self.wasAskedToStop || self["Result"] == "timeout" || hasNoError {
            return ServiceReading(stoppedOnRequest: self.wasAskedToStop, self.exit)
        }
        // At the limit, systemd keeps the result of the last crash. Nothing else ends these restarts.
        if self.restartsAfterExit {
            return ServiceReading(.startLimit, "crashed (\(self.exit)), and is at systemd's start limit")
        }
        return ServiceReading(crashedWith: self.exit, status: self.status)
    }

    /// Whether the unit's policy asks for a restart after this failure.
    private var restartsAfterExit: Bool {
        if self.isExitListed(in: "RestartPreventExitStatus") { return false }
        if self.isExitListed(in: "RestartForceExitStatus") { return true }
        return switch self["Restart"] {
        case "always", "on-failure": true
        case "on-abnormal": self["Result"] != "exit-code"
        case "on-abort": ["signal", "core-dump"].contains(self["Result"])
        case "on-watchdog": self["Result"] == "watchdog"
        default: false
        }
    }

    /// Whether a list such as "1 6 KILL" has the exit status or the signal of the main process.
    private func isExitListed(in property: Substring) -> Bool {
        self[property].split(separator: " ").contains { word in
            let number = self.wasSignalled ? Self.signals.firstIndex(of: word).map { Int64($0 + 1) } : Int64(word)
            return number != nil && number == self.number("ExecMainStatus")
        }
    }

    /// Whether a request to stop has left a trace.
    ///
    /// A JVM exits with 143 on SIGTERM, which systemd counts as a failure.
    private var wasAskedToStop: Bool {
        // A unit that has not been active since its last start has failed to start.
        let began = max(self.startTime, self.activationTime)
        guard !self.wasEndedByFault, began < self.deactivationTime || self["Result"] != "timeout" else {
            return false
        }
        // In a crash the process exits first. In a stop the unit leaves the active state first.
        let outlivesProcess = self["RemainAfterExit"] == "yes" && self["Result"] == "success"
        let leftFirst = began < self.deactivationTime && (self.deactivationTime < self.exitTime || outlivesProcess)
        return leftFirst || self["Result"] == "timeout" || ServiceReading.stopStatuses.contains(self.status)
    }

    /// Newer versions also have "frozen-by-parent".
    private var isFrozen: Bool { self["FreezerState"].hasPrefix("frozen") }
    private var wasEndedByFault: Bool { ["oom-kill", "watchdog"].contains(self["Result"]) }
    private var status: Int64 { (self.number("ExecMainStatus") ?? 0) + (self.wasSignalled ? 128 : 0) }
    private var activationTime: Int64 { self.number("InactiveExitTimestampMonotonic") ?? 0 }
    private var deactivationTime: Int64 { self.number("ActiveExitTimestampMonotonic") ?? 0 }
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

/// The properties by which the result of a command is judged.
extension SystemdUnit {
    private static let microseconds: [Substring: Double] = ["us": 1, "ms": 1e3, "s": 1e6, "min": 6e7, "h": 3.6e9]
    /// A stop belongs to a restart if the start follows within this many microseconds.
    private static let restartGap: Int64 = 5_000_000

    /// Whether systemd ignores a start although nothing runs.
    package var isActiveWithoutProcess: Bool {
        self["ActiveState"] == "active" && self["SubState"] == "exited" && self["HasProcess"] != "yes"
    }

    /// Whether it is meant to become inactive, and shows neither an error nor a skipped start.
    package var hasCompleted: Bool {
        self["Type"] == "oneshot" && self["Result"] == "success" && self["RemainAfterExit"] != "yes" && !self.wasSkipped
    }

    private var wasSkipped: Bool {
        self["Result"] == "exec-condition"
            || self["ConditionResult"] == "no" && self.number("ConditionTimestampMonotonic") ?? 0 > 0
    }

    /// Whether systemd remembers that its command ran; it forgets an inactive unit that no other refers to.
    package var hasRun: Bool { self.startTime > 0 }
    /// Whether its file has changed since systemd read it.
    package var isOutdated: Bool { self["NeedDaemonReload"] == "yes" }
    /// Whether it is stopped, and that took a kill.
    package var wasKilled: Bool { self.wasAskedToStop && self.status == ServiceReading.killStatus }

    /// Whether its stop has lasted until the time at which systemd kills; a restart leaves no other trace of that.
    package var hasStopTimedOut: Bool {
        // Such as "1min 30s" or "infinity".
        let parts = self["TimeoutStopUSec"].split(separator: " ").map { part -> Double in
            let number = part.prefix { !$0.isLetter }
            return (Double(number) ?? 1) * (Self.microseconds[part.dropFirst(number.count)] ?? .infinity)
        }
        let (limit, end) = (parts.reduce(0, +), self.number("InactiveEnterTimestampMonotonic") ?? 0)
        return limit > 0 && self.deactivationTime > 0 && Double(end - self.deactivationTime) >= limit
            && (self["Result"] == "timeout" && self.wasAskedToStop
                || (0..<Self.restartGap).contains(self.activationTime - end))
    }

    /// The socket units that start it.
    var sockets: [String] {
        self["TriggeredBy"].split(separator: " ").filter { $0.hasSuffix(".socket") }.map(String.init)
    }

    /// Whether the journal is likely to have only systemd's own lines.
    var logsElsewhere: Bool {
        self["Type"] == "forking" || ["null", "file", "append", "truncate"].contains(self["StandardOutput"])
    }
}
