// Selfheal
// SPDX-License-Identifier: Apache-2.0

import LiveProbes
import RunActions
import RunCore
import RunPlan
import RunVocabulary
import SystemIO

/// Compares a command's success with the state of its service.
extension ServiceCommands {
    /// Returns the report as a failure if the service is not in the verb's state, and otherwise with any remark.
    func checking(
        _ report: CommandReport,
        of act: Action,
        on subject: Subject,
        by deadline: Instant
    ) async -> CommandReport {
        var report = report
        let name = "the service '\(subject.service.name)'"
        guard subject.verb != .status else {
            // `systemctl status` succeeds for every active unit.
            if subject.driver?.unit != nil, case let reading = await self.reading(ofStarted: subject),
                reading.isRunning == false
            {
                report.ending = .exited(status: 3)
                report.add(errorLine: "\(name) \(reading.summary)")
            }
            return report
        }
        var (result, unit): (ServiceCheck.Result, SystemdUnit?) = (.unverified, nil)
        // A status command cannot tell a slow start from a failed one, which the step's own check can.
        if subject.verb == .stop || !act.hasVerify || subject.service.driver(for: .status) != nil {
            let check = await ServiceCheck(
                verb: subject.verb,
                hasVerify: act.hasVerify,
                deadline: deadline,
                clock: self.clock,
                read: {
                    await subject.verb == .stop ? self.reader(subject).reading() : self.reading(ofStarted: subject)
                },
                isCancelled: { self.isCancelled(act.effect) }
            ).run()
            (result, unit) = (check.result, check.reading.unit)
        }
        if case .failed(let state) = result {
            let log = subject.verb == .stop ? nil : await self.reader(subject).causeInLog()
            report.ending = .exited(status: act.failureStatus)
            report.add(errorLine: Self.errorLine("after the \(subject.verb.rawValue), \(name) \(state)", log: log))
            return report
        }
        let doubt = act.hasVerify ? nil : await self.doubt(about: result, unit, subject)
        if subject.service.driver(for: .status) == nil {
            unit = await self.reader(subject).unit()
        }
        var remarks = await self.remarks(on: report, unit, subject)
        if let doubt {
            remarks.append("the state of '\(subject.service.name)' is not verified \(doubt)")
        }
        report.remark = remarks.isEmpty ? nil : remarks.joined(separator: ", and ")
        return report
    }

    /// Returns the reason that a verb which has not failed is not verified, or `nil`.
    private func doubt(about result: ServiceCheck.Result, _ unit: SystemdUnit?, _ subject: Subject) async -> String? {
        if subject.verb != .stop, let unit {
            // A oneshot unit needs no process, but it may have launched the daemon that a monitor misses.
            if unit.isActiveWithoutProcess, await result == .unverified ? true : self.isServing(subject) == false {
                return "because its unit has no process"
            }
            if unit.hasCompleted, !unit.hasRun, await self.reader(subject).mayHaveCondition() {
                return "because a condition of its unit may have skipped it"
            }
        }
        guard result == .unverified else {
            return nil
        }
        return subject.service.driver(for: .status) == nil
            ? "without a working 'status' command" : "because it could not be read"
    }

    private func remarks(on report: CommandReport, _ unit: SystemdUnit?, _ subject: Subject) async -> [String] {
        let (name, verb) = ("'\(subject.service.name)'", subject.verb)
        var remarks: [String] = []
        if verb.effect.takesDown {
            // Only Podman announces its kill.
            if unit?.wasKilled == true || report.standardError.contains("resorting to SIGKILL") {
                remarks.append("the stop of \(name) ended in a kill")
            } else if unit?.hasStopTimedOut == true || report.standardError.contains(ServiceScripts.graceExpired) {
                remarks.append("the stop of \(name) reached its timeout and probably ended in a kill")
            }
        }
        if verb != .stop, unit?.isOutdated == true {
            remarks.append("the changed unit file of \(name) is not in use without 'systemctl daemon-reload'")
        }
        if verb == .stop, let unit, await self.reader(subject).hasActiveSocket(unit) {
            remarks.append("the next client of its socket starts \(name) again")
        }
        return remarks
    }
}
