// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

/// Tests what a pager gets when `serve` ends, and under which keys.
@Suite struct DaemonExitTests {
    private static func project(_ pager: VendorMock) throws -> Project {
        try Project([
            "selfheal.yaml": """
            cluster: { name: shop }
            store: { folder: store }
            notifications: { channels: { pager: { kind: pagerduty, routing_key: \(VendorMock.routingKey), url: "\(pager.url)" } } }
            watch: { channels: [pager] }
            """
        ])
    }

    private static func events(_ pager: VendorMock) -> [(action: String, key: String, text: String)] {
        pager.accepted.map {
            (
                $0["event_action"]?.stringValue ?? "", $0["dedup_key"]?.stringValue ?? "",
                $0["payload"]?["summary"]?.stringValue ?? ""
            )
        }
    }

    private static func serve(_ project: Project) async throws -> Running {
        let daemon = try Running(project.arguments(["serve"]))
        try await daemon.says("watched runbooks")
        return daemon
    }

    @Test(arguments: ["database", "directory"])
    func `a start that keeps failing pages once, and the next good one resolves that alert`(fault: String) async throws
    {
        let pager = try VendorMock.pagerDuty()
        defer { pager.stop() }
        let project = try Self.project(pager)
        let store = "\(project.directory)/store"
        if fault == "database" {
            try FileManager.default.createDirectory(
                atPath: store,
                withIntermediateDirectories: true,
                attributes: [.posixPermissions: 0o700]
            )
        }
        let broken = try Selfheal.write(
            String(repeating: "damaged ", count: 1_000),
            fault == "database" ? "store/selfheal.db" : "store",
            in: project.directory
        )
        for _ in 1...3 {
            #expect(try await project.run("serve").status != 0)
        }
        #expect(
            Self.events(pager).map(\.action) == ["trigger"] && Self.events(pager)[0].text.contains("cannot start"),
            "\(Self.events(pager))"
        )
        try FileManager.default.removeItem(atPath: broken)
        let daemon = try await Self.serve(project)
        defer { daemon.signal(SIGKILL) }
        try await waitUntil("the alert is resolved") { pager.accepted.count == 2 }
        #expect(Self.events(pager)[1].action == "resolve" && Set(Self.events(pager).map(\.key)).count == 1)
    }

    @Test func `a channel that has missed the page gets it at the next start`() async throws {
        let project = try Project([
            "selfheal.yaml": """
            cluster: {}
            store: { folder: store }
            notifications: { channels: { log: { kind: file, path: log }, pager: { kind: file, path: pager } } }
            watch: { channels: [log, pager] }
            monitorin: {}
            """
        ])
        try FileManager.default.createDirectory(atPath: "\(project.directory)/pager", withIntermediateDirectories: true)
        _ = try await project.run("serve")
        try FileManager.default.removeItem(atPath: "\(project.directory)/pager")
        for _ in 1...2 {
            _ = try await project.run("serve")
        }
        for name in ["log", "pager"] {
            let text = try String(contentsOfFile: "\(project.directory)/\(name)", encoding: .utf8)
            #expect(text.split(separator: "\n").count == 1 && text.contains("cannot start"), "\(name)")
        }
    }

    @Test func `a crash pages once, and a second daemon or a requested stop pages no one`() async throws {
        let pager = try VendorMock.pagerDuty()
        defer { pager.stop() }
        let project = try Self.project(pager)
        for signal in [SIGTERM, SIGABRT, SIGABRT] {
            let daemon = try await Self.serve(project)
            #expect(try await project.run("serve").status != 0)
            daemon.signal(signal)
            _ = try await daemon.end()
            #expect(Self.events(pager).map(\.action) == (signal == SIGTERM ? [] : ["trigger"]))
        }
        #expect(Self.events(pager).first?.text.contains("fatal signal") == true)
    }

    @Test func `two installations have different keys, which each keeps when its store cannot be opened`() async throws
    {
        let pager = try VendorMock.pagerDuty()
        defer { pager.stop() }
        for project in [try Self.project(pager), try Self.project(pager)] {
            let daemon = try await Self.serve(project)
            daemon.signal(SIGABRT)
            _ = try await daemon.end()
            for name in ["selfheal.db", "selfheal.db-wal"] {
                _ = try Selfheal.write(
                    String(repeating: "damaged ", count: 1_000),
                    "store/\(name)",
                    in: project.directory
                )
            }
            #expect(try await project.run("serve").status != 0)
        }
        let keys = Self.events(pager).map { $0.key.split(separator: "-") }
        try #require(keys.map(\.last) == ["exit", "start", "exit", "start"])
        #expect(keys[0][0] == keys[1][0] && keys[2][0] == keys[3][0] && keys[0][0] != keys[2][0])
    }
}
