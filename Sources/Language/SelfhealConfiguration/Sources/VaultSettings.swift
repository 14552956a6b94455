// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
package import RunPlan
package import RunVocabulary

/// The settings under `vault`.
package struct VaultSettings: Hashable, Sendable {
    package enum Login: Hashable, Sendable {
        case token(SecretSource)
        case appRole(mount: String, roleID: String, secretID: SecretSource)
        case kubernetes(mount: String, role: String, tokenFile: String)
    }

    /// The address of the server, without a slash at its end.
    package var url: String
    package var login: Login
    package var tls = TLSOptions()
    package var namespace: String?
    package var caching = CacheSettings()
}

extension KeyTable {
    static let vaultServer = KeyTable(
        "vault_server",
        including: [.clientTLS],
        [
            Key("url", .text, required: true, "The address of Vault, such as https://vault.example.com:8200."),
            Key("token", .text, "A Vault token: ${NAME} or ${file:PATH}. It is read for each request."),
            Key("approle", .table(.vaultAppRole), "Logs in with a role id and a secret id."),
            Key("kubernetes", .table(.vaultKubernetes), "Logs in with the token of a service account."),
            Key("namespace", .text, "The Vault namespace."),
        ] + CacheSettings.keys,
        rules: [.exactlyOne(of: ["token", "approle", "kubernetes"])]
    )

    private static let vaultAppRole = KeyTable(
        "vault_approle",
        [
            Key("role_id", .text, required: true, "The role id."),
            Key("secret_id", .text, required: true, "${NAME} or ${file:PATH}. It is read for each login."),
            Key("mount", .text, default: "approle", "The path of the auth method."),
        ]
    )

    private static let vaultKubernetes = KeyTable(
        "vault_kubernetes",
        [
            Key("role", .text, required: true, "The Vault role that is bound to the service account."),
            Key(
                "token_file",
                .path,
                default: "/var/run/secrets/kubernetes.io/serviceaccount/token",
                "The token of the service account. It is read for each login."
            ),
            Key("mount", .text, default: "kubernetes", "The path of the auth method."),
        ]
    )

    static let vaultSigner = KeyTable(
        "ssh_vault",
        [
            Key("role", .text, required: true, "The role of Vault's SSH secrets engine."),
            Key("mount", .text, default: "ssh", "The path of that engine."),
            Key("ttl", .duration(atLeast: .seconds(5)), "The lifetime of a certificate. Defaults to that of the role."),
        ]
    )
}
