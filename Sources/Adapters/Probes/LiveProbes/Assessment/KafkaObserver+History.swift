// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
import RunActions
import RunPlan
import RunVocabulary

/// Remembers what a quorum has committed.
extension KafkaObserver {
    /// Returns the last record that the quorum reports as committed.
    func committed(votes: [NodeName: [String: Fact]], _ readings: [MemberReading]) -> QuorumPosition? {
        let zxids: [Int64] = votes.values.compactMap {
            if $0["serving"] == .bool(true), case .int(let zxid)? = $0["zxid"] { zxid } else { nil }
        }
        // The votes of an inventory with both kinds of voters do not say which quorum was lost.
        let positions =
            self.nodes.contains { $0.has(.kraftController) }
            ? readings.compactMap(\.list?.committed) : zxids.sorted().compactMap(QuorumPosition.init(ofTransaction:))
        return positions.last
    }

    /// Whether it is the first transaction that was seen of an epoch; only the members' logs show where the last one ended.
    func beginsEpoch(_ committed: QuorumPosition?) async -> Bool {
        guard let committed, case .transaction = committed else {
            return false
        }
        let history = await self.runner.kafkaMemory.histories.update(self.historyKey, stores: false) { _ in }
        return history.committed.map { $0.epoch < committed.epoch } ?? false
    }

    /// Adds a round to the quorum's history, which only a monitor stores.
    func history(after observations: KafkaObservations, committed: QuorumPosition?) async -> QuorumHistory {
        await self.runner.kafkaMemory.histories.update(self.historyKey, stores: self.isMonitor) {
            $0.take(observations, committed: committed)
        }
    }
}

extension LiveProbeRunner {
    /// The key includes the configured cluster id, so that another cluster on the same nodes has no history.
    static func historyKey(of servers: [Node], in inventory: Inventory) -> String {
        "\(Self.key(of: servers, in: inventory)) \(inventory.clusterID)"
    }

    /// Returns what a member's ensemble was seen to commit, and to discard of this member's records.
    func historyFacts(of member: Node, in inventory: Inventory) async -> [String: Fact] {
        let key = Self.historyKey(of: Self.servers(beside: member, in: inventory).flatMap(\.servers), in: inventory)
        let history = await self.kafkaMemory.histories.update(key, stores: false) { _ in }
        let positions = ["committed_zxid": history.committed, "kept_zxid": history.keptPosition(beside: member.name)]
        return positions.compactMapValues { if case .transaction(let zxid)? = $0 { .int(zxid) } else { nil } }
    }
}
