// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ControlAPI
import ControlService
import Glibc
import RunCore
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import SocketAPI
import WebAPI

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

    @OptionGroup var remote: ServerOption

    func validate() throws {
        if let digest = self.digest, digest.count < Gate.shortDigestLength {
            throw ValidationError(
                "--digest needs at least \(Gate.shortDigestLength) digits; copy it from the approval request"
            )
        }
    }

    /// Returns the client for `--server`, or `nil` without it.
    func client() throws -> RemoteClient? {
        let client = try self.remote.client()
        guard client == nil || self.other == nil else {
            throw ValidationError("--as does not work with --server; the token identifies you")
        }
        return client
    }

    /// Votes through the API, for the question that is open now unless a digest is given.
    func send(_ route: String, digest: String?, inputs: [String: String]? = nil, to client: RemoteClient) async throws {
        let digest = if let digest { digest } else { try await client.gate(at: self.step, of: self.run).digest }
        try await client.confirm(
            ["runs", self.run, route],
            VoteBody(digest: digest, step: self.step, comment: self.comment, inputs: inputs)
        )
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
        _ = try self.inputs.namedValues(of: "--input")
    }

    func run() async throws {
        var digest = self.vote.digest
        var inputs = try self.inputs.namedValues(of: "--input")
        let isAsked = digest == nil && Terminal.isInteractive
        if let client = try self.vote.client() {
            if isAsked {
                let gate = try await client.gate(at: self.vote.step, of: self.vote.run)
                (digest, inputs) = (
                    gate.digest, try await self.confirm(gate.question, gate.inputs.map(\.question), given: inputs)
                )
            }
            return try await self.vote.send("approve", digest: digest, inputs: inputs, to: client)
        }
        let configuration = try self.vote.configuration.loadForOperator()
        if isAsked {
            let request = OperatorRequest.question(run: self.vote.run, step: self.vote.step)
            let question = try await OperatorOptions.answer(configuration) { line throws(EngineError) in
                try await line.send(request)
            }
            (digest, inputs) = (
                question.digest, try await self.confirm(question.text, question.inputs ?? [], given: inputs)
            )
        }
        try await self.vote.send(.granted, digest: digest, inputs: inputs, configuration)
        await StoreState(configuration: configuration).printFreezeNotice()
    }

    /// Shows a question, asks for its inputs and for confirmation, and returns the inputs.
    private func confirm(
        _ question: String,
        _ asked: [QuestionInput],
        given: [String: String]
    ) async throws -> [String: String] {
        Terminal.printMessage(question.printableLines)
        // A shell makes a typed command the leader of the foreground process group. A command in a script is not, and must not block.
        guard !self.yes, tcgetpgrp(STDIN_FILENO) == getpid() else {
            return given
        }
        func ask(_ prompt: String) -> String? {
            Terminal.write(prompt, to: STDERR_FILENO)
            return readLine()
        }
        guard let inputs = await asked.values(given: given, ask: ask),
            ["y", "yes"].contains(ask("Approve? [yes/no] ")?.lowercased().filter { !$0.isWhitespace })
        else {
            Terminal.printMessage("No vote was cast. To refuse the request, use 'selfheal deny'.")
            throw ExitCode.negativeResult
        }
        return inputs
    }
}

struct Deny: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "deny",
        abstract: "Deny a run that is waiting at a gate. One denial closes the gate."
    )

    @OptionGroup var vote: VoteArguments

    func run() async throws {
        if let client = try self.vote.client() {
            return try await self.vote.send("deny", digest: self.vote.digest, to: client)
        }
        try await self.vote.send(.denied, digest: self.vote.digest, try self.vote.configuration.loadForOperator())
    }
}

extension GateDetail {
    fileprivate var question: String {
        let agreed = self.inputs.compactMap { input in input.agreed.map { " \(input.name)=\($0)" } }.joined()
        let earlier =
            "\nApproved by \(self.approvedBy.joined(separator: " and "))\(agreed.isEmpty ? "" : " with\(agreed)")"
        return
            "The run is waiting for approval at '\(self.step)':\n\(self.message)\(self.approvedBy.isEmpty ? "" : earlier)"
    }
}

extension ValueField {
    fileprivate var question: QuestionInput {
        QuestionInput(
            name: self.name,
            expectation: self.expectation,
            values: self.values,
            defaultText: self.defaultText,
            agreedText: self.agreed
        )
    }
}
