// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ControlAPI
import ControlService
import Logging
import RunCore
import RunPlan
import RunVocabulary
import SelfhealConfiguration
import SelfhealDaemon
import SelfhealEngine
import Synchronization
import SystemIO

/// Runs the daemon of `selfheal serve` in this process for one demo.
///
/// It must detect the failure by itself. Its log is shown live, and the demo waits for entries in it.
final class DemoDaemon: Sendable {
    /// The timeout for each stage, which allows for a slow human approval.
    private static let timeLimit = Duration.seconds(1_800)

    let control: ControlService
    private let work: Task<Void, any Error>
    private let entries: AsyncStream<LogEntry>
    private let clock: WallTime

    static func start(
        _ configuration: SelfhealConfiguration,
        _ runbook: Daemon.Runbook
    ) async throws -> DemoDaemon {
        do throws(EngineError) {
            let control = try await ControlService.open(
                configuration.withConsole,
                upgrade: .printing,
                exit: LiveSession.exitWithoutLease
            )
            return DemoDaemon(control, runbook)
        } catch {
            Terminal.printMessage(error.message)
            throw ExitCode.weFailed
        }
    }

    private init(_ control: ControlService, _ runbook: Daemon.Runbook) {
        let (entries, continuation) = AsyncStream.makeStream(of: LogEntry.self)
        let clock = WallTime()
        self.control = control
        self.entries = entries
        self.clock = clock
        let daemon = Daemon(
            control: control,
            runbooks: [runbook],
            dependencies: Daemon.Dependencies(
                logger: Logger(clock: control.engine.clock) { entry in
                    // The run's own timeline has the other events.
                    if !["run_began", "cleared", "run_ended"].contains(entry.event) {
                        Terminal.printMessage("[daemon] \(entry.message.printable)")
                    }
                    continuation.yield(entry)
                },
                observer: { _ in ProgressPrinter(isQuiet: false, isBrief: true) },
                nextRun: { RunNaming.fresh() }
            )
        )
        self.work = Task {
            let limit = Task {
                try await Task.sleep(for: Self.timeLimit)
                continuation.finish()
            }
            defer {
                limit.cancel()
                continuation.finish()
            }
            try await daemon.run()
        }
    }

    /// Waits until the daemon logs one of these events, such as `health` or `run_began`.
    func next(_ events: String...) async throws -> LogEntry {
        for await entry in self.entries where events.contains(entry.event) {
            return entry
        }
        Terminal.printMessage(
            "the daemon exited, or the demo timed out after \(Self.timeLimit); run 'selfheal lab status' to see "
                + "the cluster"
        )
        throw ExitCode.weFailed
    }

    func end() async {
        self.work.cancel()
        _ = await self.work.result
        await self.control.close()
    }
}

extension LogEntry {
    var run: RunID? {
        for member in self.subject where member.name == "run" {
            if case .string(let text) = member.value {
                return RunID(text)
            }
        }
        return nil
    }
}

extension ControlService {
    /// Lets demo users vote at each of the run's gates in turn.
    ///
    /// With `hasInteractiveUser`, the user at the terminal is asked too, and alone answers the gates that need only one vote.
    func approve(_ run: RunID, as people: [String], hasInteractiveUser: Bool) -> Task<Void, Never> {
        Task {
            var answered: Set<String> = []
            while !Task.isCancelled {
                try? await Task.sleep(for: .seconds(1))
                guard let machine = try? await self.engine.reach(run).machine() else {
                    continue
                }
                for gate in machine.openGates where !hasInteractiveUser || gate.gate.needed > 1 {
                    for person in people where answered.insert("\(gate.gate.step) \(person)").inserted {
                        let request = OperatorRequest.vote(
                            run: run.text,
                            step: gate.gate.step.text,
                            decision: .granted,
                            digest: gate.gate.digest,
                            comment: "demo user",
                            speakingFor: person
                        )
                        _ = try? await self.answer(request)
                    }
                }
            }
        }
    }
}
