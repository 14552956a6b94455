// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML

extension KeyTable {
    static let jmx = KeyTable(
        "jmx",
        [
            Key("user", .text, "The JMX user. Read-only access is enough."),
            Key("password", .text, "${NAME}, ${file:PATH} or ${vault:PATH#KEY}. It is read for each probe."),
            Key("tls", .either(.flag, .table(.clientTLS)), "Whether the JVMs must use TLS, or the TLS settings."),
        ],
        rules: [.key("user", needs: "password"), .key("password", needs: "user")]
    )
}

/// Reads `jmx:`, the login and TLS settings of JMX over RMI.
extension ConfigurationReader {
    func jmx(_ node: YAMLNode) -> JMXAccess? {
        guard var reader = MappingReader(node, what: "'jmx'", keys: .jmx, sink: self.sink) else {
            return nil
        }
        defer { reader.finish() }
        var access = JMXAccess()
        access.encryption = self.encryption("tls", &reader)
        if node["user"] != nil || node["password"] != nil {
            let help = "add a reference to the password: password: \"${JMX_PASSWORD}\""
            access.user = reader.requiredText("user", because: "add the JMX user, such as user: monitorRole")?.value
            access.password = reader.requiredText("password", because: help).flatMap {
                self.secretSource($0, "a password")
            }
        }
        return access
    }
}
