// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

/// Runs whole failovers between two lab clusters.
///
/// `make test-failover` runs the other stories of `scripts/failover-lab`.
@Suite struct FailoverStoryTests {
    @Test(
        .enabled(if: canFilterInPrivateNetwork, "it needs a network namespace with nftables"),
        .serialized,
        arguments: [["identity"], (ConsulServer.program == nil ? [] : ["--consul"]) + ["failback"]]
    )
    func `clients move to the other cluster, and only one side accepts writes`(words: [String]) async throws {
        let script = "\(Selfheal.repository)/scripts/failover-lab"
        let story = try await Running(words, program: script, environment: ["SELFHEAL": Selfheal.path]).end()
        #expect(story.status == 0 && story.output.hasSuffix("passed\n"), "\(story)")
    }
}
