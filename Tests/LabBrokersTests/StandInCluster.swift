// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import LabBrokers
import ProbeKafka
import Probes
import ServerFixtures
import Synchronization
import Testing

/// Three stand-in brokers in this process, with three controllers or with a ZooKeeper whose quorum the test switches.
final class StandInCluster {
    private final class Switch: Sendable {
        let isOn = Atomic(true)
    }

    let directory = "/tmp/selfheal-brokers-\(UUID().uuidString.prefix(8))"
    var brokers: [Int32: LabBroker] = [:]
    var controllers: [Int32: LabController] = [:]
    var timing = StandInSetting.Timing()

    private let isKRaft: Bool
    private let network = "127.\(Int.random(in: 100...199)).\(Int.random(in: 0...255))"
    private let quorum = Switch()
    private let zooKeeper: ScriptedServer
    private let prober: SocketProber
    private let ledger = RequestLedger()

    init(kraft: Bool, timing: (inout StandInSetting.Timing) -> Void = { _ in }) throws {
        self.isKRaft = kraft
        self.prober = try SocketProber()
        self.zooKeeper = try ScriptedServer { [quorum] connection, _ in
            _ = connection.bytes(4)
            let serves = quorum.isOn.load(ordering: .sequentiallyConsistent)
            connection.send(serves ? "Mode: leader\n" : "This ZooKeeper instance is not currently serving requests\n")
        }
        self.timing.tick = .milliseconds(20)
        self.timing.session = .milliseconds(200)
        timing(&self.timing)
        for id in self.setting(1).voters.keys.sorted() {
            self.controllers[id] = try LabController(self.setting(id))
        }
        for id in 1...3 as ClosedRange<Int32> {
            for path in self.setting(id).logDirectories {
                try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
            }
            try self.start(id)
        }
    }

    func end() {
        for broker in self.brokers.values { broker.kill() }
        for controller in self.controllers.values { controller.stop() }
        self.zooKeeper.stop()
        try? FileManager.default.removeItem(atPath: self.directory)
    }

    /// Brokers have the ids 1 to 3, and controllers 11 to 13.
    func place(_ id: Int32) -> KafkaListenerAddress {
        KafkaListenerAddress(host: "\(self.network).\(id)", port: id > 10 ? 9_093 : 9_092)
    }

    func setting(_ id: Int32) -> StandInSetting {
        func places(_ ids: ClosedRange<Int32>) -> [Int32: KafkaListenerAddress] {
            Dictionary(uniqueKeysWithValues: ids.map { ($0, self.place($0)) })
        }
        var setting = StandInSetting(id: id, clusterID: "c1", directory: self.directory, places: places(1...3))
        setting.voters = self.isKRaft ? places(11...13) : [:]
        setting.zooKeepers = self.isKRaft ? [] : [KafkaListenerAddress(host: "127.0.0.1", port: self.zooKeeper.port)]
        setting.logDirectories = ["a", "b"].map { "\(self.directory)/disks/\(id)/\($0)" }
        setting.metadataDirectory = "\(self.directory)/disks/\(id)/metadata"
        setting.timing = self.timing
        return setting
    }

    func start(_ id: Int32) throws(BrokerRegistry.Refusal) {
        self.brokers[id] = try LabBroker(self.setting(id))
    }

    func loseQuorum() {
        self.quorum.isOn.store(false, ordering: .sequentiallyConsistent)
        self.controllers[12]?.stop()
        self.controllers[13]?.stop()
    }

    func restoreQuorum() throws {
        self.quorum.isOn.store(true, ordering: .sequentiallyConsistent)
        if self.isKRaft {
            self.controllers[12] = try LabController(self.setting(12))
        }
    }

    /// Queries a broker with the real probe, which does not know whether ZooKeeper has a quorum.
    func probe(
        _ id: Int32,
        _ questions: Set<KafkaProbeSpec> = [.metadata, .replication],
        timeout: Duration = .seconds(30)
    ) async -> KafkaReport {
        func endpoint(_ place: KafkaListenerAddress) -> KafkaEndpoint {
            KafkaEndpoint(address: place.host, port: place.port)
        }
        var probe = KafkaProbe(
            endpoint: endpoint(self.place(id)),
            brokerID: id,
            timeout: timeout,
            now: Int64(Date().timeIntervalSince1970 * 1_000)
        )
        probe.controllers = KafkaControllers(endpoints: self.setting(id).voters.values.map(endpoint))
        for (voter, place) in self.setting(id).voters { probe.controllers.ids[endpoint(place)] = voter }
        probe.ledger = self.ledger
        return await probe.ask(questions, using: self.prober)
    }

    /// Sends one request and closes the connection after the first `count` bytes of the response's body, or at the timeout.
    func send(_ request: Request, to id: Int32, count: Int = 1, timeout: Duration = .seconds(30)) async -> [UInt8]? {
        let place = self.place(id)
        // The timeout starts on an open connection, so the request is sent however short it is.
        do {
            var connection = try await self.prober.connect(to: place.host, port: place.port, timeout: .seconds(30))
            let reply = try await connection.exchange(request.frame, receiving: 8 + count, timeout: timeout)
            return Array(reply.dropFirst(8))
        } catch {
            return nil
        }
    }

    /// Polls until the condition holds; the suite's time limit ends a wait that fails.
    func wait(until condition: () async throws -> Bool) async throws {
        while try await !condition() {
            try await Task.sleep(for: self.timing.tick)
        }
    }

    /// The requests that the probe of the first release sent without any precaution.
    enum Request {
        case metadata, topicSettings, describeQuorum, listReassignments

        var frame: [UInt8] {
            var message = KafkaBytes()
            func header(_ api: Int16, _ version: Int16) {
                message.add(api, version)
                message.add(Int32(1))
                message.add(text: "test")
            }
            switch self {
            case .metadata:
                header(3, 1)
                message.add(count: -1)
            case .topicSettings:
                header(32, 1)
                message.add(count: 1)
                message.add(Int8(2))
                message.add(text: "orders")
                message.add(count: -1)
                message.add(UInt8(0))
            case .describeQuorum:
                header(55, 0)
                message.add(raw: [0, 2, 19] + Array("__cluster_metadata".utf8) + [2, 0, 0, 0, 0, 0, 0, 0])
            case .listReassignments:
                header(46, 0)
                message.add(raw: [0, 0, 0, 0xEA, 0x60, 0, 0])
            }
            return message.frame
        }
    }
}
