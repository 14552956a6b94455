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

/// The run and the step that `approve`, `deny` and `confirm` name.
struct GateArguments: ParsableArguments {
    @Argument(help: "The run's id, or a prefix of it.")
    var run: String

    @Argument(help: "The gate's step. It can be left out if only one gate is open.")
    var step: String?
}

/// The options that `approve`, `deny`, `confirm` and `answer` share.
struct VoteOptions: ParsableArguments {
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
    private func client() throws -> RemoteClient? {
        let client = try self.remote.client()
        guard client == nil || self.other == nil else {
            throw ValidationError("--as does not work with --server; the token identifies you")
        }
        return client
    }

    /// Votes for the question that is open now, unless a digest is given.
    ///
    /// If `prompt` is set and the session is interactive, it first shows the question and asks for its inputs.
    func send(
        _ decision: OperatorRequest.VoteDecision,
        to run: String,
        at step: String?,
        inputs: [String: String] = [:],
        prompt: VotePrompt? = nil
    ) async throws {
        var (digest, inputs) = (self.digest, inputs)
        let prompt = digest == nil && Terminal.isInteractive ? prompt : nil
        if let client = try self.client() {
            if digest == nil {
                let awaited = decision.isAboutApproval ? "approval" : "an answer"
                let gate = try await client.gate(at: step, of: run, awaiting: awaited)
                digest = gate.digest
                inputs = try await prompt?.ask(gate.question, gate.inputs.map(\.question), given: inputs) ?? inputs
            }
            guard decision.isAboutApproval else {
                let body = AnswerBody(
                    answer: decision.rawValue,
                    digest: digest ?? "",
                    step: step,
                    comment: self.comment,
                    inputs: inputs
                )
                return try await client.confirm(["runs", run, "answer"], body)
            }
            let body = VoteBody(
                digest: digest ?? "",
                step: step,
                comment: self.comment,
                inputs: decision == .granted ? inputs : nil
            )
            return try await client.confirm(["runs", run, decision.command], body)
        }
        let configuration = try self.configuration.loadForOperator()
        if let prompt {
            let question = try await OperatorOptions.answer(configuration) { line throws(EngineError) in
                try await line.send(OperatorRequest.question(run: run, step: step))
            }
            (digest, inputs) = (
                question.digest, try await prompt.ask(question.text, question.inputs ?? [], given: inputs)
            )
        }
        let vote = OperatorRequest.vote(
            run: run,
            step: step,
            decision: decision,
            digest: digest,
            comment: self.comment,
            speakingFor: self.other,
            inputs: inputs
        )
        let answer = try await OperatorOptions.answer(configuration) { line throws(EngineError) in
            try await line.send(vote)
        }
        Terminal.printText(answer.text.printableLines)
        if [.granted, .done, .retry, .skip].contains(decision) {
            await StoreState(configuration: configuration).printFreezeNotice()
        }
    }
}

/// Asks the user at a terminal before a vote is cast.
struct VotePrompt {
    /// The question that takes yes or no.
    let text: String
    /// The message after any other answer than yes.
    let declined: String
    /// Whether `--yes` was given.
    let isConfirmed: Bool

    /// Shows a question, asks for its inputs and for confirmation, and returns the inputs.
    func ask(_ question: String, _ asked: [QuestionInput], given: [String: String]) async throws -> [String: String] {
        Terminal.printMessage(question.printableLines)
        // A shell makes a typed command the leader of the foreground process group. A command in a script is not, and must not block.
        guard !self.isConfirmed, tcgetpgrp(STDIN_FILENO) == getpid() else {
            return given
        }
        func ask(_ prompt: String) -> String? {
            Terminal.write(prompt, to: STDERR_FILENO)
            return readLine()
        }
        guard let inputs = await asked.values(given: given, ask: ask),
            ["y", "yes"].contains(ask("\(self.text) [yes/no] ")?.lowercased().filter { !$0.isWhitespace })
        else {
            Terminal.printMessage(self.declined)
            throw ExitCode.negativeResult
        }
        return inputs
    }
}

extension GateDetail {
    fileprivate var question: String {
        let agreed = self.inputs.compactMap { input in input.agreed.map { " \(input.name)=\($0)" } }.joined()
        let earlier =
            "\nApproved by \(self.approvedBy.joined(separator: " and "))\(agreed.isEmpty ? "" : " with\(agreed)")"
        let details = [self.request.text, self.forecast].compactMap { $0 }.map { "\n\($0)" }.joined()
        let awaited = self.kind.flatMap(Gate.Kind.init) ?? .approval
        return
            "The run is waiting for \(awaited.noun) at '\(self.step)':\n\(self.message)\(details)\(self.approvedBy.isEmpty ? "" : earlier)"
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
