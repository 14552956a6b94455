// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunPlan
import RunSimulator
import RunVocabulary
import RunbookSource
import RunbookYAML

/// Simulates runbooks on request, one request at a time and within limits.
actor BackgroundSimulator {
    private static let usualRuns = 200
    private static let runLimit = 1_000
    private static let scenarioLimit = 32 << 10
    /// The time after which no further seed is started.
    ///
    /// The simulator limits the events of each seed.
    private static let timeLimit = Duration.seconds(5)
    private static let processTimeLimit = Duration.seconds(120)
    private static let buckets = 16
    private static let pathLimit = 10

    private var isBusy = false

    func simulate(
        _ input: AnalysisInput,
        _ options: SimulationOptions,
        down: Set<String>,
        memoryBytes: Int
    ) async throws(ControlFailure) -> SimulationSummary {
        let runs = options.runs ?? Self.usualRuns
        guard (1...Self.runLimit).contains(runs) else {
            throw ControlFailure(.invalid, "'runs' must be 1 to \(Self.runLimit)")
        }
        guard options.scenario?.utf8.count ?? 0 <= Self.scenarioLimit else {
            throw ControlFailure(
                .invalid,
                "a scenario has at most \(Self.scenarioLimit) bytes; use 'selfheal simulate' for larger ones"
            )
        }
        guard !self.isBusy else {
            throw ControlFailure(.conflict, "another simulation is running; try again in a few seconds")
        }
        self.isBusy = true
        defer { self.isBusy = false }
        let job = AnalysisProcess.Job.simulate(input, options, down: down.sorted())
        return try await AnalysisProcess.run(job, memoryBytes: memoryBytes, within: Self.processTimeLimit)
    }

    /// Simulates a request that has been checked; it runs in an ``AnalysisProcess``.
    static func summary(
        of input: AnalysisInput,
        _ options: SimulationOptions,
        down: Set<String>
    ) -> Result<SimulationSummary, ControlFailure> {
        let (given, runs) = (options.parameters ?? [:], options.runs ?? self.usualRuns)
        if let text = options.scenario {
            return self.summary(of: input.plan, in: text, given: given, runs: runs)
        }
        let scenario = DefaultScenario(input)
        let present = scenario.names.filter(down.contains)
        let killed = present.isEmpty ? self.failure(for: input.plan, in: scenario, given: given) : present
        return self.summary(of: input.plan, in: scenario.text(killing: killed), given: given, runs: runs).map {
            var summary = $0
            summary.assumptions += DefaultScenario.assumptions(killing: killed, areDown: !present.isEmpty)
            return summary
        }
    }

    /// Returns the first failure in which the runbook finds something to do, whatever its outcome.
    private static func failure(for plan: Plan, in scenario: DefaultScenario, given: [String: String]) -> [String] {
        scenario.failures.first { nodes in
            let trial = try? self.summary(of: plan, in: scenario.text(killing: nodes), given: given, runs: 1).get()
            return trial?.paths.first?.ending != RunOutcome.notNeeded.rawValue
        } ?? []
    }

    private static func summary(
        of plan: Plan,
        in text: String,
        given: [String: String],
        runs: Int
    ) -> Result<SimulationSummary, ControlFailure> {
        let document = YAMLDocument.parse(path: "scenario", bytes: Array(text.utf8))
        func refusal(_ diagnostics: [Diagnostic]) -> Result<SimulationSummary, ControlFailure> {
            let errors = diagnostics.filter { $0.severity == .error }.inSourceOrder().prefix(3)
            let details = DiagnosticRenderer(files: [document.file]).render(Array(errors))
            return .failure(
                ControlFailure(.invalid, "the scenario cannot be simulated\(errors.isEmpty ? "" : ":\n\(details)")")
            )
        }
        let (read, mistakes) = document.root.map { ScenarioReader.read($0) } ?? (nil, [])
        guard let scenario = read, !(document.diagnostics + mistakes).hasErrors else {
            return refusal(document.diagnostics + mistakes)
        }
        var statistics = SimulationStatistics(scenario: scenario.name, runbook: plan.runbook)
        var assumptions: [String] = []
        let deadline = ContinuousClock.now + self.timeLimit
        for seed in 1...UInt64(runs) where seed == 1 || ContinuousClock.now < deadline {
            let (result, diagnostics) = Simulation.run(plan, in: scenario, seed: seed, given: given, countsToll: true)
            guard let result else {
                return refusal(diagnostics)
            }
            if seed == 1 {
                assumptions = result.assumptions + diagnostics.map(\.message)
            }
            statistics.add(result)
        }
        return .success(
            SimulationSummary(
                scenario: text,
                runs: statistics.count,
                succeeded: statistics.successCount,
                harmed: statistics.harmCount,
                p50Milliseconds: statistics.percentile(50)?.count,
                p95Milliseconds: statistics.percentile(95)?.count,
                maxMilliseconds: statistics.percentile(100)?.count,
                histogram: statistics.histogram(bars: self.buckets).map {
                    HistogramBucket(fromMilliseconds: $0.from.count, count: $0.count)
                },
                paths: statistics.paths.prefix(self.pathLimit).map {
                    SimulatedPath(steps: $0.steps, ending: $0.ending, count: $0.count)
                },
                assumptions: assumptions
            )
        )
    }
}
