// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookTesting
import Synchronization
import Testing

@testable import RunSimulator

/// Reads every question and notice that the built-in runbooks' tests reach, as a person gets it.
@Suite struct ShippedQuestionTests {
    /// The message's title has the rest of the 80 words.
    private static let wordLimit = 72
    /// The line with the requester and the parameters has a limit of its own.
    private static let (requestLead, requestLimit) = ("Requested by ", 16)

    @Test(arguments: try TestFixture.shipped().filter { $0.hasPrefix("runbooks/") })
    func `a question is short, and no question or notice has ids, expressions or empty lists`(path: String) throws {
        let file = try #require(TestFixture.read(SourceFile(path: path, text: try TestFixture.text(path))).file)
        let runbook = path.replacing(".test.yaml", with: ".yaml")
        let plan = try TestFixture.plan(text: TestFixture.text(runbook), path: runbook)
        let own = plan.states.filter { $0.state.action.gate != nil }
        let runs = file.cases.map { Self.simulate(plan, in: $0, isWatched: false) }
        let questions =
            (own.isEmpty ? [] : runs).flatMap(\.questions)
            + file.cases.filter { $0.scenario.start == .onTrigger }.flatMap {
                Self.simulate(plan, in: $0, isWatched: true).questions
            }
        let reached = Set(questions.map(\.step))
        #expect(own.filter { $0.id.region == Plan.main }.map(\.state.step).filter { !reached.contains($0) } == [])
        let forbidden = Self.forbiddenTexts(of: plan)
        for notice in Set(runs.flatMap(\.notices)) {
            #expect(forbidden.filter { notice.contains($0) } == [], "\(notice)")
        }
        for (step, asked) in Dictionary(grouping: questions, by: \.step) {
            let texts = Set(asked.map(\.text))
            let longest = try #require(texts.max { Self.words(in: $0) < Self.words(in: $1) })
            #expect(Self.words(in: longest) <= Self.wordLimit, "\(step): \(longest)")
            let requests = texts.flatMap { $0.split(separator: "\n") }.filter { $0.hasPrefix(Self.requestLead) }
            #expect(requests.first { $0.split(separator: " ").count > Self.requestLimit } == nil)
            #expect(texts.first { text in forbidden.contains { text.contains($0) } } == nil)
        }
    }

    /// An empty list leaves its brackets, or a space before the next punctuation mark.
    private static func forbiddenTexts(of plan: Plan) -> [String] {
        plan.states.map(\.state.step.text).filter { $0.contains("_") }.map { "'\($0)'" } + [
            "${{", "[]", "()", " . ", ": .", " ,", " ;", "not ready in time",
        ]
    }

    /// Counts the words outside commands, risks to data and the request.
    private static func words(in text: String) -> Int {
        text.split(separator: "\n").filter { !$0.hasPrefix("Risk") && !$0.hasPrefix(self.requestLead) }
            .flatMap { $0.split(separator: ". ") }
            .filter { DataRisk.ID.cited(in: String($0)).isEmpty }
            .flatMap { $0.split(separator: " ").prefix { $0 != "selfheal" } }.count
    }

    /// Simulates a case; with `isWatched`, a daemon asks whether the run may start.
    private static func simulate(
        _ plan: Plan,
        in test: TestCase,
        isWatched: Bool
    ) -> (questions: [(step: StepName, text: String)], notices: [String]) {
        let found = Mutex<[(step: StepName, text: String)]>([])
        var scenario = test.scenario.fixingAssumptions(for: plan)
        if isWatched {
            scenario.watch = scenario.watch ?? Scenario.Watch()
            scenario.watch?.entryApprovers = [.role("sre")]
        }
        var simulation = Simulation.prepare(plan, in: scenario, seed: test.seeds.lowerBound, given: [:]).simulation
        let requester = scenario.start == .onTrigger ? RunBinding.daemonName : "ada"
        simulation?.onGate = { gate, simulation in
            guard var binding = simulation.machine?.binding else {
                Issue.record("a gate has opened without a run")
                return
            }
            binding.requestedBy = requester
            var gate = gate
            gate.forecast = Self.forecast(at: gate, in: simulation)
            let question = (step: gate.step.stepName, text: Notice(asking: gate, of: binding).message)
            found.withLock { $0.append(question) }
        }
        simulation?.walk()
        return (found.withLock { $0 }, (simulation?.timeline ?? []).filter { $0.kind == .notice }.map(\.text))
    }

    private static func forecast(at gate: Gate, in simulation: Simulation) -> String? {
        guard let machine = simulation.machine, machine.canForecast(gate) else {
            return nil
        }
        var dryRun = GateDryRun(approving: gate, of: machine)
        while let effect = dryRun.nextProbe() {
            if case .probe(_, let order) = effect {
                dryRun.receive(simulation.reports(order.question, of: order.targets), for: effect)
            } else if case .observe(_, let nodes) = effect {
                let reports = nodes.map { ProbeReport(target: $0, facts: simulation.monitoredFacts(of: $0)) }
                dryRun.receive(reports, for: effect)
            }
        }
        return GateForecast(at: gate, of: machine, approved: dryRun).text
    }
}
