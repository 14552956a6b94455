// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Doctor
package import RunPlan
import RunVocabulary

/// Recommends the canary for a Kafka cluster that has none.
package enum CanaryCheck {
    /// Returns a note, or `nil` if the inventory has no brokers or one of them has a canary.
    package static func finding(in inventory: Inventory) -> Finding? {
        let brokers = inventory.nodes.filter { $0.has(.kafkaBroker) }
        let hasCanary = brokers.contains { broker in
            broker.scheduledMonitors.contains { $0.probe.method == ProbeDescriptor.kafkaCanary.name }
        }
        guard !brokers.isEmpty, !hasCanary else {
            return nil
        }
        let names = brokers.map(\.name).abbreviatedList
        return Finding(
            "monitors",
            .note,
            "the canary is off, so no monitor tests whether clients can write through \(names)",
            remedy:
                "add kafka_canary to 'monitoring.monitors'; it creates the topic 'selfheal-canary', on which the "
                + "Kafka login needs Write, Read and Create"
        )
    }
}
