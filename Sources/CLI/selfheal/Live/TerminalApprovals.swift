// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import ControlService
import Foundation
import Glibc
import RunCore
import RunPlan
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import SocketAPI

/// Prompts the user at the terminal when a gate opens that they may answer.
struct TerminalApprovals {
    private static let interval = Duration.milliseconds(200)

    let run: RunID
    /// The user at the terminal.
    let person: Principal
    /// Returns the run's current state.
    let machine: @Sendable () async -> RunMachine?
    let answer: @Sendable (OperatorRequest) async throws -> OperatorAnswer

    init(
        run: RunID,
        person: Principal,
        machine: @escaping @Sendable () async -> RunMachine?,
        answer: @escaping @Sendable (OperatorRequest) async throws -> OperatorAnswer
    ) {
        self.run = run
        self.person = person
        self.machine = machine
        self.answer = answer
    }

    /// Creates an instance for a run that this process executes.
    init(control: ControlService, run: RunID) {
        self.init(
            run: run,
            person: control.engine.configuration.localPrincipal,
            machine: { try? await control.engine.reach(run).machine() },
            answer: { try await control.answer($0) }
        )
    }

    /// Starts prompting.
    ///
    /// Returns `nil` if the session is not interactive, in which case approvers use `selfheal approve`.
    func start() -> Task<Void, Never>? {
        guard Terminal.isInteractive else {
            return nil
        }
        return Task { await self.watch() }
    }

    private func gates() async -> [Gate] {
        await self.machine()?.openGates.map(\.gate) ?? []
    }

    private func watch() async {
        var asked: Set<StepKey> = []
        while !Task.isCancelled {
            if let gate = await self.gates().first(where: { !asked.contains($0.step) }) {
                asked.insert(gate.step)
                await self.ask(gate)
            }
            try? await Task.sleep(for: Self.interval)
        }
    }

    private func ask(_ gate: Gate) async {
        guard gate.kind != .approval || self.person.isListed else {
            Terminal.printMessage(
                "you are not listed under 'people:' in the configuration; an approver must run 'selfheal approve'"
            )
            return
        }
        let user = Person(name: self.person.name, roles: self.person.roles)
        guard gate.kind == .approval || gate.from.isEmpty || gate.from.contains(where: user.fits) else {
            return
        }
        if let binding = await self.machine()?.binding {
            Terminal.printMessage(RequestSummary(of: binding).text)
        }
        let watcher = Task { await self.endPromptWhenClosed(gate.step) }
        defer {
            watcher.cancel()
            Terminal.endPrompt()
        }
        do {
            guard let answer = await self.decision(at: gate),
                let decision = OperatorRequest.VoteDecision(rawValue: answer.rawValue),
                let inputs = answer.takesInputs ? await self.inputs(of: gate) : [:]
            else {
                Terminal.printMessage(
                    gate.kind == .approval
                        ? "not answered; to approve later, run 'selfheal approve \(gate.approveArguments(in: self.run))'"
                        : "not answered. \(gate.commands(in: self.run).joined(separator: ". "))"
                )
                return
            }
            let request = OperatorRequest.vote(
                run: self.run.text,
                step: gate.step.text,
                decision: decision,
                digest: gate.digest,
                comment: decision.isAboutApproval ? "at the terminal" : "",
                speakingFor: nil,
                inputs: inputs
            )
            let reply = try await self.answer(request)
            if !reply.isDone {
                Terminal.printMessage(reply.text)
            }
        } catch {
            Terminal.printMessage(EngineError(describing: error).message)
        }
    }

    /// Prompts until the user types one of the gate's answers, and returns `nil` if they give up.
    private func decision(at gate: Gate) async -> Vote.Decision? {
        let words = gate.answers.map(\.typedWord)
        let question =
            switch gate.kind {
            case .approval: "Approve '\(gate.name)' as \(self.person.name)?"
            case .manualStep: "Is '\(gate.name)' done?"
            case .failure: "How should '\(gate.name)' continue?"
            }
        var plea = ""
        while !Task.isCancelled {
            Terminal.prompt("\(plea)\(question) [\(words.joined(separator: "/"))] ")
            guard let typed = await Self.readLine()?.lowercased().filter({ !$0.isWhitespace }) else {
                return nil
            }
            if let index = words.firstIndex(where: { $0 == typed || $0.prefix(1) == typed }) {
                return gate.answers[index]
            }
            let others = gate.kind == .approval ? "other approvers" : "another operator"
            let choices = words.map { "'\($0)'" }.joined(separator: " or ")
            plea = "Please answer \(choices), or press Ctrl-D to leave it to \(others). "
        }
        return nil
    }

    /// Prompts for the gate's inputs until each is valid, and returns `nil` if the user gives up.
    ///
    /// The user types the values of earlier approvers too, because those may have voted after the question was shown.
    private func inputs(of gate: Gate) async -> [String: String]? {
        var values: [String: String] = [:]
        for input in gate.inputs {
            let question = QuestionInput(
                name: input.name,
                expectation: input.type.expectation,
                values: input.type.values,
                defaultText: input.defaultText,
                agreedText: nil
            )
            while values[input.name] == nil {
                let typed = await [question].values(given: [:]) { prompt in
                    Terminal.prompt(prompt)
                    return await Self.readLine()
                }
                guard let text = typed?[input.name], !Task.isCancelled else {
                    return nil
                }
                do throws(InputProblem) {
                    values[input.name] = try input.value(of: text).value.text
                } catch {
                    Terminal.endPrompt()
                    Terminal.printMessage(error.message)
                }
            }
        }
        return values
    }

    /// Withdraws the prompt when other approvers have closed the gate.
    private func endPromptWhenClosed(_ step: StepKey) async {
        while !Task.isCancelled {
            try? await Task.sleep(for: Self.interval)
            if await !self.gates().contains(where: { $0.step == step }) {
                Terminal.endPrompt()
                return
            }
        }
    }

    /// Reads one line on a dedicated thread, so that waiting for input blocks nothing else.
    private static func readLine() async -> String? {
        await withCheckedContinuation { continuation in
            Thread.detachNewThread {
                continuation.resume(returning: Swift.readLine())
            }
        }
    }
}

extension Vote.Decision {
    /// The word that a user types at the prompt.
    fileprivate var typedWord: String {
        switch self {
        case .granted: "yes"
        case .denied: "no"
        case .cannotDo: "cannot"
        case .done, .retry, .skip, .abort: self.rawValue
        }
    }
}

extension ControlService {
    /// Performs a request as the user of this process.
    func answer(_ request: OperatorRequest) async throws -> OperatorAnswer {
        try await OperatorAnswer { try await self.perform(request, as: self.engine.configuration.localPrincipal) }
    }
}
