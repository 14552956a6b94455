// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ControlAPI
import ControlService
import ProjectFiles
import RunPlan
import RunVocabulary
import RunbookSource
import SelfhealConfiguration
import SelfhealEngine
import SocketAPI

struct RetryCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "retry",
        abstract: "Continue a run that failed or was cancelled.",
        discussion: """
            The retry is a new run with the same parameters. It starts from the top with fresh probes and approvals, \
            and skips the finished commands up to the first one that must be sent. It asks wherever it differs from the \
            earlier run. You first see what it skips, asks and sends.

            Exit status: as for 'run', and 1 if the run cannot be retried or you decline.
            """
    )

    @Argument(help: "The run's id, or a prefix of it.")
    var run: String

    @Option(help: "The id of the step at which to continue. Its commands and all later ones are sent again.")
    var from: String?

    @Flag(help: "Skip nothing, and keep only the parameters.")
    var startOver = false

    @Option(help: "The runbook's file. By default it is the daemon's version, or the file that the run came from.")
    var file: String?

    @Flag(help: "Use the runbook although it has been edited since the run.")
    var acceptEdit = false

    @Flag(help: "Start without confirmation, and refuse wherever a question would be asked.")
    var yes = false

    @Flag(help: "Print what would be skipped and sent, and start nothing.")
    var dryRun = false

    @Flag(help: "Print no progress.")
    var quiet = false

    @OptionGroup var configuration: ConfigurationOption
    @OptionGroup var remote: ServerOption

    func validate() throws {
        guard self.from == nil || !self.startOver else {
            throw ValidationError("give either --from or --start-over")
        }
    }

    func run() async throws {
        if let client = try self.remote.client() {
            try self.configuration.refuseSiteForServer()
            guard self.file == nil else {
                throw ValidationError("--file works only on the daemon's machine")
            }
            let options = try await self.agree { try await client.post(["runs", self.run, "retry", "plan"], $0) }
            return try await client.follow(
                try await client.post(["runs", self.run, "retry"], options),
                isQuiet: self.quiet
            )
        }
        let (configuration, isComplete) = try await self.loadConfiguration()
        try await self.configuration.refuseOtherSite(ofDaemonOf: configuration)
        guard isComplete, await !StoreState(configuration: configuration).hasEngine() else {
            let order = try await self.order(in: configuration) {
                try await OperatorOptions.answerOfEngine(to: $0, configuration)
            }
            try await RemoteSession(configuration, isQuiet: self.quiet).submit(.carryOut(order))
            Terminal.printMessage(
                "the retry was not started: \(await StoreState(configuration: configuration).holder())"
            )
            throw ExitCode.weFailed
        }
        try await self.runInForeground(configuration)
    }

    private func loadConfiguration() async throws -> (SelfhealConfiguration, isComplete: Bool) {
        if let standalone = try self.configuration.standaloneWithStore() {
            return (standalone, true)
        }
        return try await self.configuration.loadForRun()
    }

    private func runInForeground(_ configuration: SelfhealConfiguration) async throws {
        let session = try await LiveSession.open(configuration, isQuiet: self.quiet)
        let duties = self.configuration.accompany(session.control)
        defer { duties.cancel() }
        let (order, binding): (ManualRunOrder, RunBinding)
        do {
            order = try await self.order(in: configuration) { try await session.control.answer($0) }
            binding = try await session.control.binding(of: order, named: RunNaming.fresh())
        } catch {
            await session.control.close()
            guard let failure = error as? ControlFailure else {
                throw error
            }
            try Self.refuse(failure.text)
        }
        try await session.refuseIfInterrupted(of: binding.plan.runbook, inCluster: binding.inventory.home)
        try await session.begin(binding, text: order.source)
        try await session.finish(binding.run)
    }

    /// Returns the order that the user has agreed to.
    private func order(
        in configuration: SelfhealConfiguration,
        ask: (OperatorRequest) async throws -> OperatorAnswer?
    ) async throws -> ManualRunOrder {
        func preview(_ options: RetryOptions, _ runbook: RunbookVersion?) async throws -> (RetryPreview, ManualRunOrder)
        {
            let answer = try await ask(.previewRetry(run: self.run, options: options, runbook: runbook))
            guard let preview = answer?.retry, let order = answer?.order else {
                try Self.refuse(answer?.text ?? "the store's engine cannot be reached from here; use --server")
            }
            return (preview, order)
        }
        var (first, order) = try await preview(RetryOptions(), nil)
        let path = self.file ?? first.storedFrom.flatMap { TextFile.exists($0) ? $0 : nil }
        let runbook = try path.map { try self.load($0, configuration.selectingOrExit(order.cluster)) }
        let options = try await self.agree { options in
            (first, order) = try await preview(options, runbook)
            return first
        }
        order.retry?.options = options
        return order
    }

    private func load(_ path: String, _ configuration: SelfhealConfiguration) throws -> RunbookVersion {
        let loaded = RunbookFile.load(path).supplied(by: configuration)
        guard let plan = loaded.plan else {
            Terminal.printDiagnostics(loaded.diagnostics, in: loaded.files)
            throw loaded.failure
        }
        return RunbookVersion(
            plan: plan,
            source: TextFile.text(of: path),
            revision: self.configuration.revision(ofRunbook: path)
        )
    }

    // MARK: Questions

    /// Shows the preview, and returns the options once its questions are answered and the user has confirmed.
    private func agree(to makePreview: (RetryOptions) async throws -> RetryPreview) async throws -> RetryOptions {
        var options = RetryOptions(from: self.from, startOver: self.startOver, unattended: self.yes)
        var preview = try await makePreview(options)
        let text = preview.lines.joined(separator: "\n").printableLines
        guard !self.dryRun else {
            Terminal.printText(text)
            throw ExitCode.success
        }
        Terminal.printMessage(text)
        if !preview.laterChanges.isEmpty, options.from == nil {
            options.from = try self.chooseStep(of: preview)
            preview = try await makePreview(options)
            Terminal.printMessage("\n" + preview.lines.joined(separator: "\n").printableLines)
        }
        if preview.editDigest != nil, !self.acceptEdit {
            try self.confirm("Use the edited runbook?", or: "the runbook has been edited; to use it, add --accept-edit")
        }
        options.acceptEdit = preview.editDigest
        while !self.yes, Terminal.isInteractive, let question = preview.question {
            try self.answer(question, in: &options)
            preview = try await makePreview(options)
            Terminal.printMessage("\n" + preview.lines.joined(separator: "\n").printableLines)
        }
        if !self.yes {
            let advice =
                preview.hasCertainQuestion ? "it must ask a question, so use a terminal or the console" : "add --yes"
            try self.confirm("Start the retry?", or: "there is no terminal to confirm at; \(advice)")
        }
        return options
    }

    private func answer(_ question: PreviewQuestion, in options: inout RetryOptions) throws {
        Terminal.printMessage("\n\(question.text.printableLines).")
        while true {
            switch try self.ask(
                "Answer [yes/\(question.offersSkip ? "skip/" : "")cancel]:",
                or: "it must ask a question"
            ).lowercased() {
            case "y", "yes":
                options.agree = (options.agree ?? []) + [question.id]
                return
            case "s" where question.offersSkip, "skip" where question.offersSkip:
                options.skip = (options.skip ?? []) + [question.id]
                return
            case "c", "cancel": try Self.refuse("the retry was not started")
            default: continue
            }
        }
    }

    private func chooseStep(of preview: RetryPreview) throws -> String {
        let steps = preview.steps.joined(separator: ", ")
        let fix = "the run changed something after its failure; add --start-over, or --from with one of: \(steps)"
        while true {
            let step = try self.ask("Continue at which step? The run reached \(steps):", or: fix)
            if preview.steps.contains(step) {
                return step
            }
        }
    }

    private func confirm(_ question: String, or fix: String) throws {
        guard ["y", "yes"].contains(try self.ask("\(question) [yes/no]", or: fix).lowercased()) else {
            try Self.refuse("the retry was not started")
        }
    }

    /// Reads an answer, or exits with `fix` if questions cannot be asked.
    private func ask(_ question: String, or fix: String) throws -> String {
        guard !self.yes, Terminal.isInteractive else {
            try Self.refuse("the retry was not started: \(fix)")
        }
        Terminal.prompt("\(question) ")
        let line = readLine()
        Terminal.endPrompt()
        guard let line else {
            try Self.refuse("the retry was not started")
        }
        return line.filter { !$0.isWhitespace }
    }

    private static func refuse(_ text: String) throws -> Never {
        Terminal.printMessage(text.printableLines)
        throw ExitCode.negativeResult
    }
}
