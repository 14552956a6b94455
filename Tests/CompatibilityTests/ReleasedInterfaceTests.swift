// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

/// Programs and projects that follow the manual of the latest release keep working.
@Suite struct ReleasedInterfaceTests {
    private static let release = ReleasedStore.Release.sixth

    /// The built-in runbooks that were removed on purpose since that release.
    private static let removedRunbooks: Set<String> = [
        "site_failover", "site_failback", "cluster_failover", "cluster_failback", "failover_coordinator",
        "failover_readiness",
    ]

    /// The runbooks that no longer use Kafka's tools, and so lack their settings.
    private static let removedSettings = ["consumer_lag", "under_replicated_partitions"].flatMap { runbook in
        ["bootstrap", "command_config", "kafka_bin", "kafka_tools_local"].map { "setting \(runbook) \($0) " }
    }

    /// The parameters that were text, and what they are now.
    private static let retyped = Dictionary(
        uniqueKeysWithValues: ["ansible", "awx_job"].map {
            ("parameter \($0) nodes string", "parameter \($0) nodes nodes")
        }
    )

    /// The released test files that need an upgrade step.
    private static let outdatedTests: Set<String> = [
        "broker_disk_full.test.yaml", "under_replicated_partitions.test.yaml",
        "consumer_lag.test.yaml", "rolling_restart_etcd.test.yaml", "rolling_restart_kafka.test.yaml",
        "rolling_restart_zookeeper.test.yaml", "zookeeper_hosts_lost.test.yaml", "zookeeper_quorum_loss.test.yaml",
    ]

    @Test func `the changelog names every intended removal`() throws {
        let changelog = try String(contentsOfFile: "\(Selfheal.repository)/CHANGELOG.md", encoding: .utf8)
        let newest = try #require(changelog.components(separatedBy: "\n## ").first { $0.first?.isNumber == true })
        #expect(Self.removedRunbooks.union(Self.outdatedTests).filter { !newest.contains("`\($0)`") } == [])
    }

    @Test func `everything in the released interface still exists`() async throws {
        let manifest = try String(contentsOfFile: "\(Self.release.fixtures)/interface.txt", encoding: .utf8)
        let script = "\(Selfheal.repository)/scripts/list-interface"
        let listing = try await Running([Selfheal.path, Selfheal.repository], program: script).end()
        try #require(listing.status == 0, "\(listing.complaint)")
        let current = Set(listing.output.split(separator: "\n"))
        let missing = manifest.split(separator: "\n").filter { item in
            // The items of a runbook have its name as their second word.
            !current.contains(Self.retyped[String(item)]?[...] ?? item)
                && !Self.removedRunbooks.contains(String(item.split(separator: " ")[1]))
                && !Self.removedSettings.contains { item.hasPrefix($0) }
        }
        #expect(missing == [], "The manual shows these. Keep them, or list the removal here and in CHANGELOG.md.")
    }

    @Test func `the API keeps every released route and field`() async throws {
        let fixture = try await ReleasedStore("frozen", of: Self.release)
        let daemon = try fixture.start(["serve", "\(fixture.fixtures)/runbooks/alerted.yaml"])
        defer { daemon.signal(SIGKILL) }
        try await daemon.writes("listening on")
        let url = "http://\(fixture.listen)/api/v1/openapi.json"
        let words = ["-fsS", "--noproxy", "*", "--retry", "100", "--retry-delay", "1", "--retry-all-errors", url]
        let current = try JSON(parsing: try await Running(words, program: "/usr/bin/curl").end().output)
        let old = try JSON(parsing: String(contentsOfFile: "\(fixture.fixtures)/openapi.json", encoding: .utf8))
        for part in ["paths", "components"] {
            #expect(try #require(old[part]).differences(in: current[part], at: part, allowsNewElements: true) == [])
        }
    }

    @Test func `the released Kafka project works with the current built-in runbooks`() async throws {
        let fixture = try await ReleasedStore("frozen", of: Self.release)
        let project = "\(fixture.directory)/project"
        try FileManager.default.copyItem(atPath: "\(fixture.fixtures)/kafka-project", toPath: project)
        let check = try await fixture.selfheal("config", "check", "--config", "\(project)/selfheal.yaml")
        #expect((check.output + check.complaint).contains("6 nodes, no errors"), "\(check)")
    }

    @Test func `the released team project still passes its checks and tests`() async throws {
        let fixture = try await ReleasedStore("frozen", of: Self.release)
        try await fixture.unpack("team-project")
        let project = "\(fixture.directory)/examples/team"
        let configuration = "--config=\(project)/selfheal.yaml"
        try await fixture.selfheal("config", "check", configuration)
        try await fixture.selfheal("check", "\(project)/runbooks")
        try await fixture.selfheal("test", "\(project)/runbooks", configuration)
    }

    @Test func `the released runbooks still compile`() async throws {
        try await Self.runOnReleasedRunbooks("check")
    }

    @Test func `the released runbooks still pass their simulations`() async throws {
        try await Self.runOnReleasedRunbooks("test")
    }

    private static func runOnReleasedRunbooks(_ command: String) async throws {
        let fixture = try await ReleasedStore("frozen", of: self.release)
        try await fixture.unpack("builtin-runbooks")
        let directory = "\(fixture.directory)/runbooks"
        for name in self.outdatedTests {
            try FileManager.default.removeItem(atPath: "\(directory)/\(name)")
        }
        func upgrade(_ name: String, _ edit: (String) -> String) throws {
            let path = "\(directory)/\(name).yaml"
            try edit(String(contentsOfFile: path, encoding: .utf8)).write(
                toFile: path,
                atomically: true,
                encoding: .utf8
            )
        }
        // This script empties a client's file if it cannot read it, so a copy needs the upgrade step for RB0472.
        try upgrade("failover_clients") { $0.replacing(" | awk 1;", with: ";") }
        // The tests of these steps rely on the minute, so a copy needs the upgrade step for timeouts.
        for name in ["multi_dc_failover", "multi_dc_failback", "failover_switch"] {
            try upgrade(name) { text in
                text.replacing(/(?m)^( *)- id: (?:take_lock|record|release_lock|write_key)$/) {
                    "\($0.0)\n\($0.1)  timeout: 1m"
                }
            }
        }
        // These rows give a required parameter an empty text, with which no run starts any more.
        for name in ["ansible.test", "awx_job.test"] {
            try upgrade(name) { $0.replacing(/(?m)^.*parameters: \{ nodes: "" \}.*\n/, with: "") }
        }
        let outcome = try await Selfheal.run(command, directory)
        #expect(outcome.status == 0, "\(outcome.output.suffix(3_000))\(outcome.complaint.suffix(3_000))")
    }
}
