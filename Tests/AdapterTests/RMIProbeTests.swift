// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunActions
import RunCore
import RunPlan
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

/// Tests JMX over RMI against the JVM of a real ZooKeeper server.
@Suite(.timeLimit(.minutes(10))) struct RMIProbeTests {
    private struct Agent {
        let port: UInt16
        var directory = ""
        var clientPort: UInt16 = 0

        var login: JMXAccess { JMXAccess(user: "monitor", password: .file("\(self.directory)/right")) }
        var certificate: String { "\(self.directory)/certificate.pem" }
        var key: String { "\(self.directory)/key.pem" }

        func read(_ arguments: [String: String?] = [:], with access: JMXAccess? = nil) async throws -> [String: Fact] {
            let usual: [String: String?] = [
                "port": "\(self.port)", "mbean": "java.lang:type=Runtime", "attribute": "SpecVendor",
            ]
            let call = ProbeCall(.jmx, usual.merging(arguments) { $1 })
            return try await ProbeFixture.healthCheck(.generic(call), at: ProbeFixture.node(), jmx: access)
        }

        func read(_ mbean: String, _ attribute: String, _ path: String? = nil) async throws -> [String: Fact] {
            try await self.read(["mbean": mbean, "attribute": attribute, "path": path])
        }
    }

    private static let vendor = Fact.string("Oracle Corporation")

    private static func number(in facts: [String: Fact]) throws -> Double {
        let number: Double? = if case .double(let number) = facts["value"] { number } else { nil }
        return try #require(number, "\(facts)")
    }

    /// Runs ZooKeeper with these `jmxremote` properties; its stubs name an address on which nothing listens.
    private static func withAgent(
        _ properties: [String],
        onePort: Bool = false,
        _ work: (Agent) async throws -> Void
    ) async throws {
        let (registry, second, client) = (try ClosedPort(), try ClosedPort(), try ClosedPort())
        defer { withExtendedLifetime((registry, second, client)) {} }
        try await ProbeFixture.inDirectory { directory in
            let files = [
                "zoo.cfg": "dataDir=\(directory)\nclientPort=\(client.port)\nclientPortAddress=127.0.0.1",
                "passwords": "monitor open-sesame", "access": "monitor readonly", "right": "open-sesame",
                "wrong": "shut-sesame",
            ]
            for (name, text) in files {
                try text.write(toFile: "\(directory)/\(name)", atomically: false, encoding: .utf8)
                chmod("\(directory)/\(name)", 0o600)
            }
            let agent = Agent(port: registry.port, directory: directory, clientPort: client.port)
            let common = [
                "host=127.0.0.1", "port=\(registry.port)", "rmi.port=\(onePort ? registry.port : second.port)",
                "password.file=\(directory)/passwords", "access.file=\(directory)/access",
            ]
            var arguments = (common + properties).map { "-Dcom.sun.management.jmxremote.\($0)" }
            if !properties.contains("ssl=false") { arguments += try await self.makeKeyStore(for: agent) }
            arguments += [
                "-Djava.rmi.server.hostname=127.0.0.2", "-Dzookeeper.admin.enableServer=false",
                "-Xmx64m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData",
                "-cp", "/usr/share/java/zookeeper.jar", "org.apache.zookeeper.server.ZooKeeperServerMain",
                "\(directory)/zoo.cfg",
            ]
            try await ProbeFixture.serving(client.port, "/usr/bin/java", arguments) { try await work(agent) }
        }
    }

    /// Makes one self-signed certificate for both sides, and returns the JVM's options for it.
    private static func makeKeyStore(for agent: Agent) async throws -> [String] {
        let store = "\(agent.directory)/store.p12"
        let commands = [
            "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=jmx "
                + "-addext subjectAltName=IP:127.0.0.1 -keyout \(agent.key) -out \(agent.certificate)",
            "pkcs12 -export -in \(agent.certificate) -inkey \(agent.key) -out \(store) -passout pass:changeit",
        ]
        for command in commands {
            try #require(try await runProgram("/usr/bin/openssl", command.split(separator: " ").map(String.init)) == 0)
        }
        return ["keyStore", "trustStore"].flatMap {
            ["-Djavax.net.ssl.\($0)=\(store)", "-Djavax.net.ssl.\($0)Password=changeit"]
        }
    }

    @Test func `a plain port gives values and problems, and keeps no connection`() async throws {
        try await Self.withAgent(["authenticate=false", "ssl=false"], onePort: true) { agent in
            let detected = try await agent.read()
            #expect(detected["text"] == Self.vendor && detected["answered"] == .bool(true), "\(detected)")
            #expect(try await agent.read(["protocol": "rmi"])["text"] == Self.vendor)
            #expect(try await agent.read(["protocol": "jolokia"])["text"] == nil)

            let memory = "java.lang:type=Memory"
            #expect(try await agent.read(memory, "Verbose")["text"] == .string("false"))
            let used = try await agent.read(memory, "HeapMemoryUsage", "used")
            #expect((1e5...7e7).contains(try Self.number(in: used)))
            let property = try await agent.read("java.lang:type=Runtime", "SystemProperties", "file.separator")
            #expect(property["text"] == .string("/"), "\(property)")
            try await waitUntil("ZooKeeper's own MBean") {
                let server = "org.apache.ZooKeeperService:name0=StandaloneServer_port\(agent.clientPort)"
                return try await agent.read(server, "TickTime")["value"] == .double(3_000)
            }

            let problems = [
                (memory, "HeapMemoryUsage", "committed, init, max, used"),
                (memory, "Nothing", "AttributeNotFoundException"),
                ("a:b=é", "Value", "InstanceNotFoundException: a:b=é"),
                ("a:b=c,,", "Value", "Invalid"),
            ]
            for (mbean, attribute, problem) in problems {
                let facts = try await agent.read(mbean, attribute)
                #expect(facts["answered"] == .bool(true) && facts["text"] == nil, "\(facts)")
                #expect(facts.problemText.contains(problem), "\(facts)")
            }
            let downgraded = try await agent.read(with: JMXAccess(encryption: .init()))
            #expect(downgraded.problemText.contains("does not use TLS"), "\(downgraded)")
            #expect(try await agent.read(["tls": "optional"], with: JMXAccess(encryption: .init()))["text"] != nil)

            // The JVM keeps a thread for two minutes for each connection that is not closed.
            func threads() async throws -> Double {
                try Self.number(in: await agent.read("java.lang:type=Threading", "ThreadCount"))
            }
            let before = try await threads()
            for index in 0..<30 { _ = try await agent.read(memory, index.isMultiple(of: 2) ? "Verbose" : "Nothing") }
            try await waitUntil("the threads to end", within: .seconds(90)) { try await threads() < before + 10 }
        }
    }

    @Test func `a password is checked on a second port, and never shown`() async throws {
        try await Self.withAgent(["ssl=false"]) { agent in
            let right = try await agent.read(with: agent.login)
            #expect(right["text"] == Self.vendor, "\(right)")
            #expect(try await agent.read().problemText.contains("set 'jmx: { user, password }'"))
            let wrong = try await agent.read(["password": "${file:\(agent.directory)/wrong}"], with: agent.login)
            #expect(wrong["answered"] == .bool(true) && wrong["text"] == nil, "\(wrong)")
            #expect(wrong.problemText.hasPrefix("authentication failed") && !"\(wrong)".contains("sesame"))
        }
    }

    @Test func `TLS behind a plain registry needs a trusted certificate`() async throws {
        try await Self.withAgent(["ssl=true"]) { agent in
            var access = agent.login
            let untrusted = try await agent.read(with: access)
            #expect(untrusted.problemText.contains("failed certificate verification"), "\(untrusted)")
            access.encryption = .init(authorities: agent.certificate)
            let trusted = try await agent.read(with: access)
            #expect(trusted["text"] == Self.vendor, "\(trusted)")
        }
    }

    @Test func `a registry with TLS is detected, and gets the client certificate`() async throws {
        let properties = ["authenticate=false", "registry.ssl=true", "ssl.need.client.auth=true"]
        try await Self.withAgent(properties, onePort: true) { agent in
            var access = JMXAccess(encryption: .init(authorities: agent.certificate))
            let anonymous = try await agent.read(with: access)
            #expect(anonymous["answered"] == nil && anonymous.problemText.contains("certificate, key"), "\(anonymous)")
            access.encryption = .init(authorities: agent.certificate, certificate: agent.certificate, key: agent.key)
            let known = try await agent.read(with: access)
            #expect(known["text"] == Self.vendor, "\(known)")
        }
    }

    @Test func `a refusal is definite only on the configured port`() async throws {
        try await ProbeFixture.withClosedPort { closed in
            let agent = Agent(port: closed)
            #expect(try await agent.read(["protocol": "rmi"])["answered"] == .bool(false))
            #expect(try await agent.read(["protocol": "rmi", "if_refused": "unknown"])["answered"] == nil)

            let file = URL(filePath: #filePath).deletingLastPathComponent()
                .appending(path: "../../Fuzzing/jmx-seeds/server-stub").standardized
            let recorded = Array(try Data(contentsOf: file))
            // The port precedes the object's id of 22 bytes and two closing bytes.
            let port = [UInt8(closed >> 8), UInt8(closed & 0xFF)]
            let stub = Array(recorded.dropLast(26)) + port + Array(recorded.suffix(24))
            let registry = try ScriptedServer { connection, _ in
                _ = connection.bytes(7)
                connection.send([0x4E, 0, 0, 0, 0, 0, 0])
                _ = connection.bytes(56)
                for byte in stub { connection.send([byte]) }
                connection.waitUntilClosed()
            }
            defer { registry.stop() }
            let facts = try await Agent(port: registry.port).read(["protocol": "rmi"])
            #expect(facts["answered"] == .bool(true), "\(facts)")
            #expect(facts.problemText.contains("second port, \(closed): connection refused"), "\(facts)")
        }
    }
}
