// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import ControlService
import Foundation
import HTTPService
import Logging
import RunCore
import RunPlan
import RunPorts
import RunTestSupport
import RunVocabulary
import RunbookSource
import RunbookYAML
import SelfhealConfiguration
import SelfhealDaemon
import SelfhealEngine
import ServerFixtures
import Synchronization
import SystemIO
import TestSupport
import Testing

/// The leader `a` on SQLite and the followers `b` and `c`, in this process, with views that the test sets.
final class Instances: Sendable {
    struct Shared {
        var leader: String? = "a"
        var term = UInt64(7)
        var standbys: Set<String> = []
        var tasks: [String: Task<Void, any Error>] = [:]
        var control: ControlService?
        var log: [LogEntry] = []
    }

    let directory: String
    let shared = Mutex(Shared())
    private let ports: [String: ClosedPort]
    private let settings: String
    private let tls: String?

    /// `settings` are more sections of the configuration, in which `PORT` is the leader's port.
    init(_ settings: String, tls: String? = nil) throws {
        self.directory = try Service.directory()
        self.ports = ["a": try ClosedPort(), "b": try ClosedPort(), "c": try ClosedPort()]
        self.settings = settings
        self.tls = tls
    }

    func port(_ id: String) -> Int {
        Int(self.ports[id]?.port ?? 0)
    }

    func configuration(_ id: String) throws -> SelfhealConfiguration {
        let text = """
            store: { folder: "\(self.directory)/\(id)" }
            http:
              listen: "127.0.0.1:\(self.port(id))"
              alertmanager: { token: \(Service.token) }
              webhooks: { told: { token: \(Service.token) }, signed: { signing_key: \(Service.signingKey) } }
              \(self.tls.map { "tls: \($0)" } ?? "")
            watch: { brake: { ask_after: 1000, refuse_after: 1000 } }
            \(self.settings.replacing("PORT", with: "\(self.port("a"))"))
            """
        let document = YAMLDocument.parse(SourceFile(path: "selfheal.yaml", text: text), features: .configuration)
        let loaded = SelfhealConfiguration.load(document, environment: [:], baseDirectory: self.directory)
        var configuration = try #require(loaded.configuration, "\(loaded.diagnostics)")
        configuration.highAvailability.replicationFactor = 2
        configuration.highAvailability.failureThreshold = 3
        configuration.highAvailability.healthCheckInterval = Milliseconds(300)
        configuration.highAvailability.syncInterval = Milliseconds(300)
        return configuration
    }

    func view(of own: String, leader: String? = nil) -> InstanceView {
        let (elected, term, standbys) = self.shared.withLock { ($0.leader, $0.term, $0.standbys) }
        let instances = ["a", "b", "c"].map { id in
            let url = "\(self.tls == nil ? "http" : "https")://127.0.0.1:\(self.port(id))"
            return Instance(id: id, url: url, version: "1", weight: 1, isStandby: standbys.contains(id), isAlive: true)
        }
        return InstanceView(
            own: own,
            leader: instances.first { $0.id == leader ?? elected },
            term: term,
            instances: instances,
            peerKey: Secret("the key in the store"),
            storeProblem: nil
        )
    }

    /// Starts the leader or a follower, and waits until it listens.
    func start(
        _ id: String,
        monitors: (any ProbeRunner)? = nil,
        change: (inout SelfhealConfiguration) -> Void = { _ in },
        view: (@Sendable () -> InstanceView)? = nil
    ) async throws {
        var changed = try self.configuration(id)
        change(&changed)
        let (configuration, before) = (changed, self.logged("listening").count)
        let logger = Logger(clock: SystemWallClock()) { entry in self.shared.withLock { $0.log.append(entry) } }
        let view = view ?? { self.view(of: id) }
        let task: Task<Void, any Error>
        if id == "a" {
            let control = try ControlService(Engine.open(configuration))
            let dependencies = Daemon.Dependencies(
                logger: logger,
                observer: { _ in Service.Silent() },
                nextRun: { RunID(UUID().uuidString.prefix(8).lowercased()) },
                monitors: monitors,
                instances: view
            )
            let runbooks = [try Service.runbook(self.directory)]
            self.shared.withLock { $0.control = control }
            task = Task { try await Daemon(control: control, runbooks: runbooks, dependencies: dependencies).run() }
        } else {
            try FileManager.default.createDirectory(
                atPath: configuration.storeDirectory,
                withIntermediateDirectories: true
            )
            let follower = Follower(
                configuration: { configuration },
                configurationPath: "/\(id)/selfheal.yaml",
                view: view,
                logger: logger
            )
            task = Task { try await follower.run() }
        }
        self.shared.withLock { $0.tasks[id] = task }
        try await waitUntil("\(id) listens") { self.logged("listening").count > before }
    }

    func logged(_ event: String) -> [String] {
        self.shared.withLock { $0.log.filter { $0.event == event }.map(\.message) }
    }

    /// Returns the value of a sample in an instance's metrics.
    func metric(_ sample: String, of id: String = "a") async throws -> Int? {
        let lines = try await RawClient.get(port: self.port(id), "/metrics").text.split(separator: "\n")
        return lines.first { $0.hasPrefix(sample + " ") }?.split(separator: " ").last.flatMap { Int($0) }
    }

    /// Puts a server of the test's own in the place of an instance.
    func replace(_ id: String, with handler: @escaping HTTPServer.Handler) async throws -> HTTPServer {
        try await self.stop(id)
        return try await HTTPServer.start(address: "127.0.0.1", port: self.port(id), fallback: handler)
    }

    func stop(_ id: String) async throws {
        let task = self.shared.withLock { $0.tasks.removeValue(forKey: id) }
        task?.cancel()
        try await task?.value
    }

    func stop() async throws {
        try await waitUntil("the runs have ended") { self.logged("run_began").count == self.logged("run_ended").count }
        for id in ["b", "c", "a"] {
            try await self.stop(id)
        }
        await self.shared.withLock { $0.control }?.close()
        try? FileManager.default.removeItem(atPath: self.directory)
    }
}
