// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Runs whole failovers between two lab clusters.
///
/// `make test-failover` runs the other stories of `scripts/failover-lab`.
@Suite struct FailoverStoryTests {
    @Test(
        .enabled("it needs a network namespace with nftables") { await canFilterInPrivateNetwork() },
        .serialized,
        arguments: [["identity"], ["other-side"], (ConsulServer.program == nil ? [] : ["--consul"]) + ["failback"]]
    )
    func `clients move to the other cluster, and only one side accepts writes`(words: [String]) async throws {
        let script = "\(Selfheal.repository)/scripts/failover-lab"
        let running = try Running(words, program: script, environment: ["SELFHEAL": Selfheal.path])
        // Each stage is a wait of its own, because a whole story takes minutes on a slow machine.
        for stage in [
            "approves", "approves ask_", "approves may_we_begin", "approves may_producers_stop", "only one cluster",
        ] {
            try await running.writes(stage)
        }
        let story = try await running.end()
        #expect(story.status == 0 && story.output.hasSuffix("passed\n"), "\(story)")
    }

    @Test(.enabled("it needs a network namespace with nftables") { await canFilterInPrivateNetwork() })
    func `the coordinator's direction holds in the API and across a reload`() async throws {
        let script = "\(Selfheal.repository)/scripts/failover-lab"
        let running = try Running(["direction"], program: script, environment: ["SELFHEAL": Selfheal.path])
        try await running.writes("the API leaves west")
        let story = try await running.end()
        #expect(story.status == 0 && story.output.hasSuffix("passed\n"), "\(story)")
    }
}
