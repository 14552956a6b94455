// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import Testing

@testable import Console

/// Tests the geometry of the strips and the grouping of the map.
@Suite struct NodeLayoutTests {
    private static func fleet(datacenters: Int) -> [NodeStatus] {
        (1...1_000).map { number in
            NodeStatus(
                name: "web\(number)",
                cluster: "shop",
                datacenter: "dc\(number % datacenters)",
                host: "host",
                roles: ["web"],
                health: number == 999 ? "down" : "up"
            )
        }
    }

    @Test(arguments: [4, 500])
    func `a map of 1,000 nodes is small, and names the failed one`(datacenters: Int) {
        let map = NodeMap(Self.fleet(datacenters: datacenters), budget: NodeMap.usualBudget)
        let named = map.groups.flatMap { $0.nodes.prefix(map.namesPerGroup) }.map(\.name)
        #expect(named.count == 96 && named.contains("web999"))
        #expect(map.groups.count + map.omittedGroups == datacenters)
    }

    @Test func `every word of a search must match`() {
        let nodes = Self.fleet(datacenters: 4)
        #expect(NodeMap.search(nodes, for: "WEB99 dc0").map(\.name) == ["web992", "web996"])
        #expect(NodeMap.search(nodes, for: "down").map(\.name) == ["web999"])
    }

    @Test(arguments: [
        ([5, 0, 0, 0], "can take 2 more failures"), ([4, 0, 0, 1], "can take at least 1 more failure"),
        ([3, 1, 1, 0], "cannot take another failure"), ([3, 0, 0, 2], "may not survive another failure"),
        ([2, 2, 0, 1], "quorum unknown"), ([2, 2, 1, 0], "no quorum without the held nodes"),
        ([1, 3, 0, 1], "quorum lost"),
    ])
    func `unknown voters are not down, and held ones are not up`(counts: [Int], words: String) {
        let quorum = QuorumEntry(
            cluster: "c",
            role: "zookeeper",
            needed: 3,
            up: counts[0],
            down: counts[1],
            held: counts[2],
            unknown: counts[3]
        )
        #expect(quorum.margin.words == words)
    }

    @Test func `a strip clips its bars, keeps short ones visible, and counts its gaps`() {
        let strip = HealthStrip(lasting: 100_000, until: 200_000)
        #expect(strip.bar(from: 0, to: 150_000) == HealthStrip.Bar(x: 0, width: 5_000))
        #expect(strip.bar(from: 199_999, to: 200_000) == HealthStrip.Bar(x: 9_960, width: 40))
        #expect(strip.bar(from: 0, to: 99_999) == nil)
        #expect(strip.ticks(every: 35_000).map(\.x) == [4_000, 7_500])
        let totals = strip.totals(of: [HealthSpan(since: 0, until: 130_000, health: "up", reason: nil)])
        #expect(totals.observed == ["up": 30_000] && totals.unobserved == 70_000)
        #expect(HealthStrip.percent(1_205) == "12.05%")
    }
}
