// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
package import LiveProbes
import RunStorage

extension KafkaMemory {
    /// Creates a memory that keeps its histories in the store.
    convenience init(in store: any Store) {
        self.init(
            histories: StoredHistories(
                startingWith: QuorumHistory(),
                load: { try await store.value(for: StateKeys.history(ofQuorum: $0)) },
                save: { try await store.set(StateKeys.history(ofQuorum: $0), to: $1) }
            ),
            partitionHistories: StoredHistories(
                startingWith: PartitionHistory(),
                load: { try await store.value(for: StateKeys.history(ofPartitions: $0)) },
                save: { try await store.set(StateKeys.history(ofPartitions: $0), to: $1) }
            )
        )
    }
}

extension StoreState {
    /// A memory that begins with the stored histories and saves nothing, so that advice has the evidence of a run.
    package var kafkaMemory: KafkaMemory {
        KafkaMemory(
            histories: StoredHistories(
                startingWith: QuorumHistory(),
                load: { key in await self.read { try await $0.value(for: StateKeys.history(ofQuorum: key)) } ?? nil }
            ),
            partitionHistories: StoredHistories(
                startingWith: PartitionHistory(),
                load: { key in await self.read { try await $0.value(for: StateKeys.history(ofPartitions: key)) } ?? nil
                }
            )
        )
    }
}
