// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions

extension ProbeDescriptor {
    package static let tcp = ProbeDescriptor(
        name: "tcp",
        summary: "Opens a connection to a port.",
        fields: [ProbeField("open", .bool, "Whether the port accepts connections."), .answered, .latency, .problem],
        health: ProbeHealthRule("the connection is accepted") { $0["open"] }
    )
}
