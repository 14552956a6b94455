// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Foundation
import Probes
import RunActions
import RunPlan
import RunVocabulary
import SSHClient
import ServerFixtures
import TestSupport
import Testing

@testable import LiveProbes

/// Runs single probes with the real runner, and starts real servers for them.
enum ProbeFixture {
    static func healthCheck(
        _ question: ProbeRequest.Question,
        at node: Node? = nil,
        trusting authorities: String? = nil,
        endpoints: [HTTPEndpoint]? = nil,
        jmx: JMXAccess? = nil,
        resolverFile: String = "/dev/null",
        timeout: Milliseconds = .minutes(5)
    ) async throws -> [String: Fact] {
        let prober = try SocketProber()
        let client = try SSHClient()
        let transfer = CurlTransfer()
        let runner = LiveProbeRunner(
            prober: prober,
            client: client,
            transfer: transfer,
            trustedAuthorities: authorities,
            resolverFile: resolverFile
        )
        let order = ProbeRequest(question: question, targets: node.map { [$0.name] } ?? [], timeout: timeout)
        var inventory = Inventory(clusterName: "practice", clusterID: "", nodes: node.map { [$0] } ?? [], services: [])
        inventory.endpoints = endpoints
        inventory.jmx = jmx
        let reports = await runner.probe(order, in: inventory)
        await transfer.shutdown()
        await client.shutDown()
        await prober.shutdown()
        return try #require(reports.first).facts
    }

    /// Calls the body with a temporary directory, and removes it afterwards.
    static func inDirectory(_ work: (_ directory: String) async throws -> Void) async throws {
        let directory = FileManager.default.temporaryDirectory.appending(path: "probe-\(UUID().uuidString)").path()
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(atPath: directory) }
        try await work(directory)
    }

    /// Runs a program that listens on a port until the body returns.
    static func serving(
        _ port: UInt16,
        _ program: String,
        _ arguments: [String],
        _ work: () async throws -> Void
    ) async throws {
        let server = try TestProcess(program, arguments)
        defer { server.stop() }
        try await waitUntil("\(program) to listen on \(port)", within: .seconds(300)) { try await Self.isOpen(port) }
        try await work()
    }

    private static func isOpen(_ port: UInt16) async throws -> Bool {
        try await Self.healthCheck(.tcp(port: "\(port)"), at: Self.node())["open"] == .bool(true)
    }

    static func node() -> Node {
        Node(name: "here", host: "127.0.0.1", roles: ["test"])
    }

    /// Calls the body with a port that is bound but not listening, so that connections are refused and no other process
    /// can take it.
    static func withClosedPort(_ work: (_ port: UInt16) async throws -> Void) async throws {
        let closed = try ClosedPort()
        defer { withExtendedLifetime(closed) {} }
        try await work(closed.port)
    }
}

extension [String: Fact] {
    /// The report's problem text.
    var problemText: String {
        if case .string(let text) = self["problem"] { text } else { "" }
    }
}
