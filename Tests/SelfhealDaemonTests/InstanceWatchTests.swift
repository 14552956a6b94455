// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunVocabulary
import RunbookSource
import RunbookYAML
import SelfhealConfiguration
import Testing

@testable import SelfhealDaemon

@Suite struct InstanceWatchTests {
    private static func watch(failedLeader: String? = nil, listing ids: [String] = ["a", "b"]) throws -> InstanceWatch {
        let nodes = ids.map { "{ id: \($0), host: 127.0.0.1, port: 1 }" }.joined(separator: ", ")
        let cluster = ids.isEmpty ? "" : ", cluster: { nodes: [\(nodes)] }"
        let text = """
            cluster: {}
            store: { postgres: "postgres://127.0.0.1/none" }
            http: { listen: "127.0.0.1:1" }
            high_availability: { instance: a\(cluster) }
            """
        let document = YAMLDocument.parse(SourceFile(path: "selfheal.yaml", text: text), features: .configuration)
        let loaded = SelfhealConfiguration.load(document, environment: [:], baseDirectory: ".")
        let settings = try #require(loaded.configuration, "\(loaded.diagnostics)").highAvailability
        return InstanceWatch(settings, failedLeader: failedLeader, at: Instant(milliseconds: 0))
    }

    /// Returns each open problem with its message, as the leader `a` sees them after some seconds.
    private static func raised(
        _ watch: inout InstanceWatch,
        at seconds: Int64,
        isAlive: Bool = true,
        people: String = "p"
    ) -> [String] {
        let instances = [("a", true), ("b", isAlive)].map {
            Instance(id: $0, url: nil, version: "1", weight: 1, isStandby: false, isAlive: $1)
        }
        var view = InstanceView(own: "a", leader: instances[0], instances: instances)
        view.digests = ["a": "p", "b": people].mapValues {
            FileDigests(runbooks: "r", people: $0, permissions: "g", hasRejectedFiles: false)
        }
        return watch.reports(of: view, at: Instant(milliseconds: seconds * 1_000)).compactMap { report in
            if case .raise(let name, _, let message, _) = report { "\(name): \(message)" } else { nil }
        }
    }

    @Test func `an instance is missing after two lease times, until it returns`() throws {
        var watch = try Self.watch()
        #expect(Self.raised(&watch, at: 0, isAlive: false).isEmpty)
        #expect(Self.raised(&watch, at: 19, isAlive: false).isEmpty)
        let raised = Self.raised(&watch, at: 20, isAlive: false)
        #expect(raised.count == 1 && raised[0].hasPrefix("missing-instances: These instances are missing: b."))
        #expect(Self.raised(&watch, at: 21).isEmpty)
        #expect(Self.raised(&watch, at: 22, isAlive: false).isEmpty)
    }

    @Test func `a takeover is one problem until the failed leader is back`() throws {
        var watch = try Self.watch(failedLeader: "b")
        for seconds: Int64 in [0, 100_000] {
            let raised = Self.raised(&watch, at: seconds, isAlive: false)
            #expect(raised.count == 1 && raised[0].hasPrefix("unplanned-takeover"))
        }
        #expect(Self.raised(&watch, at: 100_001).isEmpty)
    }

    @Test func `an instance that is not listed is not expected to return`() throws {
        var watch = try Self.watch(failedLeader: "b", listing: [])
        #expect(Self.raised(&watch, at: 3_599, isAlive: false).count == 1)
        #expect(Self.raised(&watch, at: 3_600, isAlive: false).isEmpty)
    }

    @Test func `a difference is reported once it has lasted for the sync interval`() throws {
        var watch = try Self.watch()
        #expect(Self.raised(&watch, at: 0, people: "other").isEmpty)
        let raised = Self.raised(&watch, at: 60, people: "other")
        #expect(raised.count == 1 && raised[0].contains("b differs from a in: people."))
        #expect(Self.raised(&watch, at: 61).isEmpty)
    }
}
