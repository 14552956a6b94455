// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ControlAPI
import ControlService
import CurlTransfer
import Failover
import LiveProbes
import Probes
import ProjectFiles
import RunPlan
import RunReports
import RunVocabulary
import RunbookLanguage
import RunbookSource
import SSHClient
import SelfhealConfiguration
import SelfhealEngine

struct FailoverCommandLine: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "failover",
        abstract: "Show whether a Kafka failover is ready, or perform one of its steps manually.",
        discussion: """
            selfheal failover status
            selfheal failover unlock --holder 20261229-101502-3f9a
            To fail over, run builtin:multi_dc_failover, and for a planned move builtin:multi_dc_switchover. close-uncopied \
            takes the records that a move has left behind off the status. The other operations are those runbooks' steps, and are for \
            finishing a run that cannot be retried.
            Exit status: 0 on success, 1 if status finds a problem or an operation fails, 2 for wrong usage.
            """
    )

    private static let timeout = Milliseconds.minutes(1)

    @Argument(help: "The operation: status | \(FailoverCommand.usage)")
    var operation: [String] = ["status"]

    @Option(help: "The holder of the lock, which every operation but status and close-uncopied needs.")
    var holder: String?

    @OptionGroup var configuration: ConfigurationOption

    @Option(help: "The output format of status.")
    var format = OutputFormat.text

    func validate() throws {
        guard self.operation != ["status"] else {
            return
        }
        guard let command = FailoverCommand(self.operation) else {
            throw ValidationError("give one of: status | \(FailoverCommand.usage)")
        }
        if case .closeUncopied = command {
            return
        }
        guard self.holder?.isEmpty == false else {
            throw ValidationError("give the holder of the lock with --holder; 'selfheal failover status' shows it")
        }
    }

    func run() async throws {
        let configuration = try self.configuration.loadForReading()
        guard configuration.hasBuiltInFailover else {
            Terminal.printMessage(
                "this needs the brokers of two clusters, and a coordinator under multi_datacenter.coordination"
            )
            throw ExitCode.askedWrongly
        }
        let watched = configuration.watchedRunbooks.compactMap {
            RunbookFile.load($0.value).plan
        }
        let written =
            try watched.first(where: \.assessesFailover)
            ?? RunbookFile.loadOrExit(BuiltinPath.prefix + "multi_dc_failover")
        let plan = try PreparedRun.settle(written, by: configuration)
        let binding = RunbookFit.binding(of: plan, requestedBy: configuration.localPrincipal.name, configuration)
        let (prober, client, transfer) = (try SocketProber(), try SSHClient(), CurlTransfer())
        var runner = LiveProbeRunner(prober: prober, client: client, transfer: transfer, secrets: configuration.secrets)
        runner.failover = FailoverContext(
            of: binding,
            configuration,
            reading: StoreState(configuration: configuration).settingReader
        )
        runner.failover?.holder = self.holder
        var isOK = true
        do throws(FailoverProblem) {
            let site = try FailoverSite(runner, in: binding.inventory, timeout: Self.timeout)
            if let command = FailoverCommand(self.operation) {
                Terminal.printText(try await site.perform(command).joined(separator: "\n"))
            } else {
                isOK = await self.showStatus(of: site, configuration.failoverPair(or: binding.parameters))
            }
        } catch {
            Terminal.printMessage(error.message)
            isOK = false
        }
        await transfer.shutdown()
        await client.shutDown()
        await prober.shutdown()
        guard isOK else {
            throw ExitCode.negativeResult
        }
    }

    /// Returns whether there is no problem.
    private func showStatus(of site: FailoverSite, _ pair: (primary: String, secondary: String)) async -> Bool {
        let forward = Direction(from: pair.primary, to: pair.secondary, site.settings)
        let direction = (try? await site.active()) == pair.secondary ? forward.reversed : forward
        let isReturn = await !site.isMirrored(direction)
        let found = await site.assess(direction, isReturn: isReturn)
        let obstacles = found.obstacles.map(\.text)
        // After a failover, the mirror back runs only during the failback, which holds the lock.
        let isCopying = (!isReturn || found.lock != nil) && !found.isHandedOver
        let canary =
            isReturn || found.lock != nil || found.loss == nil ? nil : await site.testWrites(to: direction.target)
        let problems =
            (found.isSourcePortOpen ? [] : ["No broker of \(direction.source) can be reached."])
            + (found.risks + [canary].compactMap { $0 }).filter { isCopying || !$0.kind.concernsCopying }.map(\.text)
        let loss = isCopying ? found.loss : nil
        let losses = (try? await site.openLosses(direction)) ?? []
        let uncopied = losses.contains { $0.uncopied == found.uncopied } ? nil : found.uncopied
        let copy = isReturn && found.isCoordinatorRead && found.lock == nil ? [direction.missingCopy] : []
        let skips = loss?.skips.lines(withBounds: false) ?? []
        let notes =
            copy + skips + found.notes + [uncopied?.text(of: direction.target)].compactMap { $0 } + losses.map(\.text)
        let switchover = try? await site.lastSwitchover()
        switch self.format {
        case .text:
            let move = isReturn ? "failback" : "failover"
            let state =
                !obstacles.isEmpty
                ? "cannot start"
                : problems.isEmpty ? "has no known problem" : "has \(problems.count.counted("problem"))"
            let headline =
                found.isHandedOver
                ? "A \(move) to \(direction.target) is running or has stopped halfway. Clients may be using it."
                : "\(direction.source) is active. A \(move) to \(direction.target) \(state)."
            let lines =
                [headline]
                + (obstacles + problems).map { "- \($0)" } + (loss.map { [$0.text] } ?? []) + notes
                + [
                    switchover.map { "The last planned move, to \($0.to), succeeded at \(CalendarText.utc($0.at))." }
                        ?? "No planned move is recorded. To practise one: selfheal run builtin:multi_dc_switchover --param to=\(direction.target)",
                    "The witnesses, the fence and the clients are checked by: selfheal run builtin:multi_dc_\(move) --dry-run"
                        + (isReturn && direction == forward ? " --param to=\(direction.target)" : ""),
                ]
            Terminal.printText(lines.joined(separator: "\n"))
        case .json:
            func list(_ texts: [String]) -> JSON { .array(texts.map { .string($0) }) }
            let json: JSON = [
                "active": .string(direction.source), "lock": found.lock.map { .string($0) } ?? .null,
                "obstacles": list(obstacles), "problems": list(problems), "notes": list(notes),
                "missing_records": loss?.missing.map { .int($0) } ?? .null,
                "estimated_records": loss?.estimated.map { .int($0) } ?? .null,
                "uncopied": found.uncopied.flatMap { try? JSONEncoding.encode($0.ranges) } ?? .null,
                "left_behind": .array(
                    losses.map {
                        [
                            "cluster": .string($0.cluster),
                            "ranges": (try? JSONEncoding.encode($0.uncopied.ranges)) ?? .null,
                            "exports": list($0.exports),
                        ]
                    }
                ),
                "ignored_topics": list(found.measurement?.ignoredTopics ?? []),
                "last_switchover": switchover.map { ["to": .string($0.to), "at": .int($0.at.milliseconds)] } ?? .null,
            ]
            Terminal.output(json.prettyText)
        }
        return obstacles.isEmpty && problems.isEmpty
    }
}
