// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Glibc
import ProjectFiles
import RunPlan
import RunSimulator
import RunVocabulary
import RunbookSource
import RunbookYAML

struct Simulate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "simulate",
        abstract: "Simulate a runbook against a scenario, in virtual time.",
        discussion: """
            The simulation uses the state machine of live runs and contacts no host. The same runbook, scenario and \
            seed give the same output. Times count from the start of the scenario.

            Start approvals, cooldowns and rate limits are simulated if the scenario has a 'watch'. Locks are not \
            simulated.

            With --runs, it uses that many seeds from --seed on, and prints the distribution of outcomes, durations \
            and paths. The output does not depend on the number of cores. --svg FILE draws the distribution.

            Exit status: 0 if every run succeeded or was not needed, harmed no data, and left no quorum or partition \
            unavailable; 1 otherwise; 2 for wrong usage.
            """
    )

    @Argument(help: "The runbook's file.")
    var file: String

    @Option(help: "The scenario's file.")
    var scenario: String

    @Option(parsing: .unconditional, help: "The random seed.")
    var seed: UInt64 = 1

    @Option(name: .customLong("param"), help: "A parameter, as name=value. Repeatable.")
    var parameters: [String] = []

    @Option(name: .customLong("setting"), help: "A setting, as name=value. Repeatable.")
    var settings: [String] = []

    @Option(
        parsing: .unconditional,
        help: "The number of seeds. One prints the timeline, and more print the distribution."
    )
    var runs = 1

    @Option(parsing: .unconditional, help: "The number of parallel simulations. Defaults to the number of cores.")
    var jobs: Int?

    @Option(help: "Write a chart of the distribution to this file.")
    var svg: String?

    @Option(help: "Another version of the runbook to compare with, over --runs seeds.")
    var compare: String?

    @OptionGroup var escalation: EscalationOption

    @OptionGroup var expressions: ExpressionsFlag

    @Option(help: "The output format.")
    var format = OutputFormat.text

    /// The maximum number of simulations, which takes hours.
    ///
    /// For more, run again with another --seed.
    private static let runLimit = 1_000_000
    /// The maximum number of parallel jobs.
    private static let jobLimit = 1_024

    func validate() throws {
        guard (1...Self.runLimit).contains(self.runs) else {
            throw ValidationError("--runs must be from 1 to \(Self.runLimit), not \(self.runs)")
        }
        guard self.compare == nil || self.runs > 1 else {
            throw ValidationError("--compare needs --runs, as in --runs 1000")
        }
        guard self.svg == nil || self.runs > 1 else {
            throw ValidationError("--svg draws a distribution, so it needs --runs, as in --runs 1000")
        }
        guard (1...Self.jobLimit).contains(self.jobs ?? 1) else {
            throw ValidationError("--jobs must be from 1 to \(Self.jobLimit), not \(self.jobs ?? 0)")
        }
        guard self.seed <= UInt64.max - UInt64(Self.runLimit) else {
            throw ValidationError("'--seed \(self.seed)' is too large")
        }
    }

    func run() async throws {
        let given = try self.givenParameters()
        let file = RunbookFile.load(self.file)
        _ = try file.planOrExit()
        let document = try self.readScenario()
        let renderer = DiagnosticRenderer(files: [document.file], usesColour: Terminal.usesColour(on: STDERR_FILENO))
        guard var scenario = self.scenario(in: document, renderer) else {
            throw ExitCode.negativeResult
        }
        let plan = try SettingValues.settle(file.variant(for: [scenario]).planOrExit(), self.settings)
        scenario.escalation = try self.escalation.load()
        // '--setting' overrides the scenario.
        scenario.settings.removeAll { setting in self.settings.contains { $0.hasPrefix("\(setting.name)=") } }
        guard self.runs == 1 else {
            try await self.runMany(plan, scenario, given, renderer)
            return
        }
        let (result, diagnostics) = Simulation.run(plan, in: scenario, seed: self.seed, given: given, countsToll: true)
        if let result {
            Terminal.output(
                self.format == .json ? result.json.prettyText : result.text(showsExpressions: self.expressions.isSet)
            )
        }
        if !diagnostics.isEmpty {
            Terminal.write(renderer.render(diagnostics), to: STDERR_FILENO)
        }
        guard let result, result.isSuccessful else {
            throw ExitCode.negativeResult
        }
    }

    private func givenParameters() throws -> [String: String] {
        var given: [String: String] = [:]
        for text in self.parameters {
            guard let equals = text.firstIndex(of: "="), equals != text.startIndex else {
                Terminal.printMessage("'--param \(text)' must have the form name=value")
                throw ExitCode.askedWrongly
            }
            given[String(text[..<equals])] = String(text[text.index(after: equals)...])
        }
        return given
    }

    private func readScenario() throws -> YAMLDocument {
        switch TextFile.read(self.scenario) {
        case .failure(let problem):
            Terminal.printMessage("'\(self.scenario)' cannot be read: \(problem.reason)")
            throw ExitCode.askedWrongly
        case .success(let bytes): return YAMLDocument.parse(path: self.scenario, bytes: bytes)
        }
    }

    /// Reads the scenario, or prints its errors to standard error.
    private func scenario(in document: YAMLDocument, _ renderer: DiagnosticRenderer) -> Scenario? {
        let (scenario, mistakes) = document.root.map { ScenarioReader.read($0) } ?? (nil, [])
        let diagnostics = (document.diagnostics + mistakes).inSourceOrder()
        if !diagnostics.isEmpty {
            Terminal.write(renderer.render(diagnostics), to: STDERR_FILENO)
        }
        return diagnostics.hasErrors ? nil : scenario
    }
}
