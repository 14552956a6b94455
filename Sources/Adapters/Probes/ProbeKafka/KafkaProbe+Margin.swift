// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Probes

/// Measures the effect of stopping a broker.
extension KafkaProbe {
    /// Counts the partitions that accept `acks=all` writes now, but would refuse them without this broker.
    ///
    /// Topics with no more replicas than `min.insync.replicas` are excluded, because they tolerate the loss of no
    /// broker. A broker whose id is unknown may be in sync for any partition, so all without a spare replica count.
    ///
    /// - Returns: The count, or `nil` if it is unknown, as in a cluster without a controller.
    package func partitionsKept(using prober: SocketProber) async -> Int? {
        let report = await self.ask([.metadata, .replication], using: prober)
        guard report.serving != false, report.atMinISR != 0 else {
            return 0
        }
        return report.partitionsKept
    }
}
