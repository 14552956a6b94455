// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Doctor
import DoctorChecks
import Foundation
import ProbeZooKeeper
import Probes
import RunActions
import RunPlan
import RunVocabulary
import SSHClient
import ServerFixtures
import TestSupport
import Testing

@testable import LiveProbes

/// Tests a real ZooKeeper server that has only a `secureClientPort`, and requires a client certificate.
@Suite(.timeLimit(.minutes(10))) struct SecuredZooKeeperTests {
    private static let classPath = ["zookeeper", "netty-codec", "netty-resolver", "netty-transport-native-unix-common"]
        .map { "/usr/share/java/\($0).jar" }.joined(separator: ":")

    private static func inventory(_ port: UInt16, _ encryption: TLSOptions) -> Inventory {
        var node = Node(name: "zk1", host: "127.0.0.1", roles: ["zookeeper"])
        node.ports = ["client": Int(port)]
        var inventory = Inventory(clusterName: "test", clusterID: "c1", nodes: [node], services: [])
        inventory.zookeeperEncryption = encryption
        return inventory
    }

    /// Writes the server's files, and returns the arguments of `java`.
    private static func prepare(_ port: UInt16, _ own: MailSink.Certificate, in directory: String) throws -> [String] {
        let pair = try [own.key, own.certificate].map { try String(contentsOfFile: $0, encoding: .utf8) }.joined()
        try pair.write(toFile: "\(directory)/server.pem", atomically: false, encoding: .utf8)
        let settings = """
            dataDir=\(directory)/data
            secureClientPort=\(port)
            secureClientPortAddress=127.0.0.1
            serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory
            ssl.keyStore.location=\(directory)/server.pem
            ssl.trustStore.location=\(own.certificate)
            ssl.clientAuth=need
            4lw.commands.whitelist=srvr,mntr
            admin.enableServer=false
            """
        try settings.write(toFile: "\(directory)/zoo.cfg", atomically: false, encoding: .utf8)
        return [
            "-Xmx64m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:CompileThresholdScaling=30", "-cp",
            Self.classPath,
            "org.apache.zookeeper.server.ZooKeeperServerMain", "\(directory)/zoo.cfg",
        ]
    }

    @Test func `words, sessions and doctor use TLS, and a refused certificate leaves the state unknown`() async throws {
        let (prober, client) = (try SocketProber(), try SSHClient())
        let runner = LiveProbeRunner(prober: prober, client: client)
        let port = try ClosedPort.reserve()
        func facts(_ encryption: TLSOptions, _ timeout: Milliseconds = .minutes(2)) async -> [String: Fact] {
            let order = ProbeRequest(
                question: .zookeeper([.srvr, .mntr, .clusterID]),
                targets: ["zk1"],
                timeout: timeout
            )
            return await runner.probe(order, in: Self.inventory(port, encryption))[0].facts
        }
        try await ProbeFixture.inDirectory { directory in
            let own = try await MailSink.Certificate(in: directory)
            let known = TLSOptions(authorities: own.certificate, certificate: own.certificate, key: own.key)
            try await ProbeFixture.serving(port, "/usr/bin/java", try Self.prepare(port, own, in: directory)) {
                try await waitUntil("ZooKeeper serves") { await facts(known, .seconds(5))["serving"] == .bool(true) }
                let dial = ZooKeeperProbe.dial(with: known)
                var session = try await ZooKeeperSession.open(
                    address: "127.0.0.1",
                    port: port,
                    dial: dial,
                    timeout: .seconds(120),
                    using: prober
                )
                try await session.create("/cluster")
                try await session.create("/cluster/id", data: Array(#"{"id":"c1"}"#.utf8))
                try await session.close()

                let found = await facts(known)
                #expect(found["mode"] == .string("standalone") && found["cluster_id"] == .string("c1"), "\(found)")
                #expect(found["problem"] == .string(""))
                let finding = await ClusterIDCheck.finding(
                    in: Self.inventory(port, known),
                    using: prober,
                    timeout: .minutes(2)
                )
                #expect(finding?.grade == .fine, "\(String(describing: finding))")

                let refused: [(TLSOptions, String)] = [
                    (.init(certificate: own.certificate, key: own.key), "failed certificate verification"),
                    // The alert for a missing client certificate depends on Java's version.
                    (.init(authorities: own.certificate), "alert"),
                ]
                for (encryption, reason) in refused {
                    let found = await facts(encryption)
                    #expect(found["serving"] == nil && found.problemText.contains(reason), "\(found)")
                }
            }
            try await ProbeFixture.withClosedPort { closed in
                let order = ProbeRequest(
                    question: .zookeeper([.srvr, .clusterID]),
                    targets: ["zk1"],
                    timeout: .minutes(2)
                )
                let down = await runner.probe(order, in: Self.inventory(closed, known))[0].facts
                #expect(down["answered"] == .bool(false) && down["serving"] == .bool(false), "\(down)")
            }
        }
        await client.shutDown()
        await prober.shutdown()
    }
}
