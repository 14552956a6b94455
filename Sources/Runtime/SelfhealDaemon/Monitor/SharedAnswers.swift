// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunPorts
import RunVocabulary
import Synchronization
import WatchSettings

/// Lets monitors with identical probes share one recent result, so that a query that covers a thousand nodes is sent
/// once.
///
/// A probe that is unique to one monitor goes straight to its node. Runs never use this type, because they need their
/// own evidence.
struct SharingProber: ProbeRunner {
    let base: any ProbeRunner
    let answers: SharedAnswers
    let settings: MonitorSettings

    var executor: (any TaskExecutor)? { self.base.executor }

    func probe(_ order: ProbeRequest, in inventory: Inventory) async -> [ProbeReport] {
        await self.base.probe(order, in: inventory)
    }

    func observe(_ nodes: [NodeName], in inventory: Inventory) async -> [ProbeReport] {
        await self.base.observe(nodes, in: inventory)
    }

    func healthCheck(
        at target: NodeName,
        by name: String,
        in inventory: Inventory,
        within time: Milliseconds?
    ) async -> ProbeReport {
        guard let node = inventory[target], let monitor = node.scheduledMonitors.first(where: { $0.name == name }),
            monitor.mayShare(with: node.scheduledMonitors, in: inventory), let question = monitor.question(about: node)
        else {
            return await self.base.healthCheck(at: target, by: name, in: inventory, within: time)
        }
        var order = ProbeRequest(
            question: question,
            targets: question.asks(node) ? [target] : [],
            timeout: time ?? monitor.timeout ?? self.settings.timeout
        )
        order.become = monitor.probe.become
        order.outputLimit = monitor.maxOutput
        let lifetime = NodeMonitor.sharingTime(every: self.settings.interval(of: monitor)).duration
        let facts = await self.answers.answer(to: order, youngerThan: lifetime) { [order] in
            await self.base.probe(order, in: inventory).first?.facts ?? [:]
        }
        return ProbeReport(target: target, facts: monitor.judged(facts, about: node, asking: question))
    }
}

extension NodeMonitor {
    /// Whether another monitor may send the same probe, either to a third party that covers many nodes or to this node.
    ///
    /// Probes are not shared if vantage nodes are configured.
    fileprivate func mayShare(with monitors: [NodeMonitor], in inventory: Inventory) -> Bool {
        // Only the probe runner can resolve a secret in the health rule, or follow a redirect.
        guard !ReferenceText.occurs(in: self.healthy?.text ?? ""), !self.followsRedirects else {
            return false
        }
        return switch self.probe {
        case .generic(let call) where call.descriptor.portArgument == nil && !call.needsTargets:
            !call.descriptor.runsProgram
        case .http, .tcp, .zookeeper, .kafka, .ssh, .generic:
            monitors.count > 1 && inventory.vantage == nil && monitors.count { $0.probe == self.probe } > 1
        }
    }
}

/// The cached results, and the callers that wait for one in flight.
final class SharedAnswers: Sendable {
    private enum Entry {
        case asked(waiting: [CheckedContinuation<[String: Fact]?, Never>])
        case answered([String: Fact], at: ContinuousClock.Instant)
    }

    /// The maximum number of cached results.
    ///
    /// Beyond it, all completed ones are discarded.
    private static let limit = 10_000

    private let entries: Mutex<[ProbeRequest: Entry]> = Mutex([:])

    func answer(
        to order: ProbeRequest,
        youngerThan lifetime: Duration,
        _ ask: () async -> [String: Fact]
    ) async -> [String: Fact] {
        if let known = await self.known(order, youngerThan: lifetime) {
            return known
        }
        let facts = await ask()
        let old = self.entries.withLock { $0.updateValue(.answered(facts, at: .now), forKey: order) }
        if case .asked(let waiting) = old {
            for continuation in waiting {
                continuation.resume(returning: facts)
            }
        }
        return facts
    }

    /// Discards the results that no probe is waiting for.
    func removeCompleted() {
        self.entries.withLock { entries in
            entries = entries.filter { if case .asked = $0.value { true } else { false } }
        }
    }

    /// Returns a cached or in-flight result, or `nil` if the caller must send the probe.
    private func known(_ order: ProbeRequest, youngerThan lifetime: Duration) async -> [String: Fact]? {
        await withCheckedContinuation { continuation in
            let facts: [String: Fact]?? = self.entries.withLock { entries in
                switch entries[order] {
                case .asked(let waiting):
                    entries[order] = .asked(waiting: waiting + [continuation])
                    return nil
                case .answered(let facts, let at) where ContinuousClock.now - at < lifetime: return facts
                case .answered, nil:
                    if entries.count >= Self.limit {
                        entries = entries.filter { if case .asked = $0.value { true } else { false } }
                    }
                    entries[order] = .asked(waiting: [])
                    return .some(nil)
                }
            }
            if let facts {
                continuation.resume(returning: facts)
            }
        }
    }
}
