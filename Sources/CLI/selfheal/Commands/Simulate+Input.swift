// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Glibc
import ProjectFiles
import RunPlan
import RunSimulator
import RunVocabulary
import RunbookSource
import RunbookTesting
import RunbookYAML
import SelfhealConfiguration

/// Loads the runbook and its scenario: a file, a test case or the default one.
extension Simulate {
    struct Input {
        let plan: Plan
        var scenario: Scenario
        let seed: UInt64
        let renderer: DiagnosticRenderer
        /// Whether the scenario shares entries with other cases, which may be the ones that use them.
        var isTestCase = false
    }

    /// Returns `nil` if the scenario was only to be printed.
    func input(given: [String: String]) throws -> Input? {
        guard self.scenario != nil || self.testCase != nil else {
            return try self.defaultInput(given: given)
        }
        let file = RunbookFile.load(self.file)
        let written = try file.planOrExit()
        let document = try self.readScenarioFile()
        let renderer = Self.renderer(for: document)
        var scenario: Scenario
        var seed: UInt64 = 1
        let isTestFile = document.root.map(TestFileReader.isTestFile) ?? false
        if isTestFile, let root = document.root {
            let (tests, mistakes) = TestFileReader.read(root, for: written)
            let test = try self.chosenCase(of: Self.report(document.diagnostics + mistakes, renderer, keeping: tests))
            scenario = test.scenario
            seed = test.seeds.lowerBound
        } else {
            guard self.testCase == nil else {
                try Self.refuse("--case needs a test file, and '\(document.file.path)' has no 'tests' or 'cases'")
            }
            let (read, mistakes) =
                document.root.map { ScenarioCompletion.read($0, for: written, given: given) } ?? (nil, [])
            scenario = try Self.report(document.diagnostics + mistakes, renderer, keeping: read)
        }
        let plan = try SettingValues.settle(file.planOrExit(), self.settings)
        scenario.escalation = try self.namedConfiguration()?.escalation
        // '--setting' overrides the scenario.
        scenario.settings.removeAll { setting in self.settings.contains { $0.hasPrefix("\(setting.name)=") } }
        return Input(
            plan: plan,
            scenario: scenario,
            seed: self.seed ?? seed,
            renderer: renderer,
            isTestCase: isTestFile
        )
    }

    private func defaultInput(given: [String: String]) throws -> Input? {
        let option = try ConfigurationOption.parse(self.config.map { ["--config=\($0)"] } ?? [])
        let isConfigured = option.isNamed || self.cluster.name != nil || TextFile.exists(option.resolvedPath)
        let configuration = isConfigured ? try option.loadForReading().selectingOrExit(self.cluster.name) : nil
        var plan = try RunbookFile.load(self.file).planOrExit()
        if let configuration {
            plan = try PreparedRun.settle(plan, by: configuration)
        }
        plan = try SettingValues.settle(plan, self.settings)
        let defaults = DefaultScenario(for: plan, given: given, configured: configuration?.inventory(for: plan))
        guard !self.printScenario else {
            Terminal.write(defaults.text, to: STDOUT_FILENO)
            return nil
        }
        let (read, mistakes, document) = defaults.read()
        let renderer = Self.renderer(for: document)
        var scenario = try Self.report(mistakes, renderer, keeping: read)
        scenario.escalation = configuration?.escalation
        return Input(plan: plan, scenario: scenario, seed: self.seed ?? 1, renderer: renderer)
    }

    private func namedConfiguration() throws -> SelfhealConfiguration? {
        try self.config.map { try ConfigurationOption.parse(["--config=\($0)"]).loadForReading() }
    }

    private func readScenarioFile() throws -> YAMLDocument {
        guard let path = self.scenario ?? TestFiles.beside(self.file) else {
            try Self.refuse("'\(self.file)' has no test file beside it; name one with --scenario")
        }
        switch TextFile.read(path) {
        case .failure(let problem): try Self.refuse("'\(path)' cannot be read: \(problem.reason)")
        case .success(let bytes): return YAMLDocument.parse(path: path, bytes: bytes)
        }
    }

    /// Returns the case that `--case` names, or else the first.
    private func chosenCase(of tests: TestFile) throws -> TestCase {
        let fitting = tests.cases.filter { test in self.testCase.map { test.name.value.contains($0) } ?? true }
        if let exact = fitting.first(where: { $0.name.value == self.testCase }) {
            return exact
        }
        guard let first = fitting.first, self.testCase == nil || fitting.count == 1 else {
            let names = (fitting.isEmpty ? tests.cases : fitting).map { "\n  \($0.name.value)" }.joined()
            let count = fitting.isEmpty ? "no case has" : "\(fitting.count) cases have"
            try Self.refuse("\(count) '\(self.testCase ?? "")' in the name; give --case one of these:\(names)")
        }
        if fitting.count > 1 {
            Terminal.printMessage("note: using the first case, '\(first.name.value)'; --case selects another")
        }
        return first
    }

    private static func renderer(for document: YAMLDocument) -> DiagnosticRenderer {
        Terminal.renderer(of: [document.file])
    }

    /// Prints the diagnostics to standard error, and exits if there is an error.
    private static func report<Value>(
        _ diagnostics: [Diagnostic],
        _ renderer: DiagnosticRenderer,
        keeping value: Value?
    ) throws -> Value {
        if !diagnostics.isEmpty {
            Terminal.write(renderer.render(diagnostics.inSourceOrder()), to: STDERR_FILENO)
        }
        guard let value, !diagnostics.hasErrors else {
            throw ExitCode.negativeResult
        }
        return value
    }

    private static func refuse(_ text: String) throws -> Never {
        Terminal.printMessage(text)
        throw ExitCode.askedWrongly
    }
}
