// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
import ProbeKafka
import RunActions
import RunPlan
import RunVocabulary

/// Reads the quorum, the metadata and the settings of the topics.
extension KafkaObserver {
    /// The number of brokers that are asked for the cluster's state at once.
    private static let witnessCount = 2

    private struct Witness: Sendable {
        let probe: KafkaProbe
        let state: ClusterState?
    }

    // MARK: The quorum

    /// Asks the voters, and waits for the election that follows the failure of their leader.
    func votes(among servers: [Server]) async -> [NodeName: [String: Fact]] {
        let deadline = ContinuousClock.now + self.timeout.duration / 2
        while true {
            let votes = await self.askVoters(silent: Set(servers.filter { $0.port == .silent }.map(\.name)))
            let running = votes.values.count { $0["answered"] == .bool(true) }
            let isElecting = running * 2 > votes.count && !votes.values.contains { $0["serving"] == .bool(true) }
            guard isElecting, .now < deadline, (try? await Task.sleep(for: .milliseconds(500))) != nil else {
                return votes
            }
        }
    }

    /// A host whose port has just timed out gets little time, so that it does not delay the start of others.
    private func askVoters(silent: Set<NodeName>) async -> [NodeName: [String: Fact]] {
        let voters = self.nodes.filter { $0.has(.kraftController) || $0.has(.zookeeper) }
        let facts = await self.each(voters.indices) { index in
            let timeout = silent.contains(voters[index].name) ? Milliseconds(500) : Milliseconds(self.timeout.count / 4)
            return voters[index].has(.kraftController)
                ? await self.runner.askKafka([.quorum], of: voters[index], in: self.inventory, timeout)
                : await self.runner.ask(.zookeeper([.srvr]), of: voters[index], in: self.inventory, timeout)
        }
        return Dictionary(zip(voters.map(\.name), facts)) { first, _ in first }
    }

    /// Without configured voters, brokers that agree are taken to have a quorum.
    func hasQuorum(_ votes: [NodeName: [String: Fact]], isConfirmed: Bool) -> Bool? {
        let serving = self.nodes.filter(\.isVoter).compactMap { votes[$0.name] }.map { $0["serving"] }
        guard !serving.isEmpty else {
            return isConfirmed ? true : nil
        }
        // One voter that serves proves a quorum, and one that answers without serving has none to join.
        guard !serving.contains(.bool(true)) else {
            return true
        }
        let lost = serving.count { $0 == .bool(false) }
        return lost > serving.count - Inventory.quorum(voters: serving.count) ? false : nil
    }

    // MARK: The metadata

    /// Asks members first, and never a broker that is cut off: several of those agree on their stale metadata.
    func clusterState(from servers: [Server]) async -> (state: ClusterState, probe: KafkaProbe)? {
        // Each round begins with other brokers.
        let open = servers.indices.filter { servers[$0].isBroker && servers[$0].isUp }.shuffled()
        let order = open.filter { servers[$0].isMember == true } + open.filter { servers[$0].isMember != true }
        let timeout = Milliseconds(self.timeout.count / 2)
        let probes: [KafkaProbe] = order.prefix(Self.witnessCount).compactMap { index in
            try? self.runner.probe(of: self.nodes[index], asking: [.metadata], in: self.inventory, timeout)
        }
        let witness: Witness? = await Self.ask(
            inTurn: probes,
            patience: timeout.duration / 4,
            read: { Witness(probe: $0, state: await $0.clusterState(using: self.runner.prober)) },
            until: { $0.state != nil }
        )
        guard let witness, let state = witness.state else {
            return nil
        }
        return (state, witness.probe)
    }

    /// Reads the settings of new topics, and from time to time of all, and returns those that were last seen.
    func topicSettings(
        _ source: (state: ClusterState, probe: KafkaProbe)?
    ) async -> [String: KafkaObservations.TopicSettings]? {
        let (memory, now) = (self.runner.kafkaMemory, ContinuousClock.now)
        let seen = memory.update(self.key) { $0 }
        guard let (state, probe) = source, let names = state.topics else {
            return seen.topics
        }
        let isDue = seen.topicsReadAt.map { now - $0 > .seconds(self.isMonitor ? 60 : 10) } ?? true
        let wanted = isDue ? names : names.filter { seen.topics?[$0] == nil }
        guard isDue || !wanted.isEmpty else {
            return seen.topics
        }
        let read = wanted.isEmpty ? [:] : await probe.settings(of: wanted, in: state, using: self.runner.prober)
        return memory.update(self.key) { seen in
            if isDue, let read {
                (seen.topics, seen.topicsReadAt) = (read, now)
            } else if let read {
                seen.topics?.merge(read) { $1 }
            } else if wanted.contains(where: { seen.topics?[$0] == nil }) {
                // A topic whose settings were never read may allow unclean elections.
                (seen.topics, seen.topicsReadAt) = (nil, nil)
            }
            return seen.topics
        }
    }
}
