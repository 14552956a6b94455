// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import HTTPService
import Monitoring
package import RunPlan
package import RunVocabulary
package import SelfhealConfiguration
import Synchronization
import WatchSettings

/// Spreads the leader's health checks over the instances.
///
/// A failure of an instance never becomes a result: the next instance on the ring runs the check, and the leader is always on the ring.
package final class SharedProbes: Sendable {
    package typealias Facts = [String: Fact]
    package typealias Log = @Sendable (_ isWarning: Bool, _ event: String, _ message: String, [JSONMember]) -> Void

    package struct Counts: Sendable {
        /// The completed checks, by instance.
        package var probes: [String: Int] = [:]
        /// The checks that an instance did not complete.
        package var failures: [String: Int] = [:]
        /// Whether each live peer takes probes.
        package var isSharing: [String: Bool] = [:]
        /// The nodes about which the instances disagree.
        package var disputedNodes: [String] = []
    }

    private enum Reply: Sendable {
        case facts(Facts)
        case failed
        case mismatched
    }

    private typealias Waiter = (check: NamedCheck, continuation: CheckedContinuation<Reply, Never>)

    private struct State {
        var roster = PeerRoster()
        var replicationFactor = 1
        var batches: [String: [Waiter]] = [:]
        var counts = Counts()
        /// The monitors of each node whose last results differed between instances.
        var disputes: [NodeName: Set<String>] = [:]
    }

    private static let tick = Duration.milliseconds(250)
    /// The time for which a batch collects checks.
    private static let linger = Duration.milliseconds(2)
    /// The bounds on the time for which an instance may be silent, which is a quarter of the probe interval.
    private static let silence = Duration.milliseconds(600)...Duration.seconds(2)
    /// A check with vantage nodes takes up to four timeouts; after this many, the instance counts as failed.
    private static let timeoutsPerCheck = 5

    private let client: PeerClient
    private let log: Log
    private let digest = InventoryDigest()
    private let state = Mutex(State())

    package init(
        configuration: @escaping @Sendable () -> SelfhealConfiguration,
        view: @escaping @Sendable () -> InstanceView,
        log: @escaping Log
    ) {
        self.client = PeerClient(configuration: configuration, view: view)
        self.log = log
        self.refresh()
    }

    package var counts: Counts {
        self.state.withLock { state in
            var counts = state.counts
            counts.isSharing = state.roster.peers.mapValues { $0.status == .sharing }
            counts.disputedNodes = state.disputes.keys.map(\.text).sorted()
            return counts
        }
    }

    // MARK: Peers

    /// Follows the list of instances and checks them, until the task is cancelled.
    package func run() async {
        await withDiscardingTaskGroup { work in
            while !Task.isCancelled {
                self.refresh()
                let rules = self.rules
                for (instance, compares) in self.state.withLock({ $0.roster.beginDueChecks(at: .now, rules) }) {
                    work.addTask {
                        let outcome = await self.exchange([], with: instance, comparing: compares) { _ in }
                        self.record(outcome, of: instance, endsCheck: true)
                    }
                }
                try? await Task.sleep(for: Self.tick, clock: .continuous)
            }
        }
    }

    private var rules: PeerRoster.Rules {
        let settings = self.client.configuration().highAvailability
        return PeerRoster.Rules(
            usesWeights: settings.usesWeights,
            healthCheckInterval: settings.healthCheckInterval.duration,
            syncInterval: settings.syncInterval.duration,
            failureThreshold: settings.failureThreshold
        )
    }

    private func refresh() {
        let (view, rules, configuration) = (self.client.view(), self.rules, self.client.configuration())
        let clusters = configuration.clusters
        self.state.withLock { state in
            state.roster.adopt(view, rules)
            state.replicationFactor = max(1, configuration.highAvailability.replicationFactor)
            state.disputes = state.disputes.filter { node, monitors in
                clusters.contains { $0[node].map { monitors.isSubset(of: $0.scheduledMonitors.map(\.name)) } ?? false }
            }
        }
    }

    private func record(_ outcome: PeerRoster.Outcome, of instance: Instance, endsCheck: Bool) {
        let rules = self.rules
        let change = self.state.withLock { $0.roster.record(outcome, of: instance.id, endsCheck: endsCheck, rules) }
        guard let status = change, !Task.isCancelled else {
            return
        }
        let text =
            switch outcome {
            case .failed(let reason): "takes no probes after \(rules.failureThreshold.counted("failure")): \(reason)"
            case _ where status == .sharing: "takes probes"
            default: "takes no probes, because its version (\(instance.version)) or inventory differs from the leader's"
            }
        let fields = [JSONMember("instance", .string(instance.id))]
        self.log(status != .sharing, status.rawValue, "the instance '\(instance.id)' \(text)", fields)
    }

    // MARK: Health checks

    /// Runs a check on the node's instance, and repeats one that does not find the node up on the following instances.
    package func facts(of check: NamedCheck, locally: @escaping @Sendable () async -> Facts) async -> Facts {
        let (order, own, factor) = self.state.withLock {
            ($0.roster.instances(for: check.node.text), $0.roster.own, $0.replicationFactor)
        }
        let ask: @Sendable (String) async -> Reply = { id in
            id == own ? .facts(await locally()) : await self.enqueue(check, for: id)
        }
        var rest = order
        var results: [(instance: String, facts: Facts)] = []
        while !rest.isEmpty, results.count < factor, !results.contains(where: { Self.rank($0.facts) == .up }) {
            let asked = Array(rest.prefix(results.isEmpty ? 1 : factor - results.count))
            rest.removeFirst(asked.count)
            for (id, reply) in zip(asked, await Self.replies(of: asked, ask)) {
                switch reply {
                case .facts(let facts): results.append((id, facts))
                case .mismatched: rest = rest.filter { $0 == own } + rest.filter { $0 != own }
                case .failed: break
                }
            }
        }
        self.note(results, of: check)
        return results.min { Self.rank($0.facts) < Self.rank($1.facts) }?.facts ?? [:]
    }

    private static func replies(of ids: [String], _ ask: @escaping @Sendable (String) async -> Reply) async -> [Reply] {
        guard ids.count > 1 else {
            return [await ask(ids[0])]
        }
        return await withTaskGroup(of: (Int, Reply).self) { group in
            for (index, id) in ids.enumerated() {
                group.addTask { (index, await ask(id)) }
            }
            return await group.reduce(into: ids.map { _ in Reply.failed }) { $0[$1.0] = $1.1 }
        }
    }

    /// The kinds of result, beginning with the one that prevails.
    private enum Rank: Comparable {
        case up
        /// The node responded, and is down or of unknown health.
        case reached
        case down
        case unknown
    }

    private static func rank(_ facts: Facts) -> Rank {
        switch HealthModel.health(in: facts) {
        case .up: .up
        case _ where facts["answered"] == .bool(true): .reached
        case .down: .down
        case .unknown: .unknown
        }
    }

    /// Counts the results, and logs the beginning of a disagreement.
    private func note(_ results: [(instance: String, facts: Facts)], of check: NamedCheck) {
        let healths = results.map { HealthModel.health(in: $0.facts) }
        let isDisputed = healths.contains { $0 != healths[0] }
        let isNew = self.state.withLock { state -> Bool in
            for result in results {
                state.counts.probes[result.instance, default: 0] += 1
            }
            guard !isDisputed else {
                return state.disputes[check.node, default: []].insert(check.monitor).inserted
            }
            if state.disputes[check.node]?.remove(check.monitor) != nil, state.disputes[check.node] == [] {
                state.disputes[check.node] = nil
            }
            return false
        }
        guard isNew else {
            return
        }
        let opinions = zip(results, healths).map { result, health in
            let problem = result.facts["problem"]?.text ?? ""
            return "it \(health.text) for '\(result.instance)'\(problem.isEmpty ? "" : " (\(problem))")"
        }
        let text = "the instances disagree about \(check.node): \(opinions.joined(separator: ", "))"
        self.log(true, "probe_disagreement", text, [JSONMember("node", .string(check.node.text))])
    }

    // MARK: Batches

    private func enqueue(_ check: NamedCheck, for id: String) async -> Reply {
        await withCheckedContinuation { continuation in
            let isFirst = self.state.withLock { state -> Bool in
                state.batches[id, default: []].append((check, continuation))
                return state.batches[id]?.count == 1
            }
            if isFirst {
                Task { await self.flush(id) }
            }
        }
    }

    private func flush(_ id: String) async {
        try? await Task.sleep(for: Self.linger, clock: .continuous)
        let (waiters, instance) = self.state.withLock {
            ($0.batches.removeValue(forKey: id) ?? [], $0.roster.peers[id]?.instance)
        }
        await withDiscardingTaskGroup { group in
            for start in stride(from: 0, to: waiters.count, by: ProbeBatch.checkLimit) {
                group.addTask { await self.send(Array(waiters[start...].prefix(ProbeBatch.checkLimit)), to: instance) }
            }
        }
    }

    /// Resumes every waiter, as its result arrives or when the batch has failed.
    private func send(_ waiters: [Waiter], to instance: Instance?) async {
        var open = Dictionary(uniqueKeysWithValues: zip(0..., waiters.map(\.continuation)))
        var reply = Reply.failed
        if let instance {
            let outcome = await self.exchange(waiters.map(\.check), with: instance, comparing: true) { result in
                open.removeValue(forKey: result.index)?.resume(returning: .facts(result.facts))
            }
            reply = outcome == .mismatched ? .mismatched : .failed
            self.record(outcome, of: instance, endsCheck: false)
            self.state.withLock { [count = open.count] in $0.counts.failures[instance.id, default: 0] += count }
        }
        for continuation in open.values {
            continuation.resume(returning: reply)
        }
    }

    private func exchange(
        _ checks: [NamedCheck],
        with instance: Instance,
        comparing: Bool,
        _ receive: (ProbeBatch.Result) -> Void
    ) async -> PeerRoster.Outcome {
        let configuration = self.client.configuration()
        let digest = comparing ? self.digest.text(of: configuration, self.client.view()) : nil
        guard digest != nil || !comparing,
            let body = try? JSONEncoding.encode(ProbeBatch(digest: digest, checks: checks))
        else {
            return .failed("the instances' key has not been read from the store yet")
        }
        let silence = min(max(configuration.watch.every.duration / 4, Self.silence.lowerBound), Self.silence.upperBound)
        let longest = checks.map(\.timeout).max()?.duration ?? .zero
        do throws(HTTPCall.Failure) {
            let request = HTTPRequest(method: "POST", path: "/peer/probes", body: body.bytes)
            let answer = try await self.client.send(request, to: instance, silence: silence)
            guard answer.status != ProbeBatch.mismatchStatus else {
                return .mismatched
            }
            try await answer.requireSuccess()
            let deadline = ContinuousClock.now + longest * Self.timeoutsPerCheck + Self.silence.upperBound
            while let items = try await answer.items() {
                for item in items {
                    if let result: ProbeBatch.Result = try? JSONDecoding.decode(from: item) {
                        receive(result)
                    }
                }
                guard ContinuousClock.now < deadline else {
                    return .failed("its probes did not end")
                }
            }
            return comparing ? .matched : .answered
        } catch {
            return .failed(error.message)
        }
    }
}
