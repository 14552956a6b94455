// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunActions
package import RunPlan
package import RunVocabulary

/// Sends the probe of a monitor, whose expressions `MonitorProbes` evaluates.
extension LiveProbeRunner {
    /// Adds to a probe's facts the health or the symptoms that a monitor derives from them.
    package typealias MonitorRule = (NodeMonitor, [String: Fact]) -> [String: Fact]

    /// Returns a runner that may answer a scheduled monitor with a recent result.
    package func sharingResults(of monitor: NodeMonitor) -> Self {
        var runner = self
        let lifetime = NodeMonitor.sharingTime(every: monitor.every ?? self.observationTimeout)
        runner.sharing = .monitor(lifetime: lifetime.duration)
        return runner
    }

    /// Probes a node, applies the monitor's rule, and asks other nodes about one that does not answer.
    package func facts(
        of node: Node,
        by monitor: NodeMonitor,
        asking question: ProbeRequest.Question,
        in inventory: Inventory,
        within time: Milliseconds?,
        rule: MonitorRule
    ) async -> [String: Fact] {
        let inventory = inventory.cluster(of: node)
        let timeout = time ?? monitor.timeout ?? self.observationTimeout
        var runner = self.keeping(monitor.maxOutput)
        runner.followsRedirects = monitor.followsRedirects
        let facts =
            if case .kafka(let ask) = question {
                await self.askKafka(ask, of: node, in: inventory, timeout)
            } else {
                await runner.ask(
                    revealing: question,
                    of: node.becoming(monitor.probe.become),
                    in: inventory,
                    timeout
                )
            }
        let judged = self.judge(facts, by: monitor, rule: rule)
        guard monitor.symptoms == nil else {
            return judged
        }
        let seen = await self.addingVantageResults(judged, of: node, asking: question, in: inventory, timeout)
        return await self.addingWitnesses(seen, of: node, asking: question, in: inventory, timeout)
    }
}
