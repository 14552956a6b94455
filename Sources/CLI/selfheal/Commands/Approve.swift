// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ControlAPI

struct Approve: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "approve",
        abstract: "Approve a run that is waiting at a gate.",
        discussion: """
            At a terminal and without --digest, it shows the question and asks you to confirm. The vote is for that question only.
            You are identified by your user on this machine, mapped in the configuration's 'people:'.
            """
    )

    @OptionGroup var gate: GateArguments

    @OptionGroup var vote: VoteOptions

    @Option(
        name: .customLong("input"),
        help: ArgumentHelp("A value that the gate asks for. Repeat it for each input.", valueName: "name=value")
    )
    var inputs: [String] = []

    @Flag(name: .shortAndLong, help: "Do not ask for confirmation.")
    var yes = false

    func validate() throws {
        _ = try self.inputs.namedValues(of: "--input")
    }

    func run() async throws {
        let prompt = VotePrompt(
            text: "Approve?",
            declined: "No vote was cast. To deny the request, use 'selfheal deny'.",
            isConfirmed: self.yes
        )
        let inputs = try self.inputs.namedValues(of: "--input")
        try await self.vote.send(.granted, to: self.gate.run, at: self.gate.step, inputs: inputs, prompt: prompt)
    }
}

struct Deny: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "deny",
        abstract: "Deny a run that is waiting at a gate. One denial closes the gate."
    )

    @OptionGroup var gate: GateArguments

    @OptionGroup var vote: VoteOptions

    func run() async throws {
        try await self.vote.send(.denied, to: self.gate.run, at: self.gate.step)
    }
}
