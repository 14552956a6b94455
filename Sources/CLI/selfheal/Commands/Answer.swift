// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ControlAPI

struct Confirm: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "confirm",
        abstract: "Report that a manual step is done, or that you cannot do it.",
        discussion: """
            At a terminal and without --digest, it shows the instructions and asks for the step's inputs.
            The user who started the run may confirm. A confirmation is not an approval.
            """
    )

    @OptionGroup var gate: GateArguments

    @OptionGroup var vote: VoteOptions

    @Option(
        name: .customLong("input"),
        help: ArgumentHelp("A value that the step asks for. Repeat it for each input.", valueName: "name=value")
    )
    var inputs: [String] = []

    @Flag(help: "Report that you cannot do the step, which then fails.")
    var cannot = false

    @Flag(name: .shortAndLong, help: "Do not ask for confirmation.")
    var yes = false

    func validate() throws {
        guard try self.inputs.namedValues(of: "--input").isEmpty || !self.cannot else {
            throw ValidationError("--input has no effect with --cannot")
        }
    }

    func run() async throws {
        guard !self.cannot else {
            return try await self.vote.send(.cannotDo, to: self.gate.run, at: self.gate.step)
        }
        let prompt = VotePrompt(
            text: "Is it done?",
            declined: "The step is still open. If you cannot do it, add --cannot.",
            isConfirmed: self.yes
        )
        let inputs = try self.inputs.namedValues(of: "--input")
        try await self.vote.send(.done, to: self.gate.run, at: self.gate.step, inputs: inputs, prompt: prompt)
    }
}

struct Answer: AsyncParsableCommand {
    enum Choice: String, CaseIterable, ExpressibleByArgument {
        case retry
        case skip
        case abort
    }

    static let configuration = CommandConfiguration(
        commandName: "answer",
        abstract: "Retry or skip a failed step that is waiting for a decision, or abort.",
        discussion: """
            A retry leaves out the targets on which the command succeeded. 'selfheal show' prints the question and the answers that it offers.
            """
    )

    @Argument(help: ArgumentHelp("The run's id, or a prefix of it.", valueName: "run"))
    var id: String

    @Argument(help: "The decision.")
    var answer: Choice

    @Argument(help: "The failed step. It can be left out if only one question is open.")
    var step: String?

    @OptionGroup var vote: VoteOptions

    func run() async throws {
        let decision: OperatorRequest.VoteDecision =
            switch self.answer {
            case .retry: .retry
            case .skip: .skip
            case .abort: .abort
            }
        try await self.vote.send(decision, to: self.id, at: self.step)
    }
}
