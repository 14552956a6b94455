// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
import Outbox
import RunCore
import RunExecutor
import RunPlan
import RunStorage
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import SystemIO

/// Executes runs of trivial steps, with each event persisted before its effects are performed.
///
/// The time includes persisting the runs. It excludes one-time work: compiling the runbook, opening the store and a
/// warm-up run.
struct StepsBenchmark {
    private let runs: Int
    private let steps: Int
    private let nodes: [Node]
    private let plan: Plan
    private let planDigest: String
    private let text: String

    /// Creates the benchmark.
    ///
    /// With `targets`, each step runs a command on that many nodes concurrently. Otherwise it runs one local command.
    init(runs: Int, steps: Int, targets: Int = 0) throws {
        self.runs = runs
        self.steps = steps
        self.nodes = (0..<targets).map { Node(name: NodeName("node-\($0)"), host: "node-\($0)", roles: ["fleet"]) }
        self.text =
            targets == 0
            ? GeneratedRunbook.trivial(steps: steps) : GeneratedRunbook.fleet(steps: steps, concurrency: targets)
        self.plan = try GeneratedRunbook.compile(self.text)
        self.planDigest = self.plan.digest
    }

    /// Measures with the journal in a directory, or in the database of a `postgres://` URL, which keeps the runs.
    func measure(in place: String?) async throws -> Measurement.Figures {
        let isDatabase = ["postgres://", "postgresql://"].contains { place?.hasPrefix($0) == true }
        let directory = (isDatabase ? nil : place) ?? "/tmp/selfheal-benchmark-\(getpid())"
        defer { Self.removeStore(in: directory) }
        Self.removeStore(in: directory)
        var configuration = SelfhealConfiguration()
        configuration.storeDirectory = directory
        configuration.storePostgres = isDatabase ? place.map { Secret($0) } : nil
        let store = try await StoreAccess.open(configuration, for: .writing)
        try await self.execute("warm-up-\(store.term)", in: store)
        let measurement = Measurement.begin()
        try await withThrowingTaskGroup { group in
            for number in 0..<self.runs {
                group.addTask { try await self.execute("run-\(store.term)-\(number)", in: store) }
            }
            try await group.waitForAll()
        }
        let commands = self.runs * self.steps * max(self.nodes.count, 1)
        let figures = measurement.end(commands, unit: "steps", rate: "steps_s")
        await store.close()
        return figures
    }

    private func execute(_ name: String, in store: any Store) async throws {
        let clock = SystemWallClock()
        let binding = RunBinding(
            run: RunID(name),
            plan: self.plan,
            parameters: [:],
            inventory: Inventory(clusterName: "benchmark", clusterID: "", nodes: self.nodes, services: []),
            requestedBy: "benchmark"
        )
        try await store.createRun(
            self.row(of: binding, at: clock.now),
            first: [],
            answering: nil,
            settings: [],
            audit: [],
            outbox: OutboxChanges()
        )
        let driver = RunDriver(
            binding: binding,
            dependencies: .idle(
                StoreLog(store: store, audit: try AuditTrail(store: store, configuration: SelfhealConfiguration())),
                clock
            )
        )
        let outcome = try await driver.run()
        guard outcome == .succeeded else {
            throw Unexpected(description: "run \(name) came out \(outcome.rawValue)")
        }
    }

    private func row(of binding: RunBinding, at moment: Instant) throws -> RunRow {
        let summary = RunSummary(
            id: binding.run.text,
            runbook: self.plan.runbook,
            title: self.plan.title,
            planDigest: self.planDigest,
            requestedBy: binding.requestedBy.text,
            createdAt: moment.milliseconds,
            parameters: "{}",
            locks: [],
            state: RunState.running.rawValue,
            updatedAt: moment.milliseconds
        )
        return RunRow(summary: summary, plan: try JSONEncoding.encode(binding).canonicalBytes, source: self.text)
    }

    private struct Unexpected: Error, CustomStringConvertible {
        let description: String
    }

    private static let files = ["selfheal.db", "selfheal.db-wal", "selfheal.db-shm", "engine.lock"]

    private static func removeStore(in directory: String) {
        for file in Self.files {
            unlink("\(directory)/\(file)")
        }
        rmdir(directory)
    }
}
