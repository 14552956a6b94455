// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions

extension ProbeDescriptor {
    package static let jmx = ProbeDescriptor(
        name: "jmx",
        summary: "Reads an attribute of an MBean, over RMI or through Jolokia.",
        arguments: [
            ProbeArgument("url", .url, "a Jolokia agent's address, in place of targets"),
            ProbeArgument("port", .port, "the name or number of the agent's port on the targets"),
            ProbeArgument("mbean", .objectName, "the MBean's name, such as java.lang:type=Memory", isRequired: true),
            ProbeArgument("attribute", .text, "the attribute to read, such as HeapMemoryUsage", isRequired: true),
            ProbeArgument("path", .text, "a part of a composite value, such as used"),
            // These have no defaults, because a default would change the stored plans of released runbooks.
            ProbeArgument("protocol", .choice(["rmi", "jolokia"]), "the port's protocol, which is otherwise detected"),
            ProbeArgument("user", .text, "the user for RMI, in place of the configuration's 'jmx.user'"),
            ProbeArgument("password", .secret, "the password for RMI, as ${NAME}, ${file:/path} or ${vault:PATH#KEY}"),
            ProbeArgument(
                "tls",
                .choice(["required", "optional"]),
                "whether RMI must use TLS; it must if the configuration has 'jmx.tls'"
            ),
            ProbeArgument(
                "if_refused",
                .choice(["down", "unknown"]),
                "the meaning of a refused connection, which is otherwise that the node is down"
            ),
        ],
        fields: [
            .answered,
            ProbeField("value", .double, "The attribute, if it is a number."),
            ProbeField("text", .string, "The attribute as text."),
            .latency, .problem,
        ],
        health: nil,
        samples: ProbeSamples(
            subject: .composed("the MBean, a space and the attribute: java.lang:type=Memory HeapMemoryUsage/used") {
                let path = $0["path"].map { "/\($0)" } ?? ""
                return "\($0[required: "mbean"]) \($0[required: "attribute"])\(path)"
            },
            derive: { facts in
                if facts["text"] == nil, case .double(let value) = facts["value"] {
                    facts["text"] = .string("\(value)")
                }
            }
        )
    )
}
