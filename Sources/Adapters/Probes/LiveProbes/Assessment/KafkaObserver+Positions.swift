// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
import ProbeKafka
import RunPlan
import RunVocabulary

/// Remembers what each partition has committed, and reports what is lost.
extension KafkaObserver {
    /// Adds the remembered positions and the latest loss to a round, and compares the positions if that is due.
    ///
    /// A monitor compares in the background, so that a silent leader never delays its round.
    func comparingPositions(
        in observations: KafkaObservations,
        from source: (state: ClusterState, probe: KafkaProbe)?
    ) async -> KafkaObservations {
        var observations = observations
        let memory = self.runner.kafkaMemory
        let history = await memory.partitionHistories.update(self.historyKey, stores: self.isMonitor) { _ in }
        let canCompare = observations.hasQuorum == true && (self.isMonitor || history != PartitionHistory())
        let (isCalm, quorum) = (observations.servers.allSatisfy(\.isUp), observations.history)
        let comparison: Task<Void, Never>? = memory.update(self.key) { seen in
            seen.comparisons.take(isCalm: isCalm, at: .now)
            guard canCompare, let (state, probe) = source, state.hasPositions else {
                return nil
            }
            return seen.comparisons.begin(isMonitor: self.isMonitor, at: .now) {
                await self.compare(through: probe, beside: quorum)
            }
        }
        await comparison?.value
        observations.partitionHistory = history
        observations.lostRecords = memory.update(self.key) { $0.comparisons.loss?.text }
        return observations
    }

    private func compare(through probe: KafkaProbe, beside quorum: QuorumHistory) async {
        let (memory, began) = (self.runner.kafkaMemory, ContinuousClock.now)
        let before = await memory.partitionHistories.update(self.historyKey, stores: false) { _ in }
        let reading = await probe.positions(after: before, using: self.runner.prober)
        let loss = await memory.partitionHistories.update(self.historyKey, stores: self.isMonitor) { history in
            if let reading { history.take(reading, beside: quorum) }
        }.lossText
        if memory.update(self.key, { $0.comparisons.end(reading, loss: loss, at: began) }), let loss {
            let text = "\(self.inventory.clusterName) has lost records that Kafka had committed: \(loss)."
            memory.losses.continuation.yield(KafkaMemory.Loss(home: self.inventory.home, text: text))
        }
    }
}
