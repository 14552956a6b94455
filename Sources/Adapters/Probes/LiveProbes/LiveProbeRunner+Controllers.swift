// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProbeKafka
import RunPlan
import RunVocabulary

/// Probes KRaft controllers, through the brokers if a controller's listener is closed to Selfheal.
extension LiveProbeRunner {
    /// The number of brokers that are asked about one controller.
    private static let brokersPerController = 3

    func askController(
        _ questions: [RunPlan.KafkaProbeSpec],
        of node: Node,
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) async -> [String: Fact] {
        let brokers = Self.brokers(beside: node, in: inventory)
        guard let id = node.id.flatMap({ Int32(exactly: $0) }), !brokers.isEmpty else {
            guard node.isControllerWithoutPort else {
                return await self.askListener(questions, of: node, in: inventory, timeout)
            }
            let remedy = "give it a 'port', or give it an 'id' and list the brokers of its cluster"
            return .failed(.unconfigured, "the controller \(node.name) cannot be asked; \(remedy)")
        }
        let start = ContinuousClock.now
        var own: [String: Fact]?
        if !node.isControllerWithoutPort {
            own = await self.askListener(questions, of: node, in: inventory, Milliseconds(timeout.count * 2 / 3))
        }
        // A broker forwards the question, and so can get the answer of a leader that Selfheal cannot reach.
        let lacksLeader = own?["controller"] == .bool(false) && own?["serving"] == nil && own?["quorum_leader"] == nil
        if let own, own["answered"] != nil, !lacksLeader {
            return own
        }
        let left = max(Milliseconds(start + timeout.duration - ContinuousClock.now), Milliseconds(timeout.count / 3))
        let report = await self.vote(ofController: id, from: brokers, in: inventory, left)
        // A silent listener may be on a host that is cut off, so the brokers' report never marks it as down.
        if var own, report.serving != true {
            own.addProblem(report.problem.map { "through the brokers: \($0)" })
            return own
        }
        own?.setFailure(nil)
        var facts = (own ?? [:]).merging(report.facts) { $1 }
        facts["latency"] = .span(Milliseconds(ContinuousClock.now - start))
        if report.serving == true {
            // It answers the leader.
            facts["answered"] = .bool(true)
            if questions.contains(.process) {
                facts["exited"] = .bool(false)
                facts["hung"] = .bool(false)
            }
        }
        if case .string(let problem)? = own?["problem"], !lacksLeader {
            facts.addProblem("the brokers report it in sync, but its own listener cannot be asked: \(problem)")
        }
        return facts
    }

    /// Returns the first report of a broker that has reached the leader, or else the last failure.
    private func vote(
        ofController id: Int32,
        from brokers: [Node],
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) async -> KafkaReport {
        await withTaskGroup(of: KafkaReport?.self) { group in
            for broker in brokers.shuffled().prefix(Self.brokersPerController) {
                group.addTask {
                    let probe = try? self.probe(of: broker, asking: [.metadata], in: inventory, timeout)
                    return await probe?.vote(ofController: id, using: self.prober)
                }
            }
            var last = KafkaReport()
            last.problems = ["no broker can be asked; check their ports and the settings under 'kafka:'"]
            for await case let report? in group {
                last = report
                if report.quorumLeader != nil {
                    group.cancelAll()
                    break
                }
            }
            return last
        }
    }
}
