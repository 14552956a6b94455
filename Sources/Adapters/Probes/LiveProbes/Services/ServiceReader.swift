// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
package import RunPlan
import RunVocabulary

/// Reads the state and the log of one service on its host.
package struct ServiceReader: Sendable {
    /// The result of a command that ran to its end.
    struct Reply {
        let status: Int64
        let output: String
        let errors: String

        var lines: [Substring] { self.output.split(whereSeparator: \.isNewline) }
        var failure: String {
            "exit status \(self.status)" + (self.errors.isEmpty ? "" : ": \(LogExcerpt.text(of: self.errors))")
        }
    }

    struct NoReply: Error {
        let problem: String
        var kind = ProbeFailureKind.silent
    }

    /// The bytes that are read of a command's output, and from the end of a log.
    private static let outputBytes = 32 << 10
    /// The exit status for "not running" of systemd and of init scripts.
    private static let notRunning: Int64 = 3
    /// Prints the host's time, and runs a command.
    private static let dated = ["sh", "-c", #"export TZ=UTC LC_ALL=C; date +%Y-%m-%dT%H:%M:%SZ; exec "$@""#, "state"]

    let service: Service
    let node: Node
    let inventory: Inventory
    private let runner: LiveProbeRunner
    private let deadline: ContinuousClock.Instant

    package init(
        _ service: Service,
        on node: Node,
        in inventory: Inventory,
        runner: LiveProbeRunner,
        deadline: ContinuousClock.Instant
    ) {
        self.service = service
        self.node = node
        self.inventory = inventory
        self.runner = runner.keeping(Self.outputBytes + 1)
        self.deadline = deadline
    }

    /// Asks the driver, and the status command if the driver cannot read the state.
    package func reading() async -> ServiceReading {
        do {
            let known: ServiceReading? =
                switch self.service.driver(for: .status) {
                case .systemd(let unit): try await self.reading(ofUnit: unit)
                case .container(let engine, let name): try await self.reading(ofContainer: name, engine)
                case nil: nil
                }
            return if let known { await self.consideringShutdown(known) } else { try await self.status() }
        } catch {
            var reading = ServiceReading(isRunning: nil, "cannot be read: \(error.problem)")
            reading.failure = error.kind
            return reading
        }
    }

    /// Returns a sentence about a reading, with the end of the log if the process has exited.
    func text(of reading: ServiceReading) async -> String {
        let text = "the service '\(self.service.name)' \(reading.summary)"
        guard reading.hasExited == true else {
            return text
        }
        do {
            guard let log = try await self.log(), reading.state != .stopped || !LogExcerpt.showsPlainStop(log) else {
                return text
            }
            guard !reading.isCrashByKill else {
                return text + (LogExcerpt.causeOfKill(in: log).map { "; its log says: \($0)" } ?? "")
            }
            let excerpt = LogExcerpt.text(of: log)
            let isJournal = self.logsCommand?.first == "journalctl"
            guard !excerpt.isEmpty else {
                // The journal hides the lines that a user may not read.
                return "\(text); its log is empty" + (isJournal ? ", or needs sudo or the group 'systemd-journal'" : "")
            }
            let lacksOutput = isJournal && reading.unit?.logsElsewhere == true && !LogExcerpt.hasOwnOutput(in: log)
            let remark = lacksOutput ? "; its own output is not in the journal" : ""
            return "\(text)\(remark); its log ends: \(excerpt)"
        } catch {
            return "\(text); its log cannot be read: \(error.problem)"
        }
    }

    /// Returns a sentence about the previous process of a service that may be in a crash loop.
    ///
    /// A manager can restart it so fast that no probe comes between two processes.
    func lastExit(before reading: ServiceReading) async -> String? {
        guard reading.mayBeLooping, let restarts = reading.restarts, let log = try? await self.log() else {
            return nil
        }
        let excerpt = LogExcerpt.text(of: LogExcerpt.beforeLastStart(log))
        return "the previous process of the service '\(self.service.name)' exited (\(restarts) restarts)"
            + (excerpt.isEmpty ? "" : "; its log ends: \(excerpt)")
    }

    /// Returns the line of the log that best explains a failed start, or `nil` if there is none.
    package func causeInLog() async -> String? {
        (try? await self.log()).flatMap(LogExcerpt.cause)
    }

    /// Returns systemd's description of the unit, also if the service has its own status command.
    package func unit() async -> SystemdUnit? {
        guard let name = self.service.driver?.unit else {
            return nil
        }
        let reply = try? await self.run(SystemdUnit.command(showing: name), on: self.node.becoming(BecomeChoice.none))
        return reply.map { SystemdUnit(lines: $0.lines) }
    }

    /// Returns whether a socket unit listens, whose next client starts the service.
    package func hasActiveSocket(_ unit: SystemdUnit) async -> Bool {
        guard !unit.sockets.isEmpty else {
            return false
        }
        let command = ["systemctl", "is-active", "--"] + unit.sockets
        return (try? await self.run(command, on: self.node.becoming(BecomeChoice.none)))?.status == 0
    }

    /// Returns whether the unit's files may have a condition, by which systemd skips a start without an error.
    package func mayHaveCondition() async -> Bool {
        let command = ["systemctl", "cat", "--", self.service.driver?.unit ?? ""]
        guard let reply = try? await self.run(command, on: self.node.becoming(BecomeChoice.none)), reply.status == 0
        else {
            return true
        }
        return reply.lines.map { $0.drop(while: \.isWhitespace) }.contains {
            $0.hasPrefix("Condition") || $0.hasPrefix("ExecCondition")
        }
    }

    // MARK: State

    private func reading(ofUnit unit: String) async throws(NoReply) -> ServiceReading? {
        let lines = try await self.run(Self.dated + SystemdUnit.command(showing: unit), on: self.login(for: .status))
            .lines
        return SystemdUnit(lines: lines).reading(of: unit, at: String(lines.first ?? ""))
    }

    private func reading(ofContainer name: String, _ engine: ContainerEngine) async throws(NoReply) -> ServiceReading? {
        let (prefix, login) = (self.service.prefix(for: .status, on: self.node), self.login(for: .status))
        let reply = try await self.run(
            Self.dated + prefix + ContainerStatus.command(inspecting: name, with: engine),
            on: login
        )
        guard var status = reply.lines.last.flatMap(ContainerStatus.init) else {
            return reply.errors.lowercased().contains("no such container")
                ? ServiceReading(.missing, "is missing: \(engine.rawValue) has no container '\(name)'") : nil
        }
        var events: [Substring] = []
        if let command = status.eventsCommand(of: name, with: engine) {
            events = (try? await self.run(prefix + command, on: login))?.lines ?? []
            if engine == .podman {
                let answer = try? await self.run(prefix + ContainerStatus.command(askingWhoStopped: name), on: login)
                status.wasStoppedByUser = answer?.lines.last.flatMap { Bool(String($0)) }
            }
        }
        return status.reading(at: String(reply.lines[0]), events: events)
    }

    private func status() async throws(NoReply) -> ServiceReading {
        guard let command = self.service.commands[ServiceVerb.status.rawValue] else {
            return ServiceReading(isRunning: nil, "has no status command, so its state is unknown")
        }
        let wrapper = self.service.driver(for: .status)?.statusWrapper ?? []
        let reply = try await self.run(
            wrapper + self.service.prefix(for: .status, on: self.node) + command,
            on: self.readingLogin(for: .status)
        )
        switch reply.status {
        case 0: return ServiceReading(.running, "is running")
        // `pgrep` and `pidof` exit with 1, but so does a command that fails, such as `sudo`, which says why.
        case Self.notRunning,
            1 where reply.errors.isEmpty:
            return ServiceReading(isRunning: false, "is not running")
        default: return ServiceReading(isRunning: nil, "has a status command that failed: \(reply.failure)")
        }
    }

    /// The command that prints the end of the log.
    var logsCommand: [String]? {
        self.inventory.logsCommand(of: self.service.name, on: self.node) ?? self.service.driver?.logsCommand
    }

    private func log() async throws(NoReply) -> String? {
        guard let command = self.logsCommand else {
            return nil
        }
        let text = try await self.readLog(command, through: "tail -c \(Self.outputBytes)").output
        // A line that `tail` has cut could begin with the rest of a secret, which no mask recognizes.
        return text.utf8.count > Self.outputBytes / 2 ? String(text.drop { !$0.isNewline }) : text
    }

    /// Runs a command that prints the log, and a shell pipeline that shortens it on the host.
    func readLog(_ command: [String], through filter: String) async throws(NoReply) -> Reply {
        // Asking first avoids a refusal, which sudo reports to the administrator.
        let usesSudo = self.service.privilege(for: .start, on: self.node) == .sudo
        let sudo = usesSudo ? #"! sudo -n -l "$@" >/dev/null 2>&1 || set -- sudo -n "$@"; "# : ""
        let words = ["sh", "-c", #"\#(sudo)"$@" 2>&1 | \#(filter)"#, "logs"] + command
        return try await self.run(words, on: self.readingLogin(for: .start))
    }

    // MARK: Commands

    /// Returns the node with the user of a verb's command.
    func login(for verb: ServiceVerb) -> Node {
        self.node.becoming(self.service.become(for: verb, on: self.node).map(BecomeChoice.user) ?? BecomeChoice.none)
    }

    /// Returns the node with the user who reads the status or the log.
    ///
    /// That is the user of probes, unless the service uses sudo or is a container, which belongs to one user.
    private func readingLogin(for verb: ServiceVerb) -> Node {
        let isContainer = self.service.driver != nil && self.service.driver?.unit == nil
        return self.service.usesSudo == true || isContainer ? self.login(for: verb) : self.node
    }

    /// Runs a command, and masks every configured secret before its output is shortened.
    func run(_ words: [String], on node: Node) async throws(NoReply) -> Reply {
        let left = max(Milliseconds(ContinuousClock.now.duration(to: self.deadline)), Milliseconds(1))
        let facts = LiveProbeRunner.masking(
            self.runner.secrets.all,
            in: await self.runner.ask(revealing: .ssh(words), of: node, in: self.inventory, left)
        )
        guard case .int(let status) = facts["exit_status"], case .string(let output) = facts["stdout"],
            case .string(let errors) = facts["stderr"]
        else {
            throw NoReply(problem: LiveProbeRunner.failure(facts), kind: ProbeFailureKind(in: facts))
        }
        return Reply(status: status, output: output, errors: errors)
    }
}
