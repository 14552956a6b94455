// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Probes
import RunPlan
import RunVocabulary
import SecretSources

/// A server on one of a node's ports, with everything that an adapter needs to probe it.
struct ProbedServer {
    let call: ProbeCall<String>
    let host: String
    let port: UInt16
    /// The values of the call's secret arguments, by name.
    let secrets: [String: Secret<String>]
    let timeout: Milliseconds
    let prober: SocketProber
}

/// Connects each generic kind of probe to its adapter.
extension LiveProbeRunner {
    func send(
        _ call: ProbeCall<String>,
        to node: Node?,
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) async -> [String: Fact] {
        switch call.descriptor {
        case .tls: await self.askTLS(call, of: node, in: inventory, timeout)
        case .jmx: await self.askJMX(call, of: node, in: inventory, timeout)
        case .prometheus: await self.askPrometheus(call, in: inventory, timeout)
        case .kubernetes: await self.askKubernetes(call, in: inventory, timeout)
        case .dns: await self.askDNS(call, timeout)
        case .mirror: await self.askMirror(call, of: node, in: inventory, timeout)
        case .failover, .takeover: await self.askPair(call, in: inventory, timeout)
        case .kafkaStorage: await self.askKafkaStorage(call, of: node, in: inventory, timeout)
        case .kraftLog: await self.askKRaftLog(call, of: node, in: inventory, timeout)
        case .kafkaCanary: await self.askKafkaCanary(call, of: node, in: inventory, timeout)
        case .kafkaGroup: await self.askKafkaGroup(call, of: node, in: inventory, timeout)
        case .kafkaTopic: await self.askKafkaTopic(call, of: node, in: inventory, timeout)
        case .service: await self.askService(call, of: node, in: inventory, timeout)
        case .redis:
            await self.probe(call, on: node, timeout) {
                await RedisProbe.probe($0, tls: self.encryption(for: $0, in: inventory))
            }
        case .postgres: await self.probe(call, on: node, timeout, with: PostgresProbe.probe)
        case .plugin, .nagios: await PluginProbe(call: call, node: node, timeout: timeout).facts()
        default: .failed(.unconfigured, "the probe '\(call.descriptor)' has no adapter")
        }
    }

    /// Returns the TLS settings of the server's entry in `endpoints`, if the probe asks for TLS.
    private func encryption(for server: ProbedServer, in inventory: Inventory) -> TLSOptions? {
        guard server.call["tls"] == "always" else {
            return nil
        }
        let endpoint = inventory.endpoint(for: "https://\(WebURL.bracketed(server.host)):\(server.port)")
        var options = endpoint?.tls ?? TLSOptions()
        options.authorities = options.authorities ?? self.trustedAuthorities
        return options
    }

    /// Finds the node's port and reads the secrets, runs the adapter, and masks the secrets in its result.
    private func probe(
        _ call: ProbeCall<String>,
        on node: Node?,
        _ timeout: Milliseconds,
        with adapter: (ProbedServer) async -> [String: Fact]
    ) async -> [String: Fact] {
        let portName = call.port ?? ""
        guard let node, let port = node.port(named: portName).flatMap({ UInt16(exactly: $0) }) else {
            return .failed(.unconfigured, "\(node?.name.text ?? "the target") has no port '\(portName)'")
        }
        var secrets: [String: Secret<String>] = [:]
        for argument in call.descriptor.arguments where argument.type == .secret {
            do throws(SecretReading.Problem) {
                if let source = call[argument.name].flatMap(SecretSource.init(reference:)) {
                    secrets[argument.name] = try await SecretReading.fetch(source)
                }
            } catch {
                return .failed(.unconfigured, "cannot read '\(argument.name)': \(error.message)")
            }
        }
        let server = ProbedServer(
            call: call,
            host: node.host,
            port: port,
            secrets: secrets,
            timeout: timeout,
            prober: self.prober
        )
        return Self.masking(Array(secrets.values), in: await adapter(server))
    }
}
