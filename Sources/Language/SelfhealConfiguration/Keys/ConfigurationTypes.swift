// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunVocabulary

/// Value types that several sections of the configuration use.
extension ValueType {
    private static let namePattern = "[A-Za-z0-9][A-Za-z0-9._@-]{0,252}"

    static let identifier = ValueType.text(matching: "^\(namePattern)$", label: "name").named("name")
    static let identifiers = ValueType.oneOrList(.identifier).named("names")
    /// A user on a host, optionally with a domain: `DOMAIN\user`.
    static let account = ValueType.text(matching: "^(\(namePattern)\\\\)?\(namePattern)$", label: "user name")
        .named("account")
    static let flag = ValueType.bool.orVariable.named("switch")
    static let port = ValueType.int(1...65_535).orVariable.named("port", label: "port")
    static let seconds = ValueType.int(1...86_400)

    private static let variable = ValueType.string(
        matching: #"\$\{([A-Za-z_][A-Za-z0-9_]*|(file|vault|consul):[^}]+)\}"#,
        label: "variable"
    )
    .named("reference")

    /// This type, or a `${NAME}` that the schema cannot check.
    var orVariable: ValueType {
        ValueType(.either([self, .variable]), label: self.label)
    }
}

extension Key {
    static let caFile = Key("ca_file", .path, "A PEM file of certificate authorities that replace the system's.")
    static let intervalSeconds = Key("interval_seconds", .seconds, "The interval as a number of seconds.")
    static let timeoutSeconds = Key("timeout_seconds", .seconds, "The timeout as a number of seconds.")
}
