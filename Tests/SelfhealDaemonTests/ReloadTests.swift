// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import NodeDiscovery
import ProjectFiles
import RunPlan
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import Synchronization
import Testing

@testable import SelfhealDaemon

/// Edits real files under a reloader.
@Suite final class ReloadTests: Sendable {
    private struct NoLog: LogDestination {
        func prepare(_ configuration: SelfhealConfiguration) -> String? { nil }
        func adopt(_ configuration: SelfhealConfiguration) {}
    }

    private let directory: String
    private let messages = Mutex<[String]>([])

    init() throws {
        self.directory = try Service.directory()
        try self.configure()
        try self.write("outer.yaml", "runbook: outer\nsteps: [{ id: a, call: { runbook: inner.yaml } }]")
        try self.write("inner.yaml", "runbook: inner\nsteps: [{ id: a, pause: 1s }]")
        try self.write(
            "gated.yaml",
            """
            runbook: gated
            autonomy: observe
            triggers: [{ cron: "0 3 * * *" }]
            steps:
              - { id: a, approve: { message: Go, from: [role:sre], needed: 2, timeout: 1m, on_timeout: refused } }
            """
        )
    }

    deinit {
        try? FileManager.default.removeItem(atPath: self.directory)
    }

    private func write(_ name: String, _ text: String) throws {
        try (text + "\n").write(toFile: "\(self.directory)/\(name)", atomically: true, encoding: .utf8)
    }

    private func configure(people: [String] = ["ada", "lin"], manual: String = "outer.yaml", more: String = "") throws {
        let text = """
            cluster: {}
            people: [\(people.map { "{ name: \($0), roles: [sre] }" }.joined(separator: ", "))]
            watch: { runbooks: [gated.yaml], manual: [\(manual)] }
            \(more)
            """
        try self.write("selfheal.yaml", text)
    }

    private func source() -> ServiceFiles {
        let loader = ConfigurationLoader(
            path: "\(self.directory)/selfheal.yaml",
            sources: ConfigurationSources(environment: [:]),
            discovery: NodeDiscovery()
        ) { [weak self] message in self?.messages.withLock { $0.append(message) } }
        return ServiceFiles(loader: loader, runbooks: [], log: NoLog())
    }

    private func start() async throws -> Reloader {
        let source = self.source()
        let reloader = Reloader(source, files: try await source.loadFirst())
        #expect(reloader.check() == nil && reloader.check() == nil, "nothing has changed yet")
        return reloader
    }

    /// Returns the files after the two checks that a change takes.
    private func reloaded(_ reloader: Reloader) -> LoadedFiles {
        #expect(reloader.check() == nil, "the file may be half written")
        #expect(reloader.check() != nil)
        #expect(reloader.check() == nil && reloader.check() == nil, "a change is read once")
        return reloader.current
    }

    private static func plans(_ files: LoadedFiles) -> [String: String] {
        Dictionary(uniqueKeysWithValues: files.runbooks.map { ($0.plan.runbook, "\($0.plan.digest)") })
    }

    private static func people(_ files: LoadedFiles) -> [String] {
        files.configuration.people.map(\.name.text)
    }

    private func choose(_ autonomy: String) throws {
        let text = """
            clusters:
              staging: { nodes: [{ name: s1, host: 127.0.0.1, port: 1, roles: [web] }] }
              production: { nodes: [{ name: p1, host: 127.0.0.1, port: 2, roles: [web] }] }
            people: [{ name: ada, roles: [sre] }, { name: lin, roles: [sre] }]
            watch: { runbooks: [web.yaml, gated.yaml], autonomy: { \(autonomy) } }
            """
        try self.write("selfheal.yaml", text)
    }

    private static func autonomy(_ files: LoadedFiles) -> [String] {
        files.runbooks.filter { $0.plan.runbook == "web" }.map {
            "\($0.scope.home ?? "") \($0.plan.autonomy.rawValue)\($0.objection == nil ? "" : " with approval")"
        }
    }

    @Test func `nothing is loaded until git has finished`() async throws {
        let git = "\(self.directory)/.git"
        try FileManager.default.createDirectory(atPath: git, withIntermediateDirectories: false)
        let reloader = try await self.start()
        try self.write(".git/index.lock", "")
        try self.configure(people: ["ada", "lin", "max"])
        #expect((0..<5).allSatisfy { _ in reloader.check() == nil })
        #expect(Self.people(reloader.current) == ["ada", "lin"])
        try FileManager.default.removeItem(atPath: "\(git)/index.lock")
        #expect(Self.people(self.reloaded(reloader)) == ["ada", "lin", "max"])
    }

    @Test func `the site's autonomy applies in each cluster, and automatic needs a simulation`() async throws {
        // Its own autonomy would need approvers, which the site does not have.
        let web = """
            runbook: web
            targets: { all: { role: web } }
            triggers: [{ cron: "0 3 * * *" }]
            steps: [{ id: a, probe: { targets: all, tcp: { port: main } } }]
            """
        try self.write("web.yaml", web)
        try self.choose("web: { staging: automatic, production: observe }")
        let reloader = try await self.start()
        let first = ["production observe", "staging automatic"]
        #expect(Self.autonomy(reloader.current) == first)
        #expect(self.source().restore(reloader.current.snapshot).map(Self.autonomy) == first)

        for (choice, reason) in [("gatde: observe", "not a watched runbook"), ("gated: { staging: observe }", "once")] {
            try self.choose("web: observe, \(choice)")
            let files = self.reloaded(reloader)
            #expect(files.refusalNotice?.contains(reason) == true && Self.autonomy(files) == first)
        }

        try self.write("web.yaml", "[")
        try self.choose("web: automatic")
        #expect(Self.autonomy(self.reloaded(reloader)) == ["production automatic with approval", "staging automatic"])
        try self.write("web.yaml", web)
        #expect(Self.autonomy(self.reloaded(reloader)) == ["production automatic", "staging automatic"])
    }

    @Test func `a called runbook is watched, also while it is missing`() async throws {
        let reloader = try await self.start()
        let before = Self.plans(reloader.current)
        try FileManager.default.removeItem(atPath: "\(self.directory)/inner.yaml")
        #expect(self.reloaded(reloader).rejectionNotice?.contains("outer.yaml") == true)
        #expect(Self.plans(reloader.current) == before)
        try self.write("inner.yaml", "runbook: inner\nsteps: [{ id: a, pause: 2s }]")
        #expect(self.reloaded(reloader).rejectionNotice == nil)
        #expect(Self.plans(reloader.current)["outer"] != before["outer"])
    }

    @Test func `broken runbooks keep their versions, and other changes apply`() async throws {
        let reloader = try await self.start()
        let before = Self.plans(reloader.current)
        try self.write("inner.yaml", "runbook: inner\nstepz: []")
        try self.write("new.yaml", "runbook: [")
        try self.write("copy.yaml", "runbook: outer\nsteps: [{ id: a, pause: 1s }]")
        try self.configure(people: ["ada"], manual: "copy.yaml, outer.yaml, new.yaml")
        let files = self.reloaded(reloader)
        #expect(Self.people(files) == ["ada"] && Self.plans(files) == before && files.refusalNotice == nil)
        let expected = [
            ["gated.yaml", "RB0530", "previous one stays"], ["copy.yaml", "also called 'outer'", "not loaded"],
            ["outer.yaml", "previous one stays"], ["new.yaml", "not loaded"],
        ]
        #expect(files.snapshot.rejections.count == expected.count)
        for (rejection, words) in zip(files.snapshot.rejections, expected) {
            #expect(words.allSatisfy { rejection.contains($0) }, "\(rejection)")
        }
    }

    @Test(arguments: [
        (#"http: { listen: "127.0.0.1:1" }"#, "needs a restart"), ("store: { folder: other }", "needs a restart"),
        ("monitorin: {}", "selfheal.yaml, line 4"),
    ])
    func `a restarted daemon has the files that were in effect, without removed people`(
        edit: String,
        reason: String
    ) async throws {
        let reloader = try await self.start()
        try self.configure(people: ["ada", "lin", "kim"])
        let before = Self.plans(self.reloaded(reloader))
        try self.configure(more: edit)
        #expect(self.reloaded(reloader).refusalNotice?.contains(reason) == true)
        for name in ["selfheal.yaml", "gated.yaml", "inner.yaml"] {
            try self.write(name, "[")
        }
        let (source, snapshot) = (self.source(), try #require(FileSnapshot(bytes: reloader.current.snapshot.bytes)))
        let next = Reloader(source, files: try #require(source.restore(snapshot)))
        let files = self.reloaded(next)
        #expect(Self.people(files) == ["ada", "lin"] && Self.plans(files) == before && files.refusalNotice != nil)
        try self.configure()
        #expect(self.reloaded(next).refusalNotice == nil && Self.plans(next.current) == before)
    }

    @Test func `a start falls back to the runbooks that were last served, with the current people`() async throws {
        try self.configure(people: ["ada", "lin", "kim"], more: "store: { folder: . }")
        let before = Self.plans(try await self.start().current)
        try self.write("inner.yaml", "runbook: inner\nstepz: []")
        try self.write("new.yaml", "runbook: [")
        try self.configure(manual: "outer.yaml, new.yaml", more: "store: { folder: . }")
        for _ in 0..<2 {
            let files = try await self.start().current
            #expect(Self.plans(files) == before && Self.people(files) == ["ada", "lin"])
            #expect(files.snapshot.rejections.map { $0.contains("previous one stays") } == [true, false])
        }
        try self.configure(more: "store: { folder: . }\nmonitorin: {}")
        await #expect(throws: LoadFailure.self) { try await self.start() }
    }

    @Test func `a start does not fall back to a version that fails the same check`() async throws {
        try self.configure(more: "store: { folder: . }")
        _ = try await self.start()
        try self.configure(people: ["ada"], more: "store: { folder: . }")
        let files = try await self.start().current
        #expect(Array(Self.plans(files).keys) == ["outer"] && files.rejectionNotice?.contains("is not loaded") == true)
    }

    @Test func `in a checkout, an error from the start blocks no reload, and a new one does`() async throws {
        try FileManager.default.createDirectory(atPath: "\(self.directory)/.git", withIntermediateDirectories: false)
        try self.write("inner.yaml", "[")
        let reloader = try await self.start()
        #expect(Array(Self.plans(reloader.current).keys) == ["gated"])
        try self.configure(people: ["ada", "lin", "kim"])
        #expect(Self.people(self.reloaded(reloader)).contains("kim") && reloader.current.refusalNotice == nil)
        try self.write("gated.yaml", "[")
        #expect(self.reloaded(reloader).refusalNotice?.contains("gated.yaml") == true)
    }

    @Test(arguments: ["http: { listen: nowhere }", "disaster_recovery: { backup: {} }"])
    func `only a start turns a part off, and it stays off after a restart in place`(section: String) async throws {
        func isOff(_ files: LoadedFiles) -> Bool {
            (files.configuration.listenerRefusal ?? files.configuration.backup.refusal) != nil
        }
        let running = try await self.start()
        try self.configure(more: section)
        #expect(self.reloaded(running).refusalNotice != nil && !isOff(running.current))
        let started = try await self.start()
        #expect(isOff(started.current) && self.source().restore(started.current.snapshot).map(isOff) == true)
        try self.configure(people: ["ada", "lin", "kim"], more: section)
        #expect(Self.people(self.reloaded(started)).contains("kim") && isOff(started.current))
    }

    @Test(arguments: ["monitorin: {}", "monitoring: ["])
    func `an invalid configuration pages once`(edit: String) async throws {
        try self.write(
            "selfheal.yaml",
            """
            cluster: {}
            store: { folder: state }
            notifications: { channels: { pager: { kind: file, path: pages.jsonl } } }
            watch: { channels: [pager], manual: [outer.yaml] }
            \(edit)
            """
        )
        for _ in 0..<2 {
            let source = self.source()
            let failure = try await #require(throws: LoadFailure.self) { try await source.loadFirst() }
            let exit = DaemonExit(because: failure.reason, hasStarted: false)
            #expect(await exit.page(under: try #require(source.configurationForPaging(after: failure))).isEmpty)
        }
        let pages = try String(contentsOfFile: "\(self.directory)/pages.jsonl", encoding: .utf8).split(separator: "\n")
        #expect(
            pages.count == 1 && pages[0].contains("cannot start")
                && pages[0].contains(edit.hasSuffix("[") ? "selfheal.yaml" : "monitorin")
        )
    }

    @Test func `an unknown runbook under fixed_parameters is reported`() async throws {
        try self.configure(more: "fixed_parameters: { outre: { node: a } }")
        _ = try await self.start()
        #expect(self.messages.withLock { $0 }.contains { $0.contains("warning") && $0.contains("'outre'") })
    }
}
