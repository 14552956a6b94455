// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import RunPlan
import RunVocabulary
import SecretSources

/// The `jmx` probe, which chooses between Jolokia and RMI.
extension LiveProbeRunner {
    func askJMX(
        _ call: ProbeCall<String>,
        of node: Node?,
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) async -> [String: Fact] {
        let deadline = ContinuousClock.now + timeout.duration
        var facts: [String: Fact]
        if call["protocol"] == "rmi" {
            facts = await self.askRMI(call, of: node, in: inventory, by: deadline).facts
        } else {
            // Jolokia comes first, because an RMI port closes at an HTTP request, while an HTTP port waits at RMI's.
            facts = await self.askJolokia(call, of: node, in: inventory, timeout)
            let isSettled = facts["answered"] != nil && !ProblemPhrase.notHTTP.begins(facts["problem"]?.text ?? "")
            if !isSettled, call["protocol"] == nil, call.address == nil, deadline > .now {
                let rmi = await self.askRMI(call, of: node, in: inventory, by: deadline)
                if rmi.replacesJolokia { facts = rmi.facts }
            }
        }
        if call["if_refused"] == "unknown", facts["answered"] == .bool(false) {
            facts["answered"] = nil
            facts.setFailure(.refused)
        }
        return facts
    }

    private func askRMI(
        _ call: ProbeCall<String>,
        of node: Node?,
        in inventory: Inventory,
        by deadline: ContinuousClock.Instant
    ) async -> (facts: [String: Fact], replacesJolokia: Bool) {
        guard call.address == nil else {
            return (
                .failed(.unconfigured, "'url' is for Jolokia; with 'protocol: rmi', use 'targets' and 'port'"), false
            )
        }
        guard let node, let port = node.port(named: call.port ?? "").flatMap({ UInt16(exactly: $0) }) else {
            return (.failed(.unconfigured, "the node has no port '\(call.port ?? "")'"), false)
        }
        let access = inventory.jmx
        let user = call["user"] ?? access?.user
        let source = call["password"].flatMap(SecretSource.init(reference:)) ?? access?.password
        guard (user == nil) == (source == nil) else {
            return (.failed(.unconfigured, "a JMX login needs both 'user' and 'password'"), true)
        }
        var login: (user: String, password: Secret<String>)?
        do throws(SecretReading.Problem) {
            if let user, let source { login = (user, try await SecretReading.fetch(source)) }
        } catch {
            return (.failed(.unconfigured, "cannot read the JMX password: \(error.message)"), true)
        }
        let encryption = access?.encryption
        let dialer = RMIDialer(
            host: node.host,
            prober: self.prober,
            authorities: encryption?.authorities ?? self.trustedAuthorities,
            identity: encryption?.certificate.map {
                TLSConnection.Identity(certificate: $0, key: encryption?.key ?? $0)
            },
            serverName: encryption?.serverName
        )
        let requiresTLS = call["tls"].map { $0 == "required" } ?? (encryption != nil)
        let probe = RMIProbe(call: call, dialer: dialer, login: login, requiresTLS: requiresTLS, deadline: deadline)
        let (facts, isRecognized) = await probe.facts(from: port)
        return (Self.masking(login.map { [$0.password] } ?? [], in: facts), isRecognized)
    }
}
