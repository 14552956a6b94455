// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
package import RunCore
package import RunPlan
import RunSimulator
import RunVocabulary
import RunbookLanguage
import RunbookSource
import RunbookTesting
import RunbookYAML

/// A test file whose one case reproduces a recorded run, and which has been run and has passed.
package struct RecordedTest {
    package struct Failure: Error {
        /// The reason that the run cannot become a test.
        package let reason: String
    }

    package let text: String
    /// The value of `tests:`, which is relative to the runbook's directory.
    package let runbook: String
    /// Whether the simulated commands have the same text as the recorded ones.
    private let isExact: Bool

    /// Writes the test; `plan` is the run's plan without the daemon's approval to start.
    package static func make(from journal: RunJournal, plan: Plan) throws(Failure) -> RecordedTest {
        let (binding, events, inputs) = (journal.binding, journal.events, RecordedInputs(journal, plan: plan))
        if let obstacle = inputs.obstacle {
            throw Failure(reason: obstacle)
        }
        let brief = try? RecordedTest(
            RecordedScenario(binding: binding, events: events, inputs: inputs, isBrief: true),
            plan
        )
        if let brief, brief.isExact {
            return brief
        }
        do throws(Failure) {
            let scenario = RecordedScenario(binding: binding, events: events, inputs: inputs, isBrief: false)
            let complete = try RecordedTest(scenario, plan)
            return complete.isExact ? complete : brief ?? complete
        } catch {
            guard let brief else {
                throw error
            }
            return brief
        }
    }

    private init(_ scenario: RecordedScenario, _ plan: Plan) throws(Failure) {
        let inputs = scenario.inputs
        let fileName = plan.source.split(separator: "/").last.map { String($0) } ?? plan.source
        let runbook = BuiltinPath.name(in: plan.source) == nil ? fileName : plan.source
        let keys = scenario.lines
        func file(expecting expectations: [String]) -> String {
            let name = JSONMember("case", .string("run \(scenario.binding.run)")).yamlLine
            let lines = (keys + expectations.under("expect:")).under("- \(name)").under("cases:")
            return ([JSONMember("tests", .string(runbook)).yamlLine, ""] + lines).joined(separator: "\n")
        }
        var expectations = ["outcome: \(inputs.outcome?.rawValue ?? "")"]
        let result = try Self.run(file(expecting: expectations), of: plan).result
        var path: [StepKey] = []
        var commands: [JSON] = []
        for moment in result.moments {
            switch moment.what {
            case .entered(let step): path.append(step)
            case .sent(_, let target, let summary): commands.append(Self.command(summary, on: target))
            case .left, .notified, .paged: break
            }
        }
        // Concurrent steps and commands may start in another order, so the simulation's order is expected.
        guard path.sorted() == inputs.path.sorted() else {
            let common = zip(path, inputs.path).prefix { $0 == $1 }.count
            func next(_ path: [StepKey]) -> String { path.dropFirst(common).first.map { "enters '\($0)'" } ?? "ends" }
            let after = path.prefix(common).last.map { "after '\($0)'" } ?? "at the start"
            throw Failure(reason: "\(after) the run \(next(inputs.path)), but its simulation \(next(path))")
        }
        let recorded = inputs.actions.map { Self.command($0.action.summary, on: $0.action.target) }
        let isExact = recorded.map(\.text).sorted() == commands.map(\.text).sorted()
        expectations.append("path: \(JSON.strings(path.map(\.text)).flowYAML)")
        if !isExact {
            expectations.append(
                "# These differ from the recorded commands, as in a host's address or the number of attempts."
            )
        }
        expectations += commands.isEmpty ? ["commands: []"] : commands.map { "- \($0.flowYAML)" }.under("commands:")
        if let harm = result.harms.first {
            expectations += ["# Check this. The simulation reports: \(harm.text.printable)", "harm: true"]
        }
        let text = file(expecting: expectations)
        if let failure = try Self.run(text, of: plan).failures.first {
            throw Failure(reason: "its simulation differs: \(failure.message)")
        }
        (self.text, self.runbook, self.isExact) = (text, runbook, isExact)
    }

    private static func command(_ summary: String, on target: NodeName?) -> JSON {
        .object([JSONMember(target?.text ?? "engine", .string(summary))])
    }

    /// Runs a test file as `selfheal test` does.
    private static func run(_ text: String, of plan: Plan) throws(Failure) -> CaseReport {
        let document = YAMLDocument.parse(SourceFile(path: "recorded.test.yaml", text: text))
        var diagnostics = document.diagnostics
        var report = TestReport()
        if let root = document.root {
            let (file, mistakes) = TestFileReader.read(root)
            diagnostics += mistakes
            if let file {
                diagnostics += report.run(file, at: document.file.path, of: plan)
            }
        }
        guard let result = report.cases.first, !diagnostics.hasErrors else {
            let problem = diagnostics.first { $0.severity == .error }?.message ?? "it has no case"
            throw Failure(reason: "a scenario cannot describe it: \(problem)")
        }
        return result
    }
}
