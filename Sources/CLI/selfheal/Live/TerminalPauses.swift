// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import Glibc
import RunActions
import RunCore
import RunVocabulary
import SelfhealEngine
import SocketAPI

/// Prompts the user at the terminal when a run pauses to ask about its next command.
struct TerminalPauses {
    private static let interval = Duration.milliseconds(100)

    let run: RunID
    let machine: @Sendable () async -> RunMachine?
    let answer: @Sendable (OperatorRequest) async throws -> OperatorAnswer

    /// Starts prompting, or returns `nil` if the session is not interactive.
    func start() -> Task<Void, Never>? {
        guard Terminal.isInteractive else {
            return nil
        }
        return Task {
            var asked: PauseReport?
            while (try? await Task.sleep(for: Self.interval)) != nil {
                let question = await self.question()
                if let question, question.since != asked?.since || question.pauses != asked?.pauses {
                    await self.ask(question)
                }
                asked = question
            }
        }
    }

    /// Returns the pause if it only asks about commands; an open gate has the terminal first.
    private func question() async -> PauseReport? {
        guard let machine = await self.machine(), machine.openGates.isEmpty, let report = machine.pause else {
            return nil
        }
        return report.pauses.allSatisfy { $0.cause == .step || $0.isQuestion } ? report : nil
    }

    private func ask(_ question: PauseReport) async {
        defer { Terminal.endPrompt() }
        // A line that was typed ahead must not release a command that the user has not seen.
        tcflush(STDIN_FILENO, TCIFLUSH)
        while true {
            let skip = question.offersSkip ? "skip/" : ""
            Terminal.prompt(question.asksToSend ? "Send it? [yes/\(skip)cancel] " : "Continue? [yes/cancel] ")
            guard let line = await self.readLine(during: question) else {
                return
            }
            Terminal.endPrompt()
            let since = question.since.milliseconds
            switch line.lowercased() {
            case "y", "yes": return await self.send(.resume(run: self.run.text, since: since))
            case "s" where question.offersSkip, "skip" where question.offersSkip:
                return await self.send(.resume(run: self.run.text, skips: true, since: since))
            case "c", "cancel": return await self.send(.cancel(run: self.run.text, because: "at the terminal"))
            default: continue
            }
        }
    }

    private func send(_ request: OperatorRequest) async {
        do {
            let answer = try await self.answer(request)
            if !answer.isDone {
                Terminal.printMessage(answer.text.printableLines)
            }
        } catch {
            Terminal.printMessage(EngineError(describing: error).message)
        }
    }

    /// Returns a line, or `nil` at the end of the input or once the question was answered elsewhere.
    private func readLine(during question: PauseReport) async -> String? {
        var input = pollfd(fd: STDIN_FILENO, events: Int16(POLLIN), revents: 0)
        while poll(&input, 1, 0) <= 0 {
            guard (try? await Task.sleep(for: Self.interval)) != nil, await self.question()?.pauses == question.pauses
            else {
                return nil
            }
        }
        return Swift.readLine()
    }
}
