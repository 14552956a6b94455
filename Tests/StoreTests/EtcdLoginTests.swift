// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import SelfhealConfiguration
import ServerFixtures
import TestSupport
import Testing

@testable import Leadership

/// Logs in to a real etcd as a user who may write only below `selfheal/`.
@Suite struct EtcdLoginTests {
    private static func server() async throws -> EtcdServer {
        let etcd = try await EtcdServer.started()
        try await etcd.control("user", "add", "root:root")
        try await etcd.control("user", "grant-role", "root", "root")
        try await etcd.control("user", "add", "healer:pass word")
        try await etcd.control("role", "add", "healer")
        try await etcd.control("role", "grant-permission", "healer", "--prefix", "readwrite", "selfheal/")
        try await etcd.control("user", "grant-role", "healer", "healer")
        return etcd
    }

    @Test func `the lease logs in, and does so again when its token is no longer valid`() async throws {
        let etcd = try await Self.server()
        defer { etcd.stop() }
        let project = try Project(["password": "pass word"])
        defer { withExtendedLifetime(project) {} }
        var endpoint = HTTPEndpoint(url: etcd.url)
        (endpoint.username, endpoint.password) = ("healer", .file("\(project.directory)/password"))
        var configuration = SelfhealConfiguration()
        configuration.inventory.endpoints = [endpoint]
        configuration.highAvailability.etcdEndpoints = [etcd.url]
        configuration.highAvailability.lease = .minutes(10)
        let (first, second) = (try #require(EtcdLease(configuration)), try #require(EtcdLease(configuration)))

        // The credentials do no harm before the login is enabled.
        #expect(try await first.acquire(store: "s", as: "a"))
        try await etcd.control("auth", "enable")
        #expect(try await !second.acquire(store: "s", as: "b"))
        #expect(try await first.renew())
        // Disabling the login revokes all tokens.
        try await etcd.control("--user", "root:root", "auth", "disable")
        try await etcd.control("auth", "enable")
        await first.release()
        #expect(try await second.acquire(store: "s", as: "b"))

        _ = try Selfheal.write("wrong-password", "password", in: project.directory)
        let failure = await #expect(throws: EtcdLease.Failure.self) { try await first.acquire(store: "s", as: "a") }
        #expect(failure?.message.contains("invalid user ID or password") == true)
        #expect(failure?.message.contains("wrong-password") == false)
    }

    @Test func `the failover lock and doctor log in`() async throws {
        let etcd = try await Self.server()
        defer { etcd.stop() }
        try await etcd.control("auth", "enable")
        let (east, west) = (try ClosedPort(), try ClosedPort())
        func run(_ words: String..., prefix: String = "selfheal/failover") async throws -> Selfheal.Outcome {
            let project = try Project([
                "selfheal.yaml": """
                cluster: { name: site }
                clusters:
                  east: { kafka_brokers: [{ name: east1, host: 127.0.0.1, port: \(east.port), id: 1 }] }
                  west: { kafka_brokers: [{ name: west1, host: 127.0.0.1, port: \(west.port), id: 1 }] }
                multi_datacenter:
                  coordination: { primary_dc: east, secondary_dc: west, coordination_service: etcd, url: "\(etcd.url)",
                    prefix: \(prefix) }
                endpoints: [{ url: "\(etcd.url)", username: healer, password: "${PASSWORD}" }]
                """,
                "read.yaml": """
                runbook: read
                steps: [request: { method: POST, url: "\(etcd.url)/v3/kv/range", body: '{"key": "c2VsZmhlYWwvZmFpbG92ZXIvbG9jaw=="}', effect: reads }]
                """,
                "take.yaml": """
                runbook: take
                steps: [{ id: take, run: { local: true, command: [selfheal, failover, lock, east], effect: changes } }]
                """,
            ])
            defer { withExtendedLifetime(project) {} }
            return try await Selfheal.run(project.arguments(words), environment: ["PASSWORD": "pass word"])
        }
        let allowed = try await run("doctor")
        #expect(allowed.output.contains("store") && !allowed.output.contains("failover lock"), "\(allowed)")
        let denied = try await run("doctor", "--format", "json", prefix: "other")
        #expect(denied.status == 1 && denied.output.contains("etcdserver: permission denied"), "\(denied)")

        let taken = try await run("run", "take.yaml")
        #expect(taken.status == 0, "\(taken)")
        let read = try await run("run", "read.yaml")
        #expect(read.status == 0, "\(read)")
    }
}
