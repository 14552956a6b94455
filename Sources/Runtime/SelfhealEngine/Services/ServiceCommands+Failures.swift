// Selfheal
// SPDX-License-Identifier: Apache-2.0

import LiveProbes
import RunActions
import RunCore
import RunPlan
import RunVocabulary

/// Explains the service commands that did not succeed.
extension ServiceCommands {
    func explaining(_ report: CommandReport, of act: Action) async -> CommandReport {
        var report = report
        switch report.ending {
        case .timedOut, .stopped:
            guard let manager = Self.manager(of: act) else {
                break
            }
            // Killing the client does not cancel the manager's job, which may also have succeeded since.
            let hasJob = await self.subject(of: act).map(self.reader)?.reading().hasJob
            let end = report.ending == .timedOut ? "not done within \(act.timeout)" : "stopped"
            let name = manager.unit == nil ? "the container engine" : "systemd"
            let job =
                hasJob.map { $0 ? "is still running the job" : "has ended the job since" }
                ?? "may still be running the job"
            report.ending = .inDoubt(reason: "\(end), and \(name) \(job)", mayStillRun: hasJob != false)
        case .exited(let status) where !act.isDone(with: status) && act.effectClass.isMutating:
            if let refusal = self.refusal(in: report, of: act) {
                report.ending = .notSent(reason: refusal)
            } else if let cause = await self.cause(of: report, act) {
                report.add(errorLine: cause)
            }
        case .exited, .signalled, .notSent, .inDoubt: break
        }
        return report
    }

    /// Returns the refusal of systemd, Docker or sudo, after which the service is as it was.
    private func refusal(in report: CommandReport, of act: Action) -> String? {
        guard let driver = self.subject(of: act)?.driver, let line = report.causeLine else {
            return nil
        }
        return Self.refusal(in: report.standardError, line: line, isUnit: driver.unit != nil)
    }

    static func refusal(in errors: String, line: Substring, isUnit: Bool) -> String? {
        // A refusal of sudo-rs contains the words of systemd's.
        if ServiceScripts.sudoRefusals.contains(where: { line.contains($0) }) {
            return "\(line); 'selfheal doctor' prints the missing sudoers line"
        }
        if isUnit, ServiceScripts.denials.contains(where: { line.contains($0) }) {
            return "\(line); set 'sudo: true' on the service"
        }
        return self.isDeniedByDocker(errors)
            ? "permission denied for Docker's socket; set 'sudo: true' on the service" : nil
    }

    /// Docker 29 says "docker API", and earlier versions "Docker daemon".
    static func isDeniedByDocker(_ errors: String) -> Bool {
        errors.lowercased().contains("permission denied while trying to connect to the docker ")
    }

    /// Returns the line in which a container engine explains its failure.
    ///
    /// Podman can print warnings after it, and `docker start` adds a line that only names the container.
    static func engineError(in errors: String) -> Substring? {
        let lines = errors.plainOutput.split(whereSeparator: \.isNewline)
        return lines.last?.contains("failed to start containers: ") == true
            ? lines.dropLast().last : lines.last { $0.hasPrefix("Error") }
    }

    /// Returns a line that says more about a failure than the command did.
    private func cause(of report: CommandReport, _ act: Action) async -> String? {
        guard let subject = self.subject(of: act), subject.driver != nil, let line = report.causeLine else {
            return nil
        }
        if let error = Self.engineError(in: report.standardError) {
            return error.hasPrefix(line) ? nil : String(error)
        }
        // systemd says only that the job failed.
        guard line.hasPrefix("Job for ") else {
            return nil
        }
        let reader = self.reader(subject)
        let reading = await reader.reading()
        let log = await reader.causeInLog()
        return reading.state == nil ? nil : Self.errorLine("the service \(reading.summary)", log: log)
    }

    /// Returns a line that fits into a run's reason; the state gives way to the log, and the log's time to its words.
    static func errorLine(_ state: String, log: String?) -> String {
        guard let log else {
            return state
        }
        let words = log.split(separator: " ").drop { $0.allSatisfy { $0.isNumber || "[]/-:.,+TZ".contains($0) } }
        let short = "the service's log says: \(words.joined(separator: " "))"
        let limit = CommandReport.causeLength
        return ["\(state); its log says: \(log)", short].first { $0.count <= limit } ?? short.prefix(limit - 1) + "…"
    }
}

extension CommandReport {
    mutating func add(errorLine line: String) {
        self.standardError += (self.standardError.last?.isNewline == false ? "\n" : "") + line + "\n"
    }
}
