// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunPlan
import RunSimulator
import RunVocabulary
import RunbookCompiler
import RunbookSource
import RunbookYAML
import Testing

/// Loads plans and scenarios for tests, from the repository or from text.
enum SimulationFixture {
    static let repository = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "../..")
        .standardizedFileURL

    static func plan(_ name: String) throws -> Plan {
        try self.plan(text: self.text("runbooks/\(name).yaml"), path: "runbooks/\(name).yaml")
    }

    /// Returns the plan of a runbook that must have no errors.
    ///
    /// Lint warnings are tested elsewhere.
    static func plan(text: String, path: String = "runbook.yaml") throws -> Plan {
        let checked = CheckedRunbook(path: path, text: text)
        let complaints = DiagnosticRenderer(files: [checked.file]).render(checked.diagnostics)
        return try #require(checked.plan, "\(complaints)")
    }

    static func scenario(_ name: String) throws -> Scenario {
        try self.scenario(text: self.text("examples/scenarios/\(name).yaml"))
    }

    static func scenario(text: String) throws -> Scenario {
        let file = SourceFile(path: "scenario.yaml", text: text)
        let (scenario, diagnostics) = self.read(file)
        let complaints = DiagnosticRenderer(files: [file]).render(diagnostics)
        #expect(!diagnostics.hasErrors, "\(complaints)")
        return try #require(scenario)
    }

    static func read(_ file: SourceFile) -> (scenario: Scenario?, diagnostics: [Diagnostic]) {
        let document = YAMLDocument.parse(file)
        guard let root = document.root else {
            return (nil, document.diagnostics)
        }
        let (scenario, diagnostics) = ScenarioReader.read(root)
        return (scenario, document.diagnostics + diagnostics)
    }

    /// Runs a simulation that must complete.
    static func run(_ plan: Plan, in scenario: Scenario, seed: UInt64 = 1) throws -> SimulationResult {
        let (result, diagnostics) = Simulation.run(plan, in: scenario, seed: seed)
        #expect(diagnostics.isEmpty, "\(diagnostics.map(\.message))")
        return try #require(result)
    }

    static func text(_ path: String) throws -> String {
        try String(contentsOf: self.repository.appending(path: path), encoding: .utf8)
    }
}

extension SimulationResult {
    /// Returns the first entry of a kind whose text contains `part`.
    func entry(_ kind: TimelineEntry.Kind, _ part: String) throws -> TimelineEntry {
        let complaint = Comment(rawValue: "no \(kind) says '\(part)' in\n\(self.text)")
        return try #require(self.timeline.first { $0.kind == kind && $0.text.contains(part) }, complaint)
    }

    /// Returns the time of a step's first timeline entry.
    func moment(of step: StepKey) throws -> Milliseconds {
        let complaint = Comment(rawValue: "no entry of \(step) in\n\(self.text)")
        let entry = try #require(self.timeline.first { $0.step == step }, complaint)
        return entry.at.elapsed(since: Instant(milliseconds: 0))
    }

    /// The commands in the order they were sent, formatted as `zk2: start zookeeper`.
    var commands: [String] {
        self.timeline.filter { $0.kind == .act && self.isSending($0) }.map { entry in
            "\(entry.target?.text ?? "engine"): \(entry.text)"
        }
    }

    private func isSending(_ entry: TimelineEntry) -> Bool {
        !Outcome.allCases.contains { entry.text == $0.rawValue || entry.text.hasPrefix("\($0.rawValue):") }
    }
}

extension Milliseconds {
    /// Returns whether the duration is `seconds` or up to one second more, to allow for probes and commands.
    func isAbout(seconds: Int64) -> Bool {
        (.seconds(seconds) ... .seconds(seconds + 1)).contains(self)
    }
}
