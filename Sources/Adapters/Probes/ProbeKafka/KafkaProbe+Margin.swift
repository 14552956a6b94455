// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Probes

/// What a broker's going would cost.
extension KafkaProbe {
    /// How many partitions would refuse writes that want all replicas if this broker went, and take them now.
    ///
    /// Topics that have no more replicas than a write wants are left out: they have no margin, whoever goes.
    ///
    /// - Returns: nothing when it cannot be told, as in a cluster without a controller.
    package func partitionsKept(using prober: SocketProber) async -> Int? {
        let report = await self.ask([.metadata, .replication], using: prober)
        guard report.serving != false, report.atMinISR != 0 else {
            return 0
        }
        return report.id == nil ? nil : report.partitionsKept
    }
}
