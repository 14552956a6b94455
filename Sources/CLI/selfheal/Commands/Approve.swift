// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ControlAPI
import Glibc
import RunCore
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import SocketAPI

/// The arguments that `approve` and `deny` share.
struct VoteArguments: ParsableArguments {
    @Argument(help: "The run's id, or a prefix of it.")
    var run: String

    @Argument(help: "The gate's step. It can be left out if only one gate is open.")
    var step: String?

    @Option(help: "The digest printed with the question. The vote counts only if the question is still the same.")
    var digest: String?

    @Option(
        name: [.customLong("comment"), .customLong("reason"), .customLong("because")],
        help: "The reason, which is recorded in the journal."
    )
    var comment = ""

    @Option(
        name: .customLong("as"),
        help: "Act as another user. Needs 'security.speak_for_others', which the lab sets."
    )
    var other: String?

    @OptionGroup var configuration: ConfigurationOption

    func validate() throws {
        if let digest = self.digest, digest.count < Gate.shortDigestLength {
            throw ValidationError(
                "--digest needs at least \(Gate.shortDigestLength) digits; copy it from the approval request"
            )
        }
    }

    func send(
        _ decision: OperatorRequest.VoteDecision,
        digest: String?,
        inputs: [String: String] = [:],
        _ configuration: SelfhealConfiguration
    ) async throws {
        let vote = OperatorRequest.vote(
            run: self.run,
            step: self.step,
            decision: decision,
            digest: digest,
            comment: self.comment,
            speakingFor: self.other,
            inputs: inputs
        )
        let answer = try await OperatorOptions.answer(configuration) { line throws(EngineError) in
            try await line.send(vote)
        }
        Terminal.output(answer.text.printableLines)
    }
}

struct Approve: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "approve",
        abstract: "Approve a run that is waiting at a gate.",
        discussion: """
            At a terminal and without --digest, it shows the question and asks you to confirm. The vote is for that question only.
            You are identified by your user on this machine, mapped in the configuration's 'people:'.
            """
    )

    @OptionGroup var vote: VoteArguments

    @Option(
        name: .customLong("input"),
        help: ArgumentHelp("A value that the gate asks for. Repeat it for each input.", valueName: "name=value")
    )
    var inputs: [String] = []

    @Flag(name: .shortAndLong, help: "Do not ask for confirmation.")
    var yes = false

    func validate() throws {
        _ = try self.givenInputs()
    }

    private func givenInputs() throws -> [String: String] {
        var values: [String: String] = [:]
        for word in self.inputs {
            let parts = word.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
            guard parts.count == 2 else {
                throw ValidationError("--input needs NAME=VALUE, not '\(word)'")
            }
            guard values.updateValue(parts[1], forKey: parts[0]) == nil else {
                throw ValidationError("--input \(parts[0]) is given twice")
            }
        }
        return values
    }

    func run() async throws {
        let configuration = try self.vote.configuration.loadForOperator()
        var digest = self.vote.digest
        var inputs = try self.givenInputs()
        if digest == nil, Terminal.isInteractive {
            (digest, inputs) = try await self.showQuestion(configuration, given: inputs)
        }
        try await self.vote.send(.granted, digest: digest, inputs: inputs, configuration)
        await StoreState(configuration: configuration).printFreezeNotice()
    }

    /// Shows the open question, asks for the inputs and for confirmation, and returns the question's digest and the inputs.
    private func showQuestion(
        _ configuration: SelfhealConfiguration,
        given: [String: String]
    ) async throws -> (String?, [String: String]) {
        let request = OperatorRequest.question(run: self.vote.run, step: self.vote.step)
        let question = try await OperatorOptions.answer(configuration) { line throws(EngineError) in
            try await line.send(request)
        }
        Terminal.printMessage(question.text.printableLines)
        // A shell makes a typed command the leader of the foreground process group. A command in a script is not, and must not block.
        guard !self.yes, tcgetpgrp(STDIN_FILENO) == getpid() else {
            return (question.digest, given)
        }
        func ask(_ prompt: String) -> String? {
            Terminal.write(prompt, to: STDERR_FILENO)
            return readLine()
        }
        guard let inputs = await (question.inputs ?? []).values(given: given, ask: ask),
            ["y", "yes"].contains(ask("Approve? [yes/no] ")?.lowercased().filter { !$0.isWhitespace })
        else {
            Terminal.printMessage("No vote was cast. To refuse the request, use 'selfheal deny'.")
            throw ExitCode.negativeResult
        }
        return (question.digest, inputs)
    }
}

struct Deny: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "deny",
        abstract: "Deny a run that is waiting at a gate. One denial closes the gate."
    )

    @OptionGroup var vote: VoteArguments

    func run() async throws {
        try await self.vote.send(.denied, digest: self.vote.digest, try self.vote.configuration.loadForOperator())
    }
}
