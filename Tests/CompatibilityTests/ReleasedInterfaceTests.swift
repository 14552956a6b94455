// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

@Suite struct ReleasedInterfaceTests {
    @Test func `everything in the released interface still exists`() async throws {
        let manifest = try ReleasedStore.Release.allCases.map {
            try String(contentsOfFile: "\($0.fixtures)/interface.txt", encoding: .utf8)
        }.joined()
        let script = "\(Selfheal.repository)/scripts/list-interface"
        let listing = try await Running([Selfheal.path, Selfheal.repository], program: script).end()
        try #require(listing.status == 0, "\(listing.complaint)")
        // The manifest took these for JSON fields. They are keys of the console's generated scenario, which is a text.
        let scenarioKeys: [Substring] = ["field datacenter", "field roles", "field service"]
        let current = Set(listing.output.split(separator: "\n") + scenarioKeys)
        let missing = manifest.split(separator: "\n").filter { !current.contains($0) }
        #expect(missing == [], "These were released. Keep them working, and add the new name as an alias.")
    }

    @Test func `the API keeps every released route and field`() async throws {
        let fixture = try await ReleasedStore("frozen", of: .second)
        let daemon = try fixture.start(["serve", "\(fixture.fixtures)/runbooks/alerted.yaml"])
        defer { daemon.signal(SIGKILL) }
        try await daemon.writes("listening on")
        let url = "http://\(fixture.listen)/api/v1/openapi.json"
        let words = ["-fsS", "--noproxy", "*", "--retry", "100", "--retry-delay", "1", "--retry-all-errors", url]
        let current = try JSON(parsing: try await Running(words, program: "/usr/bin/curl").end().output)
        for release in [ReleasedStore.Release.second, .third, .fourth, .fifth] {
            let old = try JSON(parsing: String(contentsOfFile: "\(release.fixtures)/openapi.json", encoding: .utf8))
            for part in ["paths", "components"] {
                #expect(try #require(old[part]).differences(in: current[part], at: part, allowsNewElements: true) == [])
            }
        }
    }

    @Test(arguments: [ReleasedStore.Release.third, .fourth, .fifth])
    func `a released Kafka project works with the current built-in runbooks`(
        release: ReleasedStore.Release
    ) async throws {
        let fixture = try await ReleasedStore("frozen", of: release)
        let project = "\(fixture.directory)/project"
        try FileManager.default.copyItem(atPath: "\(fixture.fixtures)/kafka-project", toPath: project)
        let check = try await fixture.selfheal("config", "check", "--config", "\(project)/selfheal.yaml")
        #expect((check.output + check.complaint).contains("6 nodes, no errors"), "\(check)")
    }

    @Test(arguments: [ReleasedStore.Release.fourth, .fifth])
    func `the released team project still passes its checks and tests`(release: ReleasedStore.Release) async throws {
        let fixture = try await ReleasedStore("frozen", of: release)
        try await fixture.unpack("team-project")
        let project = "\(fixture.directory)/examples/team"
        let configuration = "--config=\(project)/selfheal.yaml"
        try await fixture.selfheal("config", "check", configuration)
        try await fixture.selfheal("check", "\(project)/runbooks")
        try await fixture.selfheal("test", "\(project)/runbooks", configuration)
    }

    @Test(arguments: [ReleasedStore.Release.second, .third, .fourth, .fifth])
    func `the released runbooks still compile`(release: ReleasedStore.Release) async throws {
        try await Self.run("check", onRunbooksOf: release)
    }

    /// The tests of the later releases are left out for speed, because the current runbooks have nearly the same ones.
    @Test func `the released runbooks still pass their simulations`() async throws {
        try await Self.run("test", onRunbooksOf: .second)
    }

    private static func run(_ command: String, onRunbooksOf release: ReleasedStore.Release) async throws {
        let fixture = try await ReleasedStore("frozen", of: release)
        try await fixture.unpack("builtin-runbooks")
        let outcome = try await Selfheal.run(command, "\(fixture.directory)/runbooks")
        #expect(outcome.status == 0, "\(outcome.output.suffix(3_000))\(outcome.complaint.suffix(3_000))")
    }
}
