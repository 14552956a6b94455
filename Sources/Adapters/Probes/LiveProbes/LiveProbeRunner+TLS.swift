// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import RunPlan
import RunVocabulary
import SystemIO

/// TLS handshake and certificate probes.
extension LiveProbeRunner {
    func askTLS(
        _ asked: ProbeCall<String>,
        of node: Node?,
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) async -> [String: Fact] {
        guard let transfer = self.transfer else {
            return .failed(.unconfigured, "this engine cannot send TLS probes")
        }
        let place: HostAndPort
        if let address = asked.address {
            guard let known = HostAndPort(address) else {
                return .failed(.unconfigured, "'\(address)' is not a host and port")
            }
            place = known
        } else {
            guard let node, let name = asked.port, let port = node.port(named: name).flatMap({ UInt16(exactly: $0) }),
                let known = HostAndPort(host: node.host, port: port)
            else {
                return .failed(.unconfigured, "the node has no port '\(asked.port ?? "")'")
            }
            place = known
        }
        let endpoint = inventory.endpoint(for: "https://\(WebURL.bracketed(asked["name"] ?? place.host)):\(place.port)")
        let handshake = TLSHandshake(
            address: place.host,
            port: place.port,
            name: asked["name"] ?? endpoint?.tls.serverName,
            timeout: timeout.duration,
            trustedAuthorities: endpoint?.authorities ?? self.trustedAuthorities
        )
        let start = ContinuousClock.now
        do throws(TransferError) {
            var facts = Self.facts(try await transfer.performHandshake(handshake), now: SystemWallClock().now)
            facts["latency"] = .span(Milliseconds(ContinuousClock.now - start))
            return facts
        } catch {
            let error = await self.prober.confirming(
                error,
                at: place.host,
                port: place.port,
                by: start + timeout.duration
            )
            switch error.code {
            case .refused: return ["answered": .bool(false), "problem": .string("connection refused")]
            default: return .failed(ProbeFailureKind(error), error.message)
            }
        }
    }

    static func facts(_ outcome: TLSHandshake.Outcome, now: Instant) -> [String: Fact] {
        switch outcome {
        // A server that sends an alert speaks TLS and is alive. The alert is reported for the operator.
        case .alerted(let text):
            return ["answered": .bool(true), "problem": .string("the server ended the handshake: \(text)")]
        case .noTLS(let text): return ["answered": .bool(false), "problem": .string("not TLS: \(text)")]
        case .met(let peer, let distrust):
            var facts: [String: Fact] = [
                "answered": .bool(true), "trusted": .bool(distrust == nil), "problem": .string(distrust ?? ""),
                "names": .strings(peer.names),
            ]
            facts["subject"] = peer.subject.map { .string($0) }
            facts["issuer"] = peer.issuer.map { .string($0) }
            facts["protocol"] = peer.version.map { .string($0) }
            if let end = peer.notAfter {
                facts["not_after"] = .moment(Instant(milliseconds: end * 1_000))
                facts["days_left"] = .int(Self.wholeDays(end * 1_000 - now.milliseconds))
            }
            return facts
        }
    }

    /// Converts to days, rounding down, so that a certificate that expired an hour ago has -1 days left.
    private static func wholeDays(_ milliseconds: Int64) -> Int64 {
        let day: Int64 = 86_400_000
        let (days, rest) = milliseconds.quotientAndRemainder(dividingBy: day)
        return rest < 0 ? days - 1 : days
    }
}
