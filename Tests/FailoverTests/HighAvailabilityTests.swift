// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Injects faults into three daemons with real PostgreSQL, etcd and sshds.
///
/// `make torture` runs 300 histories and the other stories of `scripts/ha-lab`.
@Suite struct HighAvailabilityTests {
    @Test(
        .enabled("it needs a network namespace with nftables") { await canFilterInPrivateNetwork() },
        .serialized,
        arguments: [["histories", "3", "--seed", "3"], ["story", "no-fencing"]]
    )
    func `no command runs twice, unless fencing is switched off`(words: [String]) async throws {
        let script = "\(Selfheal.repository)/scripts/ha-lab"
        let lab = try await Running(words, program: script, environment: ["SELFHEAL": Selfheal.path]).end()
        #expect(lab.status == 0 && lab.output.hasSuffix("passed\n"), "\(lab)")
    }
}
