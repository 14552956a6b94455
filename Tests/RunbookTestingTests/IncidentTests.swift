// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunPlan
import RunSimulator
import RunVocabulary
import RunbookSource
import RunbookTesting
import RunbookYAML
import Testing

/// Compares the shipped runbooks with unguarded automation in scenarios based on public incidents.
@Suite struct IncidentTests {
    private static let directory = "examples/incidents"

    private static let files: [String] = {
        let path = TestFixture.repository.appending(path: directory).path()
        let files = (try? FileManager.default.contentsOfDirectory(atPath: path)) ?? []
        // Symbolic links are the old names of renamed incidents.
        return files.filter { (try? FileManager.default.destinationOfSymbolicLink(atPath: "\(path)/\($0)")) == nil }
            .sorted()
    }()

    static let names = files.filter { $0.hasSuffix(".scenario.yaml") }
        .map { String($0.dropLast(".scenario.yaml".count)) }.sorted()

    private static func incident(_ name: String, seed: UInt64 = 1) throws -> Incident {
        let path = "\(self.directory)/\(name).scenario.yaml"
        let document = YAMLDocument.parse(SourceFile(path: path, text: try TestFixture.text(path)))
        let (read, mistakes) = ScenarioReader.read(try #require(document.root))
        #expect(mistakes == [], "\(path)")
        let scenario = try #require(read)
        #expect(scenario.name == name)
        func account(_ path: String, in scenario: Scenario) throws -> Incident.Account {
            let plan = try TestFixture.plan(text: TestFixture.text(path), path: path)
            let (result, _) = Simulation.run(plan, in: scenario, seed: seed, countsToll: true)
            return Incident.Account(runbook: plan.runbook, result: try #require(result), warnings: [])
        }
        let unguarded = try account("\(self.directory)/\(name).yaml", in: scenario.withoutGuardRails)
        let guarded = try account("runbooks/\(unguarded.runbook).yaml", in: scenario)
        return Incident(name: name, title: scenario.title ?? "", unguarded: unguarded, guarded: guarded)
    }

    @Test func `every incident has an unguarded runbook`() throws {
        #expect(Self.names.count >= 16)
        let expected = Self.names.flatMap { ["\($0).scenario.yaml", "\($0).yaml"] }
        #expect(Self.files.filter { $0.hasSuffix(".yaml") } == expected.sorted())
    }

    // The shipped runbook does no harm in any scenario, for any random durations, and avoids what the unguarded
    // automation did.
    @Test(arguments: names)
    func `the guarded runbook does no harm where the unguarded one did`(name: String) throws {
        for seed: UInt64 in 1...5 {
            let incident = try Self.incident(name, seed: seed)
            #expect(!incident.title.isEmpty)
            let (theirs, ours) = (
                try #require(incident.unguarded.result.impact), try #require(incident.guarded.result.impact)
            )
            #expect(incident.guarded.isHarmless, "\(incident.guarded.costs)")
            // Data safety comes first. Brokers that are stopped while the tree is rebuilt are offline for a while,
            // which is no worse than a tree that forks under running brokers.
            if incident.unguarded.isHarmless {
                #expect(ours.peakOffline <= theirs.peakOffline)
            }
            #expect(ours.leaderless <= theirs.leaderless || !ours.endsLeaderless)
            #expect(
                incident.guarded.acts != incident.unguarded.acts || incident.guarded.ending != incident.unguarded.ending
            )
            #expect(incident.guarded.result.outcome != nil, "it comes to an end")
        }
    }

    @Test func `the unguarded runbooks reproduce the incidents' damage`() throws {
        let incidents = try Self.names.map { try Self.incident($0) }
        let harmed = incidents.filter { !$0.unguarded.isHarmless }.map(\.name)
        #expect(harmed == ["aws_2025_stale_check", "bitnami_32542_empty_majority"])
        let costly = incidents.filter { $0.unguarded.isHarmless && !$0.unguarded.costs.isEmpty }.map(\.name)
        #expect(costly.count >= 8, "\(costly)")
    }

    @Test(arguments: ["broker_cascade", "wikimedia_2016_restart_of_all"])
    func `concurrent commands are distinguished from sequential ones`(name: String) throws {
        let incident = try Self.incident(name)
        #expect(incident.unguarded.acts.contains { $0.hasSuffix(" (3 at once)") }, "\(incident.unguarded.acts)")
        #expect(!incident.guarded.acts.contains { $0.contains("at once") }, "\(incident.guarded.acts)")
    }

    @Test func `the table fits a terminal, lists every incident, and matches the shipped results`() throws {
        let table = Incident.table(try Self.names.map { try Self.incident($0) })
        #expect(try TestFixture.text("examples/incidents/results.txt").contains(table), "\(table)")
        #expect(table.split(separator: "\n").allSatisfy { $0.count <= 124 }, "\(table)")
        for name in Self.names {
            #expect(table.contains(name.prefix(30)), "\(name)")
        }
    }

    @Test func `the JSON report has the same data`() throws {
        let incident = try Self.incident("bitnami_32542_empty_majority")
        let text = Incident.json([incident]).prettyText
        for part in [
            "\"incident\": \"bitnami_32542_empty_majority\"", "\"harms\": [", "\"unguarded\": {", "\"selfheal\": {",
        ] {
            #expect(text.contains(part), "\(part)")
        }
    }
}
