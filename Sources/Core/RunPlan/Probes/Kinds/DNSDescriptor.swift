// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunVocabulary

extension ProbeDescriptor {
    package static let dns = ProbeDescriptor(
        name: "dns",
        summary: "Looks up the addresses of a name.",
        arguments: [
            ProbeArgument("name", .host, "the name to resolve", isRequired: true),
            ProbeArgument("type", .choice(DNSAddressType.allCases.map(\.rawValue)), "the record type", default: "A"),
            ProbeArgument("server", .host, "the name server's address, in place of those in /etc/resolv.conf"),
        ],
        fields: [
            .answered,
            ProbeField("addresses", .list(.string), "The addresses of the name; empty if it has none."),
            .latency, .problem,
        ],
        health: ProbeHealthRule("the name has an address") { facts in
            if case .strings(let addresses) = facts["addresses"] { .bool(!addresses.isEmpty) } else { nil }
        },
        samples: ProbeSamples(subject: .argument("name"), results: [["addresses": .strings([])]])
    )
}
