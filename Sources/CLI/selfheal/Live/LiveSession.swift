// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ControlAPI
import ControlService
import Dispatch
import Glibc
import ProjectFiles
import RunCore
import RunPlan
import RunReports
import RunStorage
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import SocketAPI

/// Executes one run in the foreground, with its own engine, live progress, Ctrl-C handling and approvals at the
/// terminal.
struct LiveSession {
    let control: ControlService
    private let printer: ProgressPrinter
    /// The longest that the end of a run waits for notifications that have no result yet.
    private static let deliveryTimeout = Milliseconds.seconds(10)

    /// The longest that the end of a run waits for the conversion of older runs.
    private static let conversionTime = Milliseconds.seconds(2)

    var engine: Engine {
        self.control.engine
    }

    /// Ends a command whose engine has lost the lease of a shared store.
    @Sendable static func exitWithoutLease(_ reason: String) {
        Terminal.printMessage("\(reason); a daemon or 'selfheal resume' continues the unfinished runs")
        _exit(ExitCode.weFailed.rawValue)
    }

    /// Makes this process the store's engine.
    ///
    /// If a daemon turns out to hold the store, `submit` is called once it is ready, and throws the run's exit status.
    static func open(
        _ configuration: SelfhealConfiguration,
        isQuiet: Bool,
        showsExpressions: Bool = false,
        orSubmit submit: (() async throws -> Void)? = nil
    ) async throws -> LiveSession {
        do throws(EngineError) {
            let control = try await ControlService.open(configuration, upgrade: .printing, exit: Self.exitWithoutLease)
            control.engine.reportTracing { _, message in Terminal.printMessage(message) }
            return LiveSession(
                control: control,
                printer: ProgressPrinter(isQuiet: isQuiet, showsExpressions: showsExpressions)
            )
        } catch {
            let client = OperatorClient(configuration: configuration) { Terminal.printMessage($0) }
            if error.isHeld, let submit, await client.waitForDaemon() {
                try await submit()
                return try await self.open(configuration, isQuiet: isQuiet, showsExpressions: showsExpressions)
            }
            Terminal.printMessage(error.message)
            if error.isHeld,
                configuration.storePostgres == nil || StoreState(configuration: configuration).engine != nil
            {
                Terminal.printMessage("help: \(await StoreState(configuration: configuration).holder())")
            }
            throw ExitCode.weFailed
        }
    }

    /// Refuses to start a runbook that has an interrupted run.
    ///
    /// That run may have commands in flight, and would later resume from stale state.
    func refuseIfInterrupted(of runbook: String, inCluster home: String?) async throws {
        let unfinished: [RunSummary]
        let others: [RunSummary]
        let doubtful: LeftInDoubt?
        do {
            unfinished = try await self.engine.unfinished()
            others = try await self.engine.runs(unfinished.filter { $0.runbook == runbook }, inCluster: home)
            doubtful = try await self.engine.leftInDoubt(by: runbook, inCluster: home).first
        } catch {
            try await self.fail(error)
        }
        for other in unfinished where !others.contains(other) {
            let what = "run \(other.id) of '\(other.runbook)' was interrupted"
            Terminal.printMessage("\(what); continue it with 'selfheal resume \(other.id)'")
        }
        guard let first = others.first else {
            guard let doubtful else {
                return
            }
            Terminal.printMessage(doubtful.text)
            Terminal.printMessage("help: \(ControlFailure.settleFirst)")
            await self.control.close()
            throw ExitCode.askedWrongly
        }
        let ids = others.map(\.id).joined(separator: ", ")
        let refusal = await self.engine.refusal(
            .invalid,
            "'\(runbook)' has unfinished runs: \(ids)",
            help: "continue with 'selfheal resume \(first.id)', stop with 'selfheal cancel \(first.id)', or "
                + ControlFailure.anyway,
            behind: others.map { RunID($0.id) }
        )
        Terminal.printMessage(refusal.text)
        Terminal.printMessage("help: \(refusal.help ?? "")")
        await self.control.close()
        throw ExitCode.askedWrongly
    }

    /// Creates a run; `holds` is `nil` if the binding already has the operator's choices.
    func begin(_ binding: RunBinding, text: String, holds: HoldChoices? = nil) async throws {
        var binding = binding
        do {
            if let holds {
                binding = try await self.engine.binding(binding, under: holds)
            }
            try await self.engine.create(binding, source: text)
        } catch let failure as ControlFailure {
            await self.control.close()
            try failure.exit()
        } catch {
            try await self.fail(error)
        }
        Terminal.printMessage("run \(binding.run): \(binding.plan.title)")
        for notice in binding.overriddenHolds {
            Terminal.printMessage(notice)
        }
    }

    /// Returns the named run, or else the only unfinished run.
    func runToResume(_ prefix: String?) async throws -> RunID {
        do {
            if let prefix {
                return try await self.engine.findRun(prefix)
            }
            let unfinished = try await self.engine.unfinished()
            switch unfinished.count {
            case 1: return RunID(unfinished[0].id)
            case 0: Terminal.printMessage("there is no unfinished run to resume")
            default:
                let ids = unfinished.map(\.id).joined(separator: ", ")
                Terminal.printMessage("several runs are unfinished; name one of \(ids)")
            }
        } catch {
            try await self.fail(error)
        }
        await self.control.close()
        throw ExitCode.negativeResult
    }

    /// Ends the pause of a run that the user has named, and exits if the run is paused and was not named.
    func unpause(_ run: RunID, isNamed: Bool, skipping: Bool) async throws {
        // A journal that cannot be read is reported when the run is driven.
        guard let machine = try? await self.engine.reach(run).machine(), machine.outcome == nil else {
            return
        }
        let pause = machine.pause
        let isRestored = isNamed ? (try? await self.engine.store.awaitsResume(run)) ?? false : false
        let hasStarted = (try? await self.engine.start(of: run)) != nil
        guard skipping || isRestored && hasStarted || pause?.isOnlyFrozen == false else {
            return
        }
        let refusal = "run \(run) is paused: \(pause?.text ?? ""). \(pause?.remedy(for: run) ?? "")"
        let answer =
            isNamed ? try await self.control.answer(.resume(run: run.text, skips: skipping)) : .refused(refusal)
        Terminal.printMessage(answer.text.printableLines)
        guard answer.isDone else {
            await self.control.close()
            throw ExitCode.negativeResult
        }
    }

    /// Drives the run to its end and exits with its status.
    ///
    /// With `despiteDoubt`, the run starts even if an earlier run left a step in doubt.
    func finish(_ run: RunID, despiteDoubt: Bool = false) async throws {
        await StoreState(configuration: self.engine.configuration).printFreezeNotice()
        self.engine.startConversion()
        let interrupts = self.listenForInterrupts(run)
        let asking = TerminalApprovals(control: self.control, run: run).start()
        let stepping = TerminalPauses(
            run: run,
            machine: { [engine = self.engine] in try? await engine.reach(run).machine() },
            answer: { [control = self.control] in try await control.answer($0) }
        ).start()
        defer {
            for interrupt in interrupts {
                interrupt.cancel()
            }
            asking?.cancel()
            stepping?.cancel()
        }
        do {
            if let start = try await self.engine.start(of: run) {
                self.printer.count(from: start)
            }
            let outcome = try await self.engine.drive(run, observer: self.printer, despiteDoubt: despiteDoubt)
            Terminal.endPrompt()
            let left = try await self.engine.doubts(leftBy: run)
            let queued = await self.engine.finishDeliveries(within: Self.deliveryTimeout)
            await self.engine.endConversion(within: Self.conversionTime)
            await self.control.close()
            Terminal.output("\(run) \(outcome.rawValue)")
            Terminal.printMessage("for details: selfheal show \(run)")
            if let trace = self.engine.traceID(of: run) {
                Terminal.printMessage("trace id: \(trace)")
            }
            for (channel, count) in queued.sorted(by: { $0.key < $1.key }) {
                Terminal.printMessage(
                    "still queued for channel '\(channel)': \(count.counted("notification")); the next 'selfheal serve', "
                        + "'run' or 'resume' continues the delivery (see 'selfheal notify queue')"
                )
            }
            if let failure = self.engine.silences.failure {
                Terminal.printMessage("warning: \(failure)")
            }
            if let left {
                Terminal.printMessage(left.text)
            }
            if outcome != .succeeded, outcome != .notNeeded {
                throw ExitCode.negativeResult
            }
        } catch let code as ExitCode {
            throw code
        } catch {
            Terminal.printMessage(
                "run \(run) was interrupted; fix the cause, then continue it with 'selfheal resume \(run)'"
            )
            try await self.fail(error)
        }
    }

    private func fail(_ error: any Error) async throws -> Never {
        let described = EngineError(describing: error)
        Terminal.printMessage(described.message)
        await self.control.close()
        throw described.isAnswer ? ExitCode.negativeResult : ExitCode.weFailed
    }

    /// Installs the signal handlers.
    ///
    /// The first Ctrl-C cancels the run and lists the commands in flight. The second exits and leaves the run to be
    /// resumed.
    private func listenForInterrupts(_ run: RunID) -> [any DispatchSourceSignal] {
        Interrupts.listen { [control = self.control] in
            let request = OperatorRequest.cancel(run: run.text, because: "Ctrl-C")
            let answer = try? await control.answer(request)
            return "\(answer?.text ?? "the run cannot be cancelled now"); press Ctrl-C again to exit without waiting"
        } leave: {
            "the run was interrupted; continue it with 'selfheal resume \(run)'"
        }
    }
}
