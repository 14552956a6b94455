// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import LabBrokers
import ServerFixtures
import TestSupport
import Testing

/// Two clusters of two stand-in brokers, which have the same broker ids, with the lab's mirror from east to west.
final class MirroredPair {
    final class Cluster {
        let directory = "/tmp/selfheal-mirrored-\(UUID().uuidString.prefix(8))"
        let ports: [ClosedPort]
        let client: LabClient
        private(set) var brokers: [LabBroker] = []

        init() throws {
            self.ports = [try ClosedPort(), try ClosedPort()]
            let places = self.ports.map { KafkaListenerAddress(host: "127.0.0.1", port: $0.port) }
            self.client = LabClient(places[0], timeoutSeconds: 120)
            for id in 1...2 as ClosedRange<Int32> {
                var setting = StandInSetting(
                    id: id,
                    clusterID: self.directory,
                    directory: self.directory,
                    places: [1: places[0], 2: places[1]]
                )
                // A killed broker keeps its partitions for the whole test.
                setting.timing.session = .seconds(600)
                self.brokers.append(try LabBroker(setting))
            }
        }

        func kill() {
            for broker in self.brokers { broker.kill() }
        }

        /// Creates one of the files that ``RecordStore`` describes.
        func mark(_ name: String, in subdirectory: String = "") throws {
            _ = try Selfheal.write("", name, in: "\(self.directory)/\(subdirectory)")
        }

        func write(_ count: Int, to topic: String = "orders", _ partition: Int32 = 0, at time: Int64) throws {
            let records = (0..<count).map { StoredRecord(time: time, value: Array("\($0)".utf8)) }
            try self.client.produce(records, to: topic, partition)
        }

        deinit {
            self.kill()
            try? FileManager.default.removeItem(atPath: self.directory)
        }
    }

    /// The exit status of a command, and the JSON object that it printed.
    struct Reply: CustomStringConvertible {
        let outcome: Selfheal.Outcome
        let object: [String: Any]

        var status: Int32 { self.outcome.status }
        var description: String { "\(self.outcome)" }

        func text(_ name: String) -> String? { self.object[name] as? String }
        func number(_ name: String) -> Int? { self.object[name] as? Int }
        func list(_ name: String) -> [Reply] {
            (self.object[name] as? [[String: Any]] ?? []).map { Reply(outcome: self.outcome, object: $0) }
        }
    }

    let east: Cluster
    let west: Cluster
    let mirror: LabMirror
    let project: Project

    /// `extra` continues the list of brokers, or adds sections to the configuration.
    init(keepsNames: Bool = false, extra: String = "", files: [String: String] = [:]) throws {
        let (east, west) = (try Cluster(), try Cluster())
        (self.east, self.west) = (east, west)
        self.mirror = LabMirror(
            source: ("east", east.client.bootstrap),
            target: ("west", west.client.bootstrap),
            keepsNames: keepsNames,
            timeoutSeconds: 120
        )
        // Only the east has ids, which must not lead a request for the west's broker 1 or 2 there.
        let configuration = """
            store: { folder: store }
            cluster:
              name: pair
              kafka_brokers:
                - { name: e1, host: 127.0.0.1, port: \(east.ports[0].port), datacenter: east, id: 1 }
                - { name: e2, host: 127.0.0.1, port: \(east.ports[1].port), datacenter: east, id: 2 }
                - { name: w1, host: 127.0.0.1, port: \(west.ports[0].port), datacenter: west }
                - { name: w2, host: 127.0.0.1, port: \(west.ports[1].port), datacenter: west }
            \(extra)
            """
        self.project = try Project(files.merging(["selfheal.yaml": configuration]) { first, _ in first })
    }

    func probe(_ arguments: String...) async throws -> Reply {
        try await self.run(["probe", "mirror", "w1"] + (["source_alias=east"] + arguments).flatMap { ["--arg", $0] })
    }

    func probeGroup(_ name: String) async throws -> Reply {
        try await self.run(["probe", "kafka_group", "e2", "--arg", "group=\(name)"])
    }

    func probeCanary(_ words: String...) async throws -> Reply {
        try await self.run(["probe", "kafka_canary"] + words)
    }

    func offsets(_ words: String...) async throws -> Reply {
        try await self.run(["kafka", "offsets", "w1", "--source-alias", "east"] + words)
    }

    func canary(_ words: String...) async throws -> Reply {
        try await self.run(["kafka", "canary"] + words)
    }

    private func run(_ words: [String]) async throws -> Reply {
        let timeout = words.contains("--timeout") ? [] : ["--timeout", "2m"]
        let outcome = try await Selfheal.run(self.project.arguments(words + timeout + ["--format", "json"]))
        let json = try? JSONSerialization.jsonObject(with: Data(outcome.output.utf8))
        let object = try #require(json as? [String: Any] ?? (json as? [[String: Any]])?.first, "\(outcome)")
        return Reply(outcome: outcome, object: object)
    }
}
