// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ControlAPI
import ControlService
import Dispatch
import Glibc
import RunCore
import RunPlan
import RunPorts
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import SocketAPI
import Synchronization

/// Follows a run that the store's daemon executes.
///
/// The daemon owns the run, which continues even if this process exits.
final class RemoteSession: Sendable {
    private let configuration: SelfhealConfiguration
    private let line: OperatorClient
    private let printer: ProgressPrinter
    /// The run's state, rebuilt from its events, or `nil` until the run starts.
    private let machine: Mutex<RunMachine?> = Mutex(nil)

    init(_ configuration: SelfhealConfiguration, isQuiet: Bool, showsExpressions: Bool = false) {
        self.configuration = configuration
        self.line = OperatorClient(configuration: configuration) { Terminal.printMessage($0) }
        self.printer = ProgressPrinter(isQuiet: isQuiet, showsExpressions: showsExpressions)
    }

    /// The resources to cancel when the session stops following the run.
    private struct ViewerTasks {
        var interrupts: [any DispatchSourceSignal] = []
        var asking: Task<Void, Never>?
        var stepping: Task<Void, Never>?

        func leave() {
            for interrupt in self.interrupts {
                interrupt.cancel()
            }
            self.asking?.cancel()
            self.stepping?.cancel()
        }
    }

    /// Returns whether a daemon owns the store.
    ///
    /// Only a daemon answers the `why` request. A caller who may not ask must assume that there is one.
    func isWatched() async -> Bool {
        let answer = try? await self.line.send(.why(runbook: nil))
        return answer?.isDone == true || answer?.failure?.kind == .forbidden
    }

    /// Submits the run to the store's daemon and follows it to its end.
    ///
    /// Returns without doing anything if no daemon is running.
    ///
    /// - Throws: The run's exit status.
    func submit(_ request: StartRunRequest) async throws {
        try await DaemonSetup.requireSameVersion(asDaemonOf: self.configuration)
        var viewerTasks = ViewerTasks()
        defer { viewerTasks.leave() }
        var isTaken = true
        do {
            let isThere = try await self.line.follow(request) { update in
                isTaken = try self.handleUpdate(update, &viewerTasks)
                return isTaken
            }
            guard isThere, isTaken else {
                return
            }
            let hint = "'selfheal show \(self.run)'"
            Terminal.printMessage(
                "the daemon stopped sending progress, because this terminal was too slow; run \(self.run) "
                    + "continues, see \(hint)"
            )
            throw ExitCode.weFailed
        } catch let code as ExitCode {
            throw code
        } catch {
            Terminal.printMessage(EngineError(describing: error).message)
            if self.machine.withLock({ $0 != nil }) {
                Terminal.printMessage(
                    "run \(self.run) is not cancelled: it is in the store, and the next 'selfheal serve' resumes it; "
                        + "follow it with 'selfheal show \(self.run)'"
                )
            }
            throw ExitCode.weFailed
        }
    }

    /// Handles an update, and returns whether the engine accepts runs.
    private func handleUpdate(_ update: RunProgress, _ viewerTasks: inout ViewerTasks) throws -> Bool {
        switch update {
        case .began(let binding, let notice):
            // A request that starts again is a new run.
            viewerTasks.asking?.cancel()
            viewerTasks.stepping?.cancel()
            self.began(binding, notice)
            if viewerTasks.interrupts.isEmpty {
                viewerTasks.interrupts = self.listenForInterrupts()
            }
            viewerTasks.asking = self.approvals(of: binding.run).start()
            viewerTasks.stepping = TerminalPauses(
                run: binding.run,
                machine: { self.machine.withLock { $0 } },
                answer: { try await self.line.send($0) }
            ).start()
        case .happened(let kind, let moment, let body):
            try self.happened(EventRecord(kind: kind, at: moment, body: Array(body.utf8)))
        case .printed(let effect, let isError, let text):
            self.printer.printed(CommandOutput(effect: effect, isError: isError, text: text), in: self.run)
        case .ended(let outcome, let doubt):
            Terminal.endPrompt()
            try self.end(outcome, doubt)
        case .stopped(let reason):
            Terminal.endPrompt()
            Terminal.printMessage("run \(self.run) was interrupted and needs an operator: \(reason)")
            throw ExitCode.weFailed
        case .refused(let refusal):
            guard refusal.kind != .noDaemon else {
                return false
            }
            Terminal.printMessage(refusal.text)
            if let help = refusal.help {
                Terminal.printMessage("help: \(help)")
            }
            throw refusal.kind == .invalid ? ExitCode.askedWrongly : ExitCode.negativeResult
        }
        return true
    }

    private var run: RunID {
        self.machine.withLock { $0?.binding.run } ?? "none"
    }

    // MARK: Updates

    private func began(_ binding: RunBinding, _ notice: String?) {
        self.machine.withLock { $0 = RunMachine(binding: binding) }
        self.printer.reset()
        Terminal.printMessage("run \(binding.run): \(binding.plan.title)")
        Terminal.printMessage(
            "the daemon executes this run; Ctrl-C cancels it, and it continues if this terminal closes"
        )
        if let notice {
            Terminal.printMessage(notice)
        }
    }

    /// Applies an event to the local state machine, which derives the same effects as the daemon's.
    private func happened(_ record: EventRecord) throws {
        let event = try RunEvent(record)
        let effects = try self.machine.withLock { try $0?.handle(event) } ?? []
        self.printer.happened(event, in: self.run)
        for effect in effects {
            self.printer.decided(effect, at: event.moment, in: self.run)
        }
    }

    private func end(_ outcome: RunOutcome, _ doubt: String?) throws -> Never {
        Terminal.output("\(self.run) \(outcome.rawValue)")
        Terminal.printMessage("for details: selfheal show \(self.run)")
        if let doubt {
            Terminal.printMessage(doubt)
        }
        throw outcome == .succeeded || outcome == .notNeeded ? ExitCode.success : ExitCode.negativeResult
    }

    // MARK: Approvers

    private func approvals(of run: RunID) -> TerminalApprovals {
        TerminalApprovals(
            run: run,
            person: self.configuration.localPrincipal,
            machine: { self.machine.withLock { $0 } },
            answer: { try await self.line.send($0) }
        )
    }

    /// Installs the signal handlers.
    ///
    /// The first Ctrl-C cancels the run. A second Ctrl-C or SIGTERM detaches from it.
    private func listenForInterrupts() -> [any DispatchSourceSignal] {
        Interrupts.listen {
            let answer = try? await self.line.send(.cancel(run: self.run.text, because: "Ctrl-C"))
            return "\(answer?.text ?? "the run cannot be cancelled now"); press Ctrl-C again to detach"
        } leave: {
            let run = self.run
            return
                "run \(run) continues; follow it with 'selfheal show \(run)', or stop it with 'selfheal cancel \(run)'"
        }
    }
}
