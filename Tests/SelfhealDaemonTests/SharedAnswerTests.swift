// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunPorts
import RunVocabulary
import Synchronization
import TestSupport
import Testing
import WatchSettings

@testable import SelfhealDaemon

/// Tests monitors that send identical probes.
@Suite struct SharedAnswerTests {
    /// Counts its probes, and answers when released.
    private final class Oracle: ProbeRunner {
        private struct State {
            var asked: [ProbeRequest] = []
            var healthChecks = 0
            var waiting: [CheckedContinuation<Void, Never>] = []
            var mayAnswer = true
        }

        private let state = Mutex(State())

        var asked: [ProbeRequest] { self.state.withLock { $0.asked } }
        var healthChecks: Int { self.state.withLock { $0.healthChecks } }

        func beSilent() {
            self.state.withLock { $0.mayAnswer = false }
        }

        func speak() {
            let waiting = self.state.withLock { state in
                state.mayAnswer = true
                defer { state.waiting = [] }
                return state.waiting
            }
            for continuation in waiting {
                continuation.resume()
            }
        }

        func probe(_ order: ProbeRequest, in inventory: Inventory) async -> [ProbeReport] {
            await withCheckedContinuation { continuation in
                let mayAnswer = self.state.withLock { state in
                    state.asked.append(order)
                    if !state.mayAnswer {
                        state.waiting.append(continuation)
                    }
                    return state.mayAnswer
                }
                if mayAnswer {
                    continuation.resume()
                }
            }
            return [ProbeReport(target: order.targets.first, facts: ["answered": .bool(true), "value": .double(1)])]
        }

        func observe(_ nodes: [NodeName], in inventory: Inventory) async -> [ProbeReport] {
            self.state.withLock { $0.healthChecks += 1 }
            return nodes.map { ProbeReport(target: $0, facts: ["serving": .bool(true)]) }
        }
    }

    private static func inventory(_ monitors: [NodeMonitor], nodes count: Int = 100) -> Inventory {
        let nodes = (1...count).map { number in
            var node = Node(name: NodeName("n\(number)"), host: "10.0.0.\(number)", roles: ["node"])
            node.monitors = monitors
            return node
        }
        return Inventory(clusterName: "c", clusterID: "", nodes: nodes, services: [])
    }

    private static func template(_ text: String) throws -> Template {
        Template(try #require(CELTemplate.parse(text).0), place: Place(line: 1, column: 1))
    }

    private static func prober(_ oracle: Oracle, every interval: Milliseconds = .minutes(10)) -> SharingProber {
        var settings = MonitorSettings()
        settings.every = interval
        return SharingProber(base: oracle, answers: SharedAnswers(), settings: settings)
    }

    private static func query(_ text: String) throws -> NodeMonitor {
        let question = ProbeCall(
            .prometheus,
            texts: ["url": try Self.template("http://p:9090"), "query": try Self.template(text)],
            literals: [:]
        )
        return NodeMonitor(name: "query", probe: .generic(question))
    }

    @Test func `a query that covers a hundred nodes is sent once, even while it is in flight`()
        async throws
    {
        let oracle = Oracle()
        let prober = Self.prober(oracle)
        let inventory = Self.inventory([try Self.query("up")])
        oracle.beSilent()
        try await withThrowingTaskGroup(of: ProbeReport.self) { group in
            for node in inventory.nodes {
                group.addTask { await prober.healthCheck(at: node.name, by: "query", in: inventory, within: nil) }
            }
            try await waitUntil("the first query") { !oracle.asked.isEmpty }
            oracle.speak()
            for try await report in group {
                #expect(report.facts["value"] == .double(1))
            }
        }
        #expect(oracle.asked.count == 1)
        #expect(oracle.asked.first?.targets == [])
    }

    @Test func `a stale result or one for another query is not shared`() async throws {
        let oracle = Oracle()
        let impatient = Self.prober(oracle, every: .zero)
        let inventory = Self.inventory([try Self.query("up")])
        for _ in 1...2 {
            _ = await impatient.healthCheck(at: "n1", by: "query", in: inventory, within: nil)
        }
        #expect(oracle.asked.count == 2)
        let other = Self.inventory([try Self.query("up{instance='${{ target.host }}'}")], nodes: 3)
        let prober = Self.prober(oracle)
        for node in other.nodes {
            _ = await prober.healthCheck(at: node.name, by: "query", in: other, within: nil)
        }
        #expect(Set(oracle.asked).count == 4)
    }

    @Test func `two monitors share an identical broker probe, and a single monitor probes directly`() async {
        let oracle = Oracle()
        let prober = Self.prober(oracle)
        let monitors = ["a", "b"].map { NodeMonitor(name: $0, probe: .kafka(ask: [])) }
        let inventory = Self.inventory(monitors + [NodeMonitor(name: "c", probe: .tcp(port: "broker"))], nodes: 2)
        for node in inventory.nodes {
            for monitor in node.allMonitors {
                _ = await prober.healthCheck(at: node.name, by: monitor.name, in: inventory, within: nil)
            }
        }
        #expect(oracle.asked.map(\.targets) == [["n1"], ["n2"]])
        #expect(oracle.healthChecks == 2)
    }
}
