// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Answers the `service` probe where the scenario does not.
extension SimulatedCluster {
    /// Returns the state of the node's process, unless the probe names another service than the node's own.
    ///
    /// The model does not distinguish a stop from a crash, so `state` is unknown while the process is down.
    func serviceFacts(of name: NodeName, asking call: ProbeCall<String>, _ process: SimulatedProcess) -> [String: Fact]
    {
        let own = self.inventory[name].map(self.inventory.ownServices) ?? []
        var facts: [String: Fact] = [
            "answered": .bool(true), "latency": .span(Milliseconds(5)), "controllable": .bool(true),
            "sudoers": .string(""),
            "problem": Self.unscripted,
        ]
        guard own.isEmpty || call["name"].map(own.contains) ?? true else {
            return facts
        }
        guard process.phase != .down else {
            return facts.merging(["running": .bool(false), "cause": .string("the service is not running")]) { $1 }
        }
        facts["problem"] = .string("")
        return facts.merging(ProbeDescriptor.service.samples.results[0]) { $1 }
    }
}
