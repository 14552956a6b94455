// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
import ProbeKafka
import RunPlan
import RunVocabulary

/// Remembers what each partition has committed, and reports what is lost.
extension KafkaObserver {
    private static let positionsInterval = Duration.seconds(8)
    /// A whole cluster is read less often the more partitions it has.
    private static let intervalPerPartition = Duration.milliseconds(10)

    /// Returns the remembered positions, and lets a monitor compare them with the leaders' in the background.
    ///
    /// A silent leader therefore never delays a round.
    func partitionHistory(
        after observations: KafkaObservations,
        from source: (state: ClusterState, probe: KafkaProbe)?
    ) async -> PartitionHistory {
        let (memory, now) = (self.runner.kafkaMemory, ContinuousClock.now)
        let key = LiveProbeRunner.historyKey(of: self.nodes, in: self.inventory)
        let history = await memory.partitionHistories.update(key, stores: self.isMonitor) { _ in }
        let isCalm = observations.servers.allSatisfy(\.isUp)
        let isDue = memory.update(self.key) { seen in
            if !isCalm { seen.positionsDueAt = seen.positionsDueAt.map { min($0, now + Self.positionsInterval) } }
            guard self.isMonitor, observations.hasQuorum == true, source?.state.hasPositions == true,
                !seen.isReadingPositions, seen.positionsDueAt ?? now <= now
            else {
                return false
            }
            seen.isReadingPositions = true
            return true
        }
        guard isDue, let probe = source?.probe else {
            return history
        }
        Task {
            let reading = await probe.positions(after: history, using: self.runner.prober)
            let loss = await memory.partitionHistories.update(key, stores: true) { latest in
                if let reading { latest.take(reading, beside: observations.history) }
            }.lossText
            let count =
                reading?.isComplete == true ? reading?.topics.values.reduce(0) { $0 + $1.partitions.count } : nil
            let isNew = memory.update(self.key) { seen in
                seen.positionsDueAt = now + max(Self.positionsInterval, Self.intervalPerPartition * (count ?? 0))
                seen.isReadingPositions = false
                defer { seen.reportedLoss = loss }
                return loss != seen.reportedLoss
            }
            if let loss, isNew {
                let text = "\(self.inventory.clusterName) has lost records that Kafka had committed: \(loss)."
                memory.losses.continuation.yield(KafkaMemory.Loss(home: self.inventory.home, text: text))
            }
        }
        return history
    }
}
