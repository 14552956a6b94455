// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions

extension ProbeDescriptor {
    package static let http = ProbeDescriptor(
        name: "http",
        summary: "Sends one GET request.",
        fields: [
            .answered,
            ProbeField("status", .int, "The HTTP status."),
            ProbeField("body", .string, "The body; unknown if it is longer than 'max_output'."),
            ProbeField("json", .dyn, "The parsed body; unknown if it is not JSON or was cut."),
            ProbeField("headers", .map(.string, .string), "The response headers, with names in lower case."),
            .latency, .problem,
        ],
        health: ProbeHealthRule("the status is 200 to 299, after redirects on the same host") { facts in
            guard case .int(let status) = facts["status"] else {
                return nil
            }
            // These statuses refuse the probe's credentials or protocol version, which a healthy server does too.
            guard ![401, 403, 407, 426, 505].contains(status) else {
                facts["problem"] = .string(
                    "the server refused the probe with status \(status), so its health is unknown; "
                        + "check 'endpoints' in the configuration, or decide with 'healthy'"
                )
                facts.setFailure(.refused)
                return nil
            }
            guard !(300...399).contains(status) else {
                if facts["problem"]?.text.isEmpty != false {
                    facts["problem"] = .string(
                        "it responded with status \(status), so its health is unknown; decide with 'healthy'"
                    )
                }
                facts.setFailure(.refused)
                return nil
            }
            if !(200...299).contains(status) {
                facts["problem"] = .string("it responded with status \(status)")
            }
            return .bool((200...299).contains(status))
        }
    )
}
