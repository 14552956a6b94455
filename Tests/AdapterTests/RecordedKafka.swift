// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import LabBrokers
import RunPlan
import RunVocabulary
import ServerFixtures
import Synchronization
import Testing

/// Servers that replay the responses of a real Kafka cluster in one state.
final class RecordedKafka: Sendable {
    struct Line: Decodable {
        let state: String
        let node: Int
        /// `controller` for the second listener of a combined node.
        let listener: String?
        let request: String
        let response: String?
        let partitions: [String]?
    }

    private final class Held: Sendable {
        let requests = Mutex<[String]>([])
    }

    private static let names: [Int16: String] = [
        3: "Metadata", 18: "ApiVersions", 32: "DescribeConfigs", 46: "ListPartitionReassignments",
        55: "DescribeQuorum", 60: "DescribeCluster", 2: "ListOffsets", 9: "OffsetFetch", 16: "ListGroups",
        75: "DescribeTopicPartitions", 90: "DescribeShareGroupOffsets",
    ]

    let inventory: Inventory
    /// The output of `kafka-topics --describe`.
    let partitions: [String]?
    private let servers: [ScriptedServer]
    private let held = Held()

    /// The requests that the real node never answered, such as `1 DescribeQuorum`.
    var heldRequests: [String] { self.held.requests.withLock { $0.sorted() } }

    /// Nodes that are `down` refuse connections; `frozen` ones accept them and say nothing.
    init(
        _ state: String,
        version: String = "3.9",
        down: Set<Int> = [],
        frozen: Set<Int> = [],
        listsControllers: Bool = true
    ) throws {
        let mode = String(state.prefix { $0 != "-" })
        let file = URL(filePath: #filePath).deletingLastPathComponent()
            .appending(path: "../Fixtures/kafka-\(version)/\(mode).jsonl").standardizedFileURL
        let all = try Data(contentsOf: file).split(separator: 10).map { try JSONDecoder().decode(Line.self, from: $0) }
        let lines = Array(all[...(try #require(all.lastIndex { $0.state == state }))])
        self.partitions = lines.first { $0.state == state && $0.partitions != nil }?.partitions
        var servers: [ScriptedServer] = []
        var nodes: [Node] = []
        for id in [1, 2, 3] + (mode == "kraft" && listsControllers ? [11, 12, 13] : []) {
            let roles =
                id > 10 ? ["kraft_controller"] : ["kafka_broker"] + (mode == "combined" ? ["kraft_controller"] : [])
            var node = Node(name: NodeName("n\(id)"), host: "127.0.0.1", roles: roles)
            node.id = id
            for (listener, lines) in Dictionary(grouping: lines, by: \.listener) {
                let server = try ScriptedServer { [held] connection, _ in
                    frozen.contains(id) ? connection.waitUntilClosed() : Self.serve(connection, id, lines, held)
                }
                servers.append(server)
                node.ports[listener ?? (id > 10 ? "controller" : "broker")] = Int(server.port)
            }
            // The server keeps its port at 127.0.0.1, so no other test can answer there.
            if down.contains(id) { node.host = "127.0.0.2" }
            nodes.append(node)
        }
        self.servers = servers
        self.inventory = Inventory(clusterName: state, clusterID: "", nodes: nodes, services: [])
    }

    func stop() {
        for server in self.servers { server.stop() }
    }

    private static func serve(_ connection: ScriptedConnection, _ id: Int, _ lines: [Line], _ held: Held) {
        while let head = connection.bytes(4), let bytes = connection.bytes(head.reduce(0) { $0 << 8 | Int($1) }),
            let call = KafkaCall(bytes), var request = self.names[call.api]
        {
            if call.api == 32 { request += call.body[2] == 4 ? " broker" : " topics" }
            if call.api == 9 { request += " " + String(decoding: call.body.dropFirst(2).dropLast(3), as: UTF8.self) }
            if call.api == 2 {
                request += " \(call.body.dropLast(3).suffix(8).reduce(Int64(0)) { $0 << 8 | Int64($1) })"
            }
            let isAlike = { (line: Line) in line.node == id || call.api == 18 && (line.node > 10) == (id > 10) }
            guard let line = lines.last(where: { $0.request == request && isAlike($0) }) else { return }
            guard let hex = line.response.map({ Array($0.utf8) }) else {
                held.requests.withLock { $0.append("\(id) \(request)") }
                connection.waitUntilClosed()
                return
            }
            var response = stride(from: 0, to: hex.count, by: 2).compactMap {
                UInt8(String(decoding: hex[$0...$0 + 1], as: UTF8.self), radix: 16)
            }
            response.replaceSubrange(4..<8, with: bytes[4..<8])
            connection.send(response)
        }
    }
}
