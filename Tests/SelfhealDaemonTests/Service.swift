// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlService
import Foundation
import Logging
import RunCore
import RunExecutor
import RunPlan
import RunPorts
import RunTestSupport
import RunVocabulary
import RunbookSource
import RunbookYAML
import SQLiteStorage
import SelfhealConfiguration
import SelfhealDaemon
import SelfhealEngine
import Synchronization
import SystemIO

/// An in-process daemon with its own store, on a port that the system chose.
final class Service: Sendable {
    struct EventNotLogged: Error, CustomStringConvertible {
        let description: String
    }

    struct Silent: RunObserver {
        func happened(_ event: RunEvent, in run: RunID) {}
        func decided(_ effect: RunEffect, at moment: Instant, in run: RunID) {}
        func printed(_ output: CommandOutput, in run: RunID) {}
    }

    static let token = "0123456789abcdef0123"
    static let signingKey = "fedcba9876543210fedc"

    let control: ControlService
    let engine: Engine
    let port: Int
    private let task: Task<Void, any Error>
    private let journal: Journal
    /// The input that the daemon reads on its next reload.
    private let next: Next

    private final class Next: ReloadSource {
        let change = Mutex<(@Sendable () throws -> (SelfhealConfiguration, [Daemon.Runbook]))?>(nil)

        var path: String { "selfheal.yaml" }
        var pendingChange: String? { self.change.withLock { $0 == nil } ? nil : "changed" }

        func load(after previous: LoadedFiles?) throws -> LoadedFiles {
            guard let (configuration, runbooks) = try self.change.withLock({ $0.take() })?() else {
                throw EventNotLogged(description: "nothing was changed")
            }
            return LoadedFiles(configuration: configuration, runbooks: runbooks)
        }

        func adopt(_ files: LoadedFiles) {}
    }

    /// Makes the daemon reload from this closure instead of its files.
    func change(_ load: @escaping @Sendable () throws -> (SelfhealConfiguration, [Daemon.Runbook])) {
        self.next.change.withLock { $0 = load }
    }

    private final class Journal: Sendable {
        let lines = Mutex<[LogEntry]>([])
    }

    static func directory() throws -> String {
        let directory = "/tmp/selfheal-service-\(UUID().uuidString.prefix(8))"
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        return directory
    }

    static func configuration(
        _ directory: String,
        watch: String = "",
        people: Bool = false
    ) throws -> SelfhealConfiguration {
        let text = """
            people: \(people ? "[{ name: ada, roles: [sre] }]" : "[]")
            cluster: { name: test, kafka_brokers: [{ name: k1, host: 127.0.0.1, port: 1 }] }
            notifications:
              channels:
                record: { kind: file, path: notices.jsonl }
                broken: { kind: file, path: absent/notices.jsonl }
            store: { folder: "\(directory)/store" }
            monitoring: { interval: 1s, timeout: 500ms }
            watch:
              brake: { ask_after: 1000, refuse_after: 1000 }
              limit: { runs: 1000 }
              concurrent_runs: 100
              report_after: 1h
              \(watch)
            """
        let document = YAMLDocument.parse(SourceFile(path: "selfheal.yaml", text: text), features: .configuration)
        let loaded = SelfhealConfiguration.load(document, environment: [:], baseDirectory: directory)
        guard var configuration = loaded.configuration else {
            throw EventNotLogged(description: "\(loaded.diagnostics)")
        }
        configuration.http = HTTPSettings(
            address: "127.0.0.1",
            port: 0,
            alertmanager: .open,
            webhooks: [
                HTTPSettings.Webhook(name: "told", key: .token(Secret(self.token))),
                HTTPSettings.Webhook(name: "signed", key: .signature(Secret(self.signingKey))),
            ]
        )
        return configuration
    }

    /// Returns a runbook that appends the alert's subject to a ledger, one line per run.
    static func runbook(
        _ directory: String,
        named name: String = "write_down",
        triggers: String? = nil,
        body: String? = nil
    ) throws -> Daemon.Runbook {
        let alerts = """
              - alert: Down
                parameters: { event: event_id }
                cooldown: 0s
              - webhook: told
                parameters: { event: event_id }
                cooldown: 0s
              - webhook: signed
                parameters: { event: event_id }
                cooldown: 0s
            """
        let writing = """
            autonomy: automatic
            steps:
              - id: write
                run:
                  local: true
                  script: echo "$EVENT" >>'\(directory)/ledger'
                  env: { EVENT: "${{ parameters.event }}" }
                  effect: changes
                timeout: 1m
            """
        let text = """
            runbook: \(name)
            parameters:
              event: { type: string, default: none }
            triggers:
            \(triggers.map { "  \($0)" } ?? alerts)
            \(body ?? writing)
            """
        let plan = try PlanFixture.plan(text)
        return Daemon.Runbook(plan: plan, parameters: ["event": .string("none")], source: text)
    }

    static func ledger(_ directory: String) -> [String] {
        let text = (try? String(contentsOfFile: "\(directory)/ledger", encoding: .utf8)) ?? ""
        return text.split(separator: "\n").map(String.init).sorted()
    }

    init(
        _ directory: String,
        watch: String = "",
        triggers: String? = nil,
        people: Bool = false,
        body: String? = nil,
        faults: StoreFaults? = nil,
        healthClock: any WallClock = SystemWallClock(),
        readinessClock: (any WallClock)? = nil,
        ssh: SSHAccess? = nil
    ) async throws {
        var configuration = try Self.configuration(directory, watch: watch, people: people)
        configuration.inventory.nodes[0].ssh = ssh
        let store = try faults.map {
            try SQLiteStore.open(directory: configuration.storeDirectory, mode: .engine, faults: $0)
        }
        let engine = try Engine.open(configuration, store: store)
        let control = try ControlService(engine)
        let journal = Journal()
        let next = Next()
        let names = Mutex(0)
        let life = UUID().uuidString.prefix(6).lowercased()
        let runbooks = [try Self.runbook(directory, triggers: triggers, body: body)]
        var dependencies = Daemon.Dependencies(
            logger: Logger(clock: engine.clock) { entry in journal.lines.withLock { $0.append(entry) } },
            observer: { _ in Silent() },
            nextRun: {
                let number = names.withLock { count in
                    count += 1
                    return count
                }
                return RunID("\(life)-\(number)")
            },
            reloader: Reloader(
                next,
                files: LoadedFiles(configuration: engine.configuration, runbooks: runbooks)
            )
        )
        dependencies.healthClock = healthClock
        dependencies.readinessClock = readinessClock
        dependencies.writeTimeLimit = faults == nil ? .minutes(10) : .seconds(1)
        let daemon = Daemon(control: control, runbooks: runbooks, dependencies: dependencies)
        self.control = control
        self.engine = engine
        self.journal = journal
        self.next = next
        self.task = Task { try await daemon.run() }
        let words = try await Self.wait("listens") {
            journal.lines.withLock { lines in lines.first { $0.event == "listening" }?.message }
        }
        self.port = words.split(separator: " ").last.flatMap { Int($0) } ?? 0
    }

    private var hasActiveRuns: Bool {
        self.journal.lines.withLock { lines in
            lines.count { ["run_began", "run_resumed"].contains($0.event) }
                > lines.count { ["run_ended", "run_stopped"].contains($0.event) }
        }
    }

    var lines: [LogEntry] {
        self.journal.lines.withLock { $0 }
    }

    /// Waits for a log entry with this event name.
    func logs(_ event: String) async throws -> String {
        try await Self.wait("logs \(event)") {
            self.journal.lines.withLock { lines in lines.first { $0.event == event }?.message }
        }
    }

    /// Polls until the body returns a value, and fails after a generous timeout.
    static func wait<Value>(_ what: String, _ body: () async throws -> Value?) async throws -> Value {
        let end = ContinuousClock.now + .seconds(120)
        while ContinuousClock.now < end {
            if let value = try await body() {
                return value
            }
            await Task.yield()
            try await Task.sleep(for: .milliseconds(10))
        }
        throw EventNotLogged(description: "it never was so that it \(what)")
    }

    /// Stops the daemon once all its runs have ended.
    ///
    /// A real daemon is stopped by a signal, which in-flight commands do not receive.
    func stop() async throws {
        _ = try await Self.wait("has ended its runs") { self.hasActiveRuns ? nil : true }
        self.task.cancel()
        _ = await self.task.result
        await self.control.close()
    }
}
