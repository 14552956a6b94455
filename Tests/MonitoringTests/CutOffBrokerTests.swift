// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import ProblemTracking
import RunPlan
import RunVocabulary
import Testing
import WatchSettings

@Suite struct CutOffBrokerTests {
    @Test func `brokers that are cut off page once, with their names`() {
        let nodes = ["n1", "n2", "n3"].map { (name: String) -> Node in
            var node = Node(name: NodeName(name), host: name, roles: ["node"])
            node.monitor = .tcp(port: "app")
            return node.reporting(["cut_off"])
        }
        let inventory = Inventory(clusterName: "c", clusterID: "", nodes: nodes, services: [])
        var fixture = MonitorFixture([], inventory: inventory)
        let evidence = "n1, n2 answer, but are cut off from the quorum"
        fixture.report("cut_off", .string(evidence), from: "n1", "n2")
        fixture.report("cut_off", .string(""), from: "n3")
        fixture.wait(.minutes(2))
        let severities: [Severity] = fixture.notices.map(\.severity)
        let text = fixture.notified.joined(separator: "\n")
        #expect(severities == [.critical], "\(text)")
        #expect(text.contains(evidence), "\(text)")
    }
}
