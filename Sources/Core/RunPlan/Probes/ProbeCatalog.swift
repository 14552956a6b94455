// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The list of all kinds of probe.
extension ProbeDescriptor {
    /// Every kind, in the order in which messages list them.
    package static let all: [ProbeDescriptor] = [
        .tcp, .http, .tls, .zookeeper, .kafka, .jmx, .prometheus, .kubernetes, .dns, .ssh,
        .redis, .postgres, .mirror, .failover, .takeover, .plugin, .nagios, .kafkaStorage, .kraftLog, .kafkaCanary,
        .service, .kafkaGroup, .kafkaTopic,
    ]

    /// The kinds that the simulator and the verifier model, each of which has its own case of ``ProbeSpecification``.
    package static let modeled: [ProbeDescriptor] = [.tcp, .http, .zookeeper, .kafka, .ssh]

    /// The kinds that need nothing but their descriptor and an adapter, and that a ``ProbeCall`` carries.
    package static let generic: [ProbeDescriptor] = all.filter { !modeled.contains($0) }

    package static func generic(named name: String) -> ProbeDescriptor? {
        self.generic.first { $0.name == name }
    }
}
