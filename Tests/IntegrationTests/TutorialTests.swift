// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Types the commands of each tutorial, and compares the output with the page.
@Suite(.enabled(if: getenv("SELFHEAL_INTEGRATION") != nil, "scripts/test runs it"))
struct TutorialTests {
    @Test(arguments: ["script", "roll", "git", "kafka"])
    func `a tutorial works as written`(name: String) async throws {
        try await Self.follow(name)
    }

    @Test(.enabled("it needs a network namespace with nftables") { await canFilterInPrivateNetwork() })
    func `the switchover works as written`() async throws {
        try await Self.follow("switchover")
    }

    @Test(.enabled("it needs a network namespace with nftables") { await canFilterInPrivateNetwork() })
    func `the failover's incident works as written`() async throws {
        try await Self.follow("../kafka/failover")
    }

    private static func follow(_ name: String) async throws {
        let page = "\(Selfheal.repository)/docs/tutorials/\(name).md"
        let running = try Running(
            [page],
            program: "\(Selfheal.repository)/scripts/run-tutorial",
            environment: ["SELFHEAL": Selfheal.path]
        )
        // Each block is a wait of its own, because a whole tutorial takes minutes.
        for block in 1...(try String(contentsOfFile: page, encoding: .utf8).ranges(of: "```sh\n").count) {
            try await running.writes("block \(block) is done")
        }
        let outcome = try await running.end()
        #expect(outcome.status == 0, "\(outcome)")
    }
}
