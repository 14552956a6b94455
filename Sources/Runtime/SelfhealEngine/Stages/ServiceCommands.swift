// Selfheal
// SPDX-License-Identifier: Apache-2.0

import LiveProbes
import RunActions
import RunCore
import RunPlan
import RunPorts
import RunVocabulary

/// Completes the commands of systemd and container engines with what the manager knows, and passes all others on.
struct ServiceCommands: ActionStage {
    /// The time for reading the state and the log after a command that did not succeed.
    private static let readingTime = Duration.seconds(10)
    /// systemd's refusals without and with polkit.
    private static let denials = ["Access denied", "nteractive authentication"]
    private static let sudoRefusals = [
        "sudo: a password is required", "is not allowed to execute", "not in the sudoers",
    ]

    /// Runs its arguments with the verb `$1` and the unit `$2`, after clearing the start limit of a failed unit.
    ///
    /// Resetting a transient unit would remove it.
    private static let send = #"""
        verb=$1 unit=$2
        shift 2
        case $verb in start | restart)
            if [ "$(systemctl is-failed "$unit" 2>/dev/null)" = failed ] &&
                [ "$(systemctl show "$unit" --property=Transient)" != Transient=yes ]; then
                "$@" reset-failed "$unit" 2>/dev/null
            fi ;;
        esac
        exec "$@" "$verb" "$unit"
        """#

    /// Runs its arguments, and again as root if systemd has denied them, which changes nothing.
    private static let repeatAsRoot = #"""
        { errors=$(LC_ALL=C "$@" 2>&1 >&3 3>&-); status=$?; } 3>&1
        case $status:$errors in [1-9]*'\#(denials[0])'* | [1-9]*'\#(denials[1])'*) exec sudo -n "$@" ;; esac
        [ -z "$errors" ] || printf '%s\n' "$errors" >&2
        exit "$status"
        """#

    /// Runs its arguments where a timeout does not kill them, and waits for their exit status.
    ///
    /// Podman has no daemon. If it is killed during a stop, the container can no longer be started or restarted.
    private static let detach = #"""
        exec 3>&1
        status=$(setsid sh -c '"$@" >&3 3>&-; echo "$?"' service "$@" &)
        exit "${status:-125}"
        """#

    let inventory: Inventory
    let probes: LiveProbeRunner

    func perform(_ call: ActionCall, next: @escaping Next) async -> CommandReport {
        var completed = call
        completed.act = call.isInquiry ? call.act : self.complete(call.act)
        return await self.explaining(next(completed), of: call.act)
    }

    /// Returns the configured service that the action controls through its driver.
    private func subject(of act: Action) -> (service: Service, verb: ServiceVerb, node: Node)? {
        guard let node = act.target.flatMap({ self.inventory[$0] }),
            let (name, verb) = act.services(in: self.inventory).first, verb == .status || Self.manager(of: act) != nil,
            let service = self.inventory.service(name, on: node), service.driver(for: verb) != nil
        else {
            return nil
        }
        return (service, verb, node)
    }

    private static func manager(of act: Action) -> ServiceDriver? {
        if case .arguments(let words) = act.command, act.effectClass.isMutating {
            ServiceDriver(command: words)
        } else {
            nil
        }
    }

    private func complete(_ act: Action) -> Action {
        guard case .arguments(var words) = act.command else {
            return act
        }
        if case .container? = Self.manager(of: act) {
            words = ["sh", "-c", Self.detach, "service"] + words
        } else if let (service, verb, node) = self.subject(of: act), let driver = service.driver {
            if verb == .status {
                words = driver.statusWrapper + words
            } else if let unit = driver.unit {
                let program = service.prefix(for: verb, on: node) + ["systemctl"]
                words = ["sh", "-c", Self.send, "service", verb.rawValue, unit] + program
            }
            if service.privilege(for: verb, on: node) == .sudoIfDenied, act.setting.become == nil {
                words = ["sh", "-c", Self.repeatAsRoot, "service"] + words
            }
        }
        var act = act
        act.command = .arguments(words)
        return act
    }

    private func explaining(_ report: CommandReport, of act: Action) async -> CommandReport {
        var report = report
        switch report.ending {
        case .timedOut, .stopped:
            guard let manager = Self.manager(of: act) else {
                break
            }
            // Killing the client does not cancel the manager's job, which may also have succeeded since.
            let hasJob = await self.reader(of: act)?.reading().hasJob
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
                report.standardError += (report.standardError.last?.isNewline == false ? "\n" : "") + cause + "\n"
            }
        case .exited, .signalled, .notSent, .inDoubt: break
        }
        return report
    }

    /// Returns the refusal of systemd, Docker or sudo, after which the service is as it was.
    private func refusal(in report: CommandReport, of act: Action) -> String? {
        guard let service = self.subject(of: act)?.service, let line = report.causeLine else {
            return nil
        }
        if service.driver?.unit != nil, Self.denials.contains(where: { line.contains($0) }) {
            return "\(line); set 'sudo: true' on the service"
        }
        if Self.isDeniedByDocker(report.standardError) {
            return "permission denied for Docker's socket; set 'sudo: true' on the service"
        }
        return Self.sudoRefusals.contains { line.contains($0) }
            ? "\(line); 'selfheal doctor' prints the missing sudoers line" : nil
    }

    static func isDeniedByDocker(_ errors: String) -> Bool {
        errors.contains("permission denied while trying to connect to the Docker daemon")
    }

    /// Returns the line in which a container engine explains its failure.
    ///
    /// Podman can print warnings after it, and `docker start` adds a line that only names the container.
    static func engineError(in errors: String) -> Substring? {
        let lines = errors.split(whereSeparator: \.isNewline)
        return lines.last?.contains("failed to start containers: ") == true
            ? lines.dropLast().last : lines.last { $0.hasPrefix("Error") }
    }

    /// Returns a line that says more about a failure than the command did.
    private func cause(of report: CommandReport, _ act: Action) async -> String? {
        guard let reader = self.reader(of: act), let line = report.causeLine else {
            return nil
        }
        if let error = Self.engineError(in: report.standardError) {
            return error.hasPrefix(line) ? nil : String(error)
        }
        // systemd says only that the job failed.
        guard line.hasPrefix("Job for ") else {
            return nil
        }
        let reading = await reader.reading()
        let log = await reader.causeInLog()
        return reading.state == nil
            ? nil : "the service \(reading.summary)" + (log.map { "; its log says: \($0)" } ?? "")
    }

    private func reader(of act: Action) -> ServiceReader? {
        self.subject(of: act).map {
            ServiceReader(
                $0.service,
                on: $0.node,
                in: self.inventory,
                runner: self.probes,
                deadline: .now + Self.readingTime
            )
        }
    }
}
