// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Glibc
import ProjectFiles
import RunPlan
import RunReplay
import RunStorage
import RunVocabulary
import RunbookSource
import SelfhealConfiguration
import SelfhealEngine

struct ReplayCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "replay",
        abstract: "Replay a recorded run, optionally against a changed runbook.",
        discussion: """
            The journal is replayed through the state machine of live runs, and each event and decision is printed. \
            No host is contacted, and the store is not changed.

            With --with, the changed runbook gets the same events. After its first different decision it continues \
            with the recorded results, and stops when it needs one that was not recorded.

            Exit status: 0 if the decisions are the same, 1 if they differ, 2 for wrong usage, 3 for an internal \
            failure.
            """
    )

    @Argument(help: "The run's id, or a prefix of it.")
    var run: String

    @Option(name: .customLong("with"), help: "A changed runbook to replay the run against.")
    var changed: String?

    @Option(
        name: .customLong("param"),
        help:
            "A parameter of the changed runbook, as name=value. Defaults to the run's value, then to the runbook's default."
    )
    var parameters: [String] = []

    @OptionGroup var configuration: ConfigurationOption

    @Flag(help: "Print only decisions, without probe results.")
    var brief = false

    @Option(help: "The output format.")
    var format = OutputFormat.text

    func validate() throws {
        guard self.changed != nil || self.parameters.isEmpty else {
            throw ValidationError("--param needs a changed runbook; add --with FILE")
        }
    }

    func run() async throws {
        let plan = try self.changed.map { try RunbookFile.loadOrExit($0) }
        let recording = try await self.recording()
        let replay = Replay(recording)
        guard let plan else {
            self.format == .json
                ? Terminal.output(replay.json.prettyText) : Terminal.printText(replay.text(isBrief: self.brief))
            guard replay.isSame else {
                throw ExitCode.negativeResult
            }
            return
        }
        guard replay.isSame else {
            Terminal.printMessage(
                "run \(recording.binding.run) cannot be replayed against another runbook: \(replay.verdict)"
            )
            throw ExitCode.negativeResult
        }
        let given = try ParameterValues.read(self.parameters, for: plan, carrying: recording.binding)
        do {
            let changed = try ChangedReplay(recording, with: plan, parameters: given)
            self.format == .json
                ? Terminal.output(changed.json.prettyText) : Terminal.printText(changed.text(isBrief: self.brief))
            guard changed.divergence == nil else {
                throw ExitCode.negativeResult
            }
        } catch let error as ExitCode {
            throw error
        } catch {
            Terminal.printMessage(EngineError(describing: error).message)
            throw ExitCode.weFailed
        }
    }

    private func recording() async throws -> Recording {
        let configuration = try self.configuration.standaloneWithStore() ?? self.configuration.loadForStore()
        let store = try await JournalReader.open(configuration)
        let recording = try await store.reporting { store in
            let run = RunID(try await store.findRun(self.run).id)
            return Recording(try await store.journal(of: run, audit: configuration.auditKeys))
        }
        guard !recording.events.isEmpty else {
            Terminal.printMessage("run \(recording.binding.run) has not started, so there is nothing to replay")
            throw ExitCode.negativeResult
        }
        return recording
    }
}

extension ParameterValues {
    /// Resolves each parameter from the given value, then the recorded run's value, then its default.
    fileprivate static func read(
        _ given: [String],
        for plan: Plan,
        carrying binding: RunBinding
    ) throws -> [String: Fact] {
        var carrying = plan
        for index in carrying.parameters.indices {
            let parameter = carrying.parameters[index]
            let before = binding.plan.parameters.first { $0.name == parameter.name }
            if let before, before.kind == parameter.kind, let value = binding.parameters[parameter.name] {
                carrying.parameters[index].defaultValue = value
            }
        }
        return try self.read(given, for: carrying)
    }
}
