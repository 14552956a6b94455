// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import LabBrokers
import ServerFixtures
import Synchronization
import TestSupport
import Testing

/// A broker that reports the rights on a topic as Kafka does, and records the requests.
private final class RightsBroker: Sendable {
    private let cluster: IntegrationTests.KafkaInitCanaryTests.Cluster
    private let places = Mutex<[Int32: KafkaListenerAddress]>([:])
    private let received = Mutex<[KafkaCall]>([])

    init(_ cluster: IntegrationTests.KafkaInitCanaryTests.Cluster) {
        self.cluster = cluster
    }

    var calls: [KafkaCall] { self.received.withLock { $0 } }

    func advertise(_ id: Int32, at port: UInt16) {
        self.places.withLock { $0[id] = KafkaListenerAddress(host: "127.0.0.1", port: port) }
    }

    func serve(_ connection: ScriptedConnection) {
        while let head = connection.bytes(4) {
            let length = head.reduce(0) { $0 << 8 | Int($1) }
            guard let bytes = connection.bytes(length), let call = KafkaCall(bytes) else { return }
            self.received.withLock { $0.append(call) }
            connection.send(call.frame(self.answer(call)))
        }
    }

    private func answer(_ call: KafkaCall) -> [UInt8] {
        let places = self.places.withLock { $0 }
        var answer = KafkaBytes()
        answer.add(Int32(0))
        if call.api == 19 {
            answer.add(count: 1)
            answer.add(text: "selfheal-canary")
            answer.add(self.cluster.creationError)
            answer.add(text: nil)
            return answer.bytes
        }
        // The last byte of a request for metadata asks for the rights on the topics.
        guard call.api == 3, call.version == 8, call.body.last == 1 else {
            var scene = ScriptedCluster(alive: places.keys.sorted(), controller: 1)
            if let port = places[2]?.port, self.cluster.unreachable == .zooKeeper {
                scene.alive = [1]
                scene.serverSettings[1] = ["zookeeper.connect": "127.0.0.1:\(port)"]
            }
            var versions = KafkaResponses.offered
            versions[3] = 0...self.cluster.metadataVersion
            versions[19] = 2...2
            let responses = KafkaResponses(scene: scene, id: 1, places: places, versions: versions)
            return responses.body(call.api, call.version, call.body)
        }
        answer.add(count: 1)
        answer.add(Int32(1))
        answer.add(text: "127.0.0.1")
        answer.add(Int32(places[1]?.port ?? 0))
        answer.add(text: nil)  // rack
        answer.add(text: "c1")
        answer.add(Int32(1))  // controller
        answer.add(count: 1)
        answer.add(self.cluster.topicError)
        answer.add(text: "selfheal-canary")
        answer.add(UInt8(0))  // not internal
        answer.add(count: 0)  // partitions
        answer.add(self.cluster.rights, Int32.min)
        return answer.bytes
    }
}

extension IntegrationTests {
    /// `selfheal init --kafka` turns the canary on only where it would work.
    @Suite struct KafkaInitCanaryTests {
        enum Server: Sendable {
            case secondBroker
            case zooKeeper
        }

        /// The answers of a cluster, by default those to a user who may use a topic that is still missing.
        struct Cluster: Sendable {
            /// UNKNOWN_TOPIC_OR_PARTITION.
            var topicError: Int16 = 3
            /// The bits of Describe (8), Write (4) and Read (3).
            var rights: Int32 = 0x118
            var creationError: Int16 = 0
            var metadataVersion: Int16 = 8
            var unreachable: Server?
        }

        private struct Attempt {
            var message: String
            var file: String
            var calls: [KafkaCall]
        }

        private func initialize(_ cluster: Cluster, _ options: [String] = []) async throws -> Attempt {
            let (project, broker, closed) = (try Project([:]), RightsBroker(cluster), try ClosedPort())
            let server = try ScriptedServer { connection, _ in broker.serve(connection) }
            defer { server.stop() }
            broker.advertise(1, at: server.port)
            if cluster.unreachable != nil {
                broker.advertise(2, at: closed.port)
            }
            let made = try await Selfheal.run(
                ["init", project.directory, "--kafka", "127.0.0.1:\(server.port)"] + options
            )
            try #require(made.status == 0, "\(made)")
            let file = try String(contentsOfFile: "\(project.directory)/kafka.yaml", encoding: .utf8)
            withExtendedLifetime((project, closed)) {}
            for call in broker.calls {
                #expect(Self.changesNothing(call), "request \(call.api), version \(call.version)")
            }
            return Attempt(message: made.complaint, file: file, calls: broker.calls)
        }

        private static func changesNothing(_ call: KafkaCall) -> Bool {
            switch call.api {
            case 3:
                // A request that names a topic must forbid its automatic creation.
                var words = KafkaRequestReader(call.body, isFlexible: false)
                let count = words.count()
                for _ in 0..<max(0, count) { _ = words.text() }
                return count <= 0 || (call.version >= 4 && words.number(UInt8.self) == 0)
            case 19: return call.body.last == 1  // validate_only
            default: return call.api == 18 || call.api == 32  // ApiVersions and DescribeConfigs
            }
        }

        @Test(arguments: [false, true])
        func `the canary is on if the login may use its topic`(topicExists: Bool) async throws {
            let made = try await self.initialize(Cluster(topicError: topicExists ? 0 : 3))
            let action = topicExists ? "write to" : "create"
            #expect(made.message.contains("canary: on; the daemon will \(action) the topic 'selfheal-canary'"))
            #expect(made.message.contains("--no-canary"))
            #expect(made.file.contains("  monitors: [kafka_cluster, kafka_canary]\n"))
            let isValidated = made.calls.contains { $0.api == 19 }
            #expect(isValidated != topicExists)
        }

        // The errors are TOPIC_AUTHORIZATION_FAILED (29) and POLICY_VIOLATION (44).
        static let obstacles: [(Cluster, String)] = [
            (Cluster(rights: 0x108), "the login lacks Write on the topic"),
            (Cluster(topicError: 0, rights: 0x110), "the login lacks Read on the topic"),
            (Cluster(topicError: 29, rights: .min), "the login lacks Write and Read on the topic"),
            (Cluster(creationError: 29), "the login lacks Create on the topic"),
            (Cluster(creationError: 44), "POLICY_VIOLATION"),
            (Cluster(rights: .min), "does not report the login's rights"),
            (Cluster(metadataVersion: 3), "does not report the login's rights"),
            (Cluster(unreachable: .secondBroker), "broker 2 does not answer at its advertised address"),
            (Cluster(unreachable: .zooKeeper), "not sent, because ZooKeeper has no quorum"),
        ]

        @Test(arguments: obstacles)
        func `the canary is off with the reason, and the way to turn it on`(
            cluster: Cluster,
            reason: String
        ) async throws {
            let made = try await self.initialize(cluster)
            #expect(made.message.contains("canary: off: ") && made.message.contains(reason), "\(made.message)")
            #expect(made.message.contains("add kafka_canary to 'monitoring.monitors' in kafka.yaml"))
            #expect(made.file.contains("  monitors: [kafka_cluster]\n") && made.file.contains(reason), "\(made.file)")
        }

        @Test func `the canary can be declined`() async throws {
            let made = try await self.initialize(Cluster(), ["--no-canary"])
            #expect(made.message.contains("canary: off, because of --no-canary"))
            #expect(made.file.contains("  monitors: [kafka_cluster]\n"))
            let isValidated = made.calls.contains { $0.api == 19 }
            #expect(!isValidated)

            let project = try Project([:])
            let alone = try await Selfheal.run(["init", project.directory, "--no-canary"])
            #expect(alone.status == 2 && alone.complaint.contains("needs --kafka"), "\(alone)")
        }
    }
}
