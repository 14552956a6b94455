// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
import LiveProbes
import Testing

@Suite struct DescriptorLimitTests {
    @Test(
        arguments: [
            (nodes: 8, soft: 1_024, hard: 524_288, wanted: nil),
            (nodes: 1_000, soft: 1_024, hard: 524_288, wanted: 12_256),
            (nodes: 1_000, soft: 1_024, hard: 4_096, wanted: 4_096),
            (nodes: 1_000, soft: 65_536, hard: 65_536, wanted: nil),
            (nodes: 1_000, soft: 1_024, hard: UInt64.max, wanted: 12_256),
            // Ten thousand nodes can be monitored with 20,000 descriptors, because not all are probed at once.
            (nodes: 10_000, soft: 1_024, hard: 20_000, wanted: 20_000),
        ] as [(nodes: Int, soft: UInt64, hard: UInt64, wanted: UInt64?)]
    )
    func `the descriptor limit grows with the number of nodes`(
        nodes: Int,
        soft: UInt64,
        hard: UInt64,
        wanted: UInt64?
    ) throws {
        #expect(try DescriptorLimit.wanted(forNodes: nodes, soft: soft, hard: hard) == wanted)
    }

    @Test func `a hard limit that is too low is refused with the fix`() throws {
        let shortage = try #require(throws: DescriptorLimit.Shortage.self) {
            try DescriptorLimit.wanted(forNodes: 1_000, soft: 1_024, hard: 1_500)
        }
        #expect(shortage.needed == 1_768)
        #expect("\(shortage)".contains("LimitNOFILE=1768"))
        #expect("\(shortage)".contains("is limited to 1500"))
    }

    // Raising the limit does not affect other tests, but lowering it would. So use a fleet that needs slightly more
    // than the current limit.
    @Test(
        .enabled("the hard limit leaves nothing to raise") {
            processLimit().rlim_max >= processLimit().rlim_cur + 1_000
        }
    )
    func `the limit of the process is really raised`() throws {
        let nodes = (Int(processLimit().rlim_cur) - 256) / 12 + 20
        try DescriptorLimit.raise(forNodes: nodes)
        #expect(processLimit().rlim_cur == rlim_t(256 + 12 * nodes))
    }
}

private func processLimit() -> rlimit {
    var limit = rlimit()
    getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit)
    return limit
}
