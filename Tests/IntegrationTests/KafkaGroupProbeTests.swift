// Selfheal
// SPDX-License-Identifier: Apache-2.0

import LabBrokers
import Testing

/// The `kafka_group` probe against the lab's brokers.
@Suite struct KafkaGroupProbeTests {
    @Test func `the lag counts the partitions with a committed offset`() async throws {
        let pair = try MirroredPair()
        try pair.east.write(50, at: LabClient.now)
        try pair.east.write(9, to: "orders", 1, at: LabClient.now)
        try pair.east.client.commit(20, of: "orders", for: "billing")
        let idle = try await pair.probeGroup("billing")
        #expect(idle.text("state") == "empty" && idle.number("lag") == 30 && idle.number("committed") == 20, "\(idle)")
        try pair.east.mark("billing", in: "members")
        #expect(try await pair.probeGroup("billing").text("state") == "stable")
    }

    @Test func `a missing group and a dead broker have no lag`() async throws {
        let pair = try MirroredPair()
        let missing = try await pair.probeGroup("billing")
        #expect(
            missing.number("lag") == nil && missing.text("problem")?.contains("does not exist") == true,
            "\(missing)"
        )
        pair.east.kill()
        let dead = try await pair.probeGroup("billing")
        #expect(dead.number("lag") == nil && dead.object["answered"] as? Bool == false, "\(dead)")
    }
}
