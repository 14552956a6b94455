// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunVocabulary

extension ProbeDescriptor {
    package static let tls = ProbeDescriptor(
        name: "tls",
        summary: "Performs a TLS handshake and reads the certificate.",
        arguments: [
            ProbeArgument("address", .hostAndPort, "a host and a port, in place of targets"),
            ProbeArgument("port", .port, "the name or number of the targets' port"),
            ProbeArgument("name", .host, "the name that the certificate must have, if it differs from the host"),
        ],
        fields: [
            .answered,
            ProbeField("trusted", .bool, "Whether the certificate is trusted, valid now and issued for the host."),
            ProbeField("not_after", .timestamp, "The time at which the certificate expires.", isScriptable: false),
            ProbeField("days_left", .int, "The whole days until the certificate expires.", range: -365_000...365_000),
            ProbeField("names", .list(.string), "The certificate's host names and addresses."),
            ProbeField("subject", .string, "The certificate's subject.", isScriptable: false),
            ProbeField("issuer", .string, "The certificate's issuer.", isScriptable: false),
            ProbeField("protocol", .string, "The TLS version.", isScriptable: false),
            .latency, .problem,
        ],
        health: ProbeHealthRule("the port speaks TLS, and its certificate has not expired") { facts in
            guard case .int(let days) = facts["days_left"], days < 0 else {
                return facts["answered"]
            }
            // A restart does not renew a certificate, so the node must not count as down.
            facts["problem"] = .string("its certificate has expired; renew it, or decide with 'healthy'")
            facts.setFailure(.refused)
            return nil
        },
        samples: ProbeSamples(
            subject: .composed("the address with its port, or the port of the targets") { $0.address ?? $0.port ?? "" },
            results: [["trusted": .bool(true), "days_left": .int(90), "names": .strings([])]],
            derive: { facts in
                // Simulated time starts at zero.
                if case .int(let days) = facts["days_left"] {
                    facts["not_after"] = .moment(Instant(milliseconds: days * 86_400_000))
                }
            }
        )
    )
}
