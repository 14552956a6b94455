// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Failover
import RunPlan
package import RunVocabulary

/// Keeps in the coordinator what must outlive a daemon and its store.
extension FailoverSite {
    /// Consul takes at most 512 KiB, and a transaction encodes its values in Base64.
    private static let measurementLimit = 350_000
    static let switchoverKey = "switchover"

    /// The records of one cluster that moves have left behind.
    package struct OpenLoss: Sendable {
        package let cluster: String
        package let uncopied: Uncopied
        /// The command that prints each range.
        package let exports: [String]
        package let text: String
    }

    /// Returns the daemon's last measurement, or the coordinator's copy if that is needed and newer.
    func lastMeasurement(of cluster: String, isNeeded: Bool) async -> Measurement? {
        let own = await self.context.measurement(cluster)
        guard isNeeded || own == nil,
            let shared: Measurement = try? await self.coordinator.value(Coordinator.key("measurement", of: cluster))
        else {
            return own
        }
        return own.map { $0.at >= shared.at } == true ? own : shared
    }

    /// Copies a measurement to the coordinator, and returns its size in bytes.
    package func publish(_ measurement: Measurement, of cluster: String) async throws(FailoverProblem) -> Int {
        guard let text = try? JSONEncoding.encode(measurement).text, text.utf8.count <= Self.measurementLimit else {
            throw FailoverProblem("it has more than \(Self.measurementLimit) bytes")
        }
        try await self.coordinator.set(Coordinator.key("measurement", of: cluster), to: text)
        return text.utf8.count
    }

    func leftBehind(on cluster: String) async throws(FailoverProblem) -> [LeftBehind] {
        try await self.coordinator.value(Coordinator.key("uncopied", of: cluster)) ?? []
    }

    package func openLosses(_ direction: Direction) async throws(FailoverProblem) -> [OpenLoss] {
        var losses: [OpenLoss] = []
        for cluster in [direction.source, direction.target] {
            let server = String(try self.bootstrapServers(of: cluster).prefix { $0 != "," })
            losses += try await self.leftBehind(on: cluster).map { left in
                OpenLoss(
                    cluster: cluster,
                    uncopied: left.uncopied,
                    exports: left.uncopied.ranges.map { $0.export(from: server) },
                    text: left.uncopied.text(of: cluster) + " "
                        + left.uncopied.advice(for: cluster, at: server, self.settings)
                )
            }
        }
        return losses
    }

    /// Returns the last planned move that succeeded.
    package func lastSwitchover() async throws(FailoverProblem) -> (to: String, at: Instant)? {
        let json = try await self.coordinator.read(Self.switchoverKey).flatMap { try? JSON(parsing: $0.value) }
        guard let cluster = json?["datacenter"]?.stringValue, let time = json?["at"]?.intValue else {
            return nil
        }
        return (cluster.printable, Instant(milliseconds: time))
    }
}
