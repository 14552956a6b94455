// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunbookSource

/// Diagnostics for Vault and Consul.
extension Diagnostic {
    static func badExternalReference(at span: SourceSpan) -> Self {
        self.error(
            502,
            "this is not a valid reference to Vault or Consul",
            at: span,
            help: "write ${vault:PATH#KEY} or ${consul:KEY}, with letters, digits and '._-@:=+,~' between slashes"
        )
    }

    static func circularReference(_ key: ExternalKey, at span: SourceSpan) -> Self {
        self.error(
            502,
            "'${\(key.name)}' cannot be used to reach Vault or Consul",
            at: span,
            help: "write ${NAME} or ${file:PATH}; only 'consul.token' may come from Vault"
        )
    }

    static func noServer(_ section: String, for what: String, at span: SourceSpan) -> Self {
        self.error(
            584,
            "'\(what)' needs the top-level section '\(section)'",
            at: span,
            help: "add '\(section): { url: …, token: \"${file:PATH}\" }'"
        )
    }

    static func unreadableExternal(_ key: ExternalKey, _ reason: String, at span: SourceSpan) -> Self {
        self.error(
            567,
            "'${\(key.name)}' cannot be read: \(reason)",
            at: span,
            help: "check the server, and the login under '\(key.section):'"
        )
    }

    static func unreadableConsulLayer(_ key: ExternalKey, _ reason: String, at span: SourceSpan) -> Self {
        self.error(
            560,
            "the layer '\(key.name)' cannot be read: \(reason)",
            at: span,
            help: "check the server and the key; to use only the files, pass --set consul.layers="
        )
    }

    static func notInConsulLayer(_ key: String, at span: SourceSpan) -> Self {
        self.error(568, "'\(key)' is not allowed in a layer from Consul", at: span, help: "move it to a file")
    }
}
