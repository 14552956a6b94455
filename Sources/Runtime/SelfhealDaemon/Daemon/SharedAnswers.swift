// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunCore
import RunPlan
import RunPorts
import RunVocabulary
import Synchronization

/// Has monitors that ask the same share one answer while it is young: a thousand nodes that one query tells of are one question.
///
/// What a monitor alone asks of its node goes straight to it. Runs never come here: their evidence is their own.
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

    func look(
        at target: NodeName,
        by name: String,
        in inventory: Inventory,
        within time: Milliseconds?
    ) async -> ProbeReport {
        guard let node = inventory[target], let monitor = node.allMonitors.first(where: { $0.name == name }),
            monitor.mayShare(with: node.allMonitors, in: inventory), let question = monitor.question(about: node)
        else {
            return await self.base.look(at: target, by: name, in: inventory, within: time)
        }
        var order = ProbeRequest(
            question: question,
            targets: question.asks(node) ? [target] : [],
            timeout: time ?? monitor.timeout ?? self.settings.timeout
        )
        order.become = monitor.probe.become
        // Between two looks of one monitor there is always a new answer.
        let lifetime = self.settings.interval(of: monitor).duration / 2
        let facts = await self.answers.answer(to: order, youngerThan: lifetime) { [order] in
            await self.base.probe(order, in: inventory).first?.facts ?? [:]
        }
        return ProbeReport(target: target, facts: monitor.judged(facts, about: node, asking: question))
    }
}

extension NodeMonitor {
    /// Whether others may ask the same: about any node, somebody who knows of many; of this node, another of its monitors.
    ///
    /// Where others are asked about a silent node, each monitor goes its own way to them.
    fileprivate func mayShare(with monitors: [NodeMonitor], in inventory: Inventory) -> Bool {
        // Only the probe runner can resolve a secret in the health rule.
        guard self.healthy?.text.contains(ConfiguredSecrets.referencePrefix) != true else {
            return false
        }
        return switch self.probe {
        case .generic(let call) where call.descriptor.portArgument == nil: true
        case .http, .tcp, .zookeeper, .kafka, .ssh, .generic:
            monitors.count > 1 && inventory.vantage == nil && monitors.count { $0.probe == self.probe } > 1
        }
    }
}

/// Answers, and those who wait for one that is on its way.
final class SharedAnswers: Sendable {
    private enum Entry {
        case asked(waiting: [CheckedContinuation<[String: Fact]?, Never>])
        case answered([String: Fact], at: ContinuousClock.Instant)
    }

    /// Answers that are kept; when there are more, all that came are forgotten.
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

    /// What somebody else was told or will be; nothing for who is to ask.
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
