// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
package import RunPlan
package import RunVocabulary

/// The settings under `consul`.
package struct ConsulSettings: Hashable, Sendable {
    /// The address of the agent, without a slash at its end.
    package var url: String
    package var token: SecretSource?
    package var tls = TLSOptions()
    package var datacenter: String?
    package var caching = CacheSettings()
}

extension KeyTable {
    static let consulServer = KeyTable(
        "consul_server",
        including: [.clientTLS],
        [
            Key("url", .text, required: true, "The address of a Consul agent, such as http://127.0.0.1:8500."),
            Key("token", .text, "The ACL token: ${NAME}, ${file:PATH} or ${vault:PATH#KEY}."),
            Key("datacenter", .identifier, "The datacenter to ask. Defaults to that of the agent."),
            Key("layers", .texts, "Keys whose values are YAML that overrides the configuration files, in order."),
        ] + CacheSettings.keys
    )
}
