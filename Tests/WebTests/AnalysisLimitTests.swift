// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

/// Tests the child processes that verify and simulate for pages.
@Suite struct AnalysisLimitTests {
    private static let runbook = "/runbooks/zookeeper_quorum_loss"

    private static func site(monitoring: String = "{}", moreNodes: Int = 0) throws -> Site {
        let site = try Site()
        let nodes =
            (1...3).map { "{ name: zk\($0), host: 127.0.1.\($0), roles: [zookeeper] }" }
            + (1...3).map { "{ name: k\($0), host: 127.0.3.\($0), roles: [kafka_broker] }" }
            + (0..<moreNodes).map {
                "{ name: n\($0), host: 127.0.2.1, roles: [web], labels: { a: \(String(repeating: "x", count: 4_000)) } }"
            }
        let text = """
            cluster: { name: shop, nodes: [\(nodes.joined(separator: ",\n  "))] }
            http: { listen: "127.0.0.1:\(site.port)" }
            monitoring: \(monitoring)
            watch: { manual: ["builtin:zookeeper_quorum_loss"] }
            \(Site.people)
            """
        _ = try Selfheal.write(text, "selfheal.yaml", in: site.project.directory)
        return site
    }

    /// Returns the daemon's analysis process, if it has one.
    private static func child(of daemon: Running) throws -> pid_t? {
        try FileManager.default.contentsOfDirectory(atPath: "/proc").compactMap { pid_t($0) }.first { process in
            func file(_ name: String) -> String {
                String(
                    decoding: FileHandle(forReadingAtPath: "/proc/\(process)/\(name)")?.availableData ?? Data(),
                    as: UTF8.self
                )
            }
            return file("cmdline").contains("--analyze-for-daemon") && file("status").contains("PPid:\t\(daemon.pid)\n")
        }
    }

    @Test func `a verifier that is killed proves nothing, and the daemon continues`() async throws {
        let site = try Self.site()
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let lin = try await site.signIn("lin")
        _ = try await site.page(Self.runbook, as: lin) { _ in (try? Self.child(of: daemon)) != nil }
        kill(try #require(try Self.child(of: daemon)), SIGKILL)
        let html = try await site.page(Self.runbook, as: lin) { !$0.contains("data-pending") }.html
        #expect(html.contains("was killed by signal 9") && html.contains(">not checked<") && !html.contains(">proved<"))
    }

    @Test(arguments: [
        // The request to the child does not fit into a pipe.
        ("{}", 270, 200, "kills zk1, zk2"), ("{ memory_limit_mb: 16 }", 0, 503, "'monitoring.memory_limit_mb' leaves"),
    ])
    func `a simulation takes a large inventory, and fails alone without memory`(
        monitoring: String,
        moreNodes: Int,
        status: Int,
        words: String
    ) async throws {
        let site = try Self.site(monitoring: monitoring, moreNodes: moreNodes)
        let token = try await site.token(for: "lin")
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let answer = try await site.call("\(Self.runbook)/simulate", ["runs": 1], as: token)
        #expect(answer.status == status && answer.json.text.contains(words), "\(answer)")
        #expect(try await site.call("/me", as: token).status == 200)
    }
}
