// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Failover
import ProbeKafka
import RunPlan
import RunVocabulary
import Synchronization

/// The brokers' ports that a run has found, so that its fence does not wait for a lost cluster again.
final class KnownListeners: Sendable {
    private let ports = Mutex<[String: [String: [Int]]]>([:])

    /// The ports of each broker, by its id: empty if they could not be read, and `nil` if that was not tried.
    subscript(cluster: String) -> [String: [Int]]? {
        self.ports.withLock { $0[cluster] }
    }

    /// Adds a reading; a failed one removes nothing.
    func add(_ ports: [String: [Int]]?, of cluster: String) {
        self.ports.withLock { $0[cluster, default: [:]].merge(ports ?? [:]) { $1 } }
    }
}

/// Finds the addresses that clients are given, and those that a fence must block.
extension FailoverSite {
    /// Returns the addresses of a cluster's listeners for clients: the configured ones, and the ports that were read.
    func clientAddresses(of cluster: String, ports: [String: [Int]]?) -> [String] {
        self.nodes(RoleTraits.kafkaBroker.name, of: cluster).flatMap { broker in
            let read = broker.id.flatMap { ports?["\($0)"] } ?? (ports ?? [:]).values.flatMap { $0 }
            let named = broker.ports.filter { $0.key == "broker" || $0.key.hasPrefix("clients") }.map { Int($0.value) }
            return Set(read + named).sorted().map { "\(broker.host):\($0)" }
                + LiveProbeRunner.names(in: broker.labels["client_addresses"])
        }
    }

    /// Returns the addresses that a cluster's clients are given.
    func bootstrapServers(of cluster: String) throws(FailoverProblem) -> String {
        try self.brokers(of: cluster).map { "\($0.host):\($0.ports["clients"] ?? $0.ports["broker"] ?? 0)" }
            .joined(separator: ",")
    }

    /// Returns the fields of the probe with `purpose: addresses`, which needs neither cluster nor the coordinator.
    func addresses(_ direction: Direction) async throws(FailoverProblem) -> [String: Fact] {
        let (source, known) = (direction.source, self.context.listeners)
        let servers = try self.bootstrapServers(of: direction.target)
        if known[source] == nil {
            var brief = self
            brief.timeout = min(self.timeout, .seconds(10))
            known.add(await brief.lastMeasurement(of: source, isNeeded: false)?.listeners, of: source)
            known.add(try? await brief.connect(to: source).clientPorts(), of: source)
        }
        return [
            "source_addresses": .strings(self.clientAddresses(of: source, ports: known[source])),
            "target_servers": .string(servers),
        ]
    }
}
