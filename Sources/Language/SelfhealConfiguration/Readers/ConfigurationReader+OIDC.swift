// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML

/// Reads `security.oidc`, and the identities of people on other machines.
extension ConfigurationReader {
    func oidc(_ security: inout MappingReader) -> OIDCSettings? {
        var found: OIDCSettings?
        security.section("oidc") { oidc, _ in
            var settings = OIDCSettings()
            if let issuer = oidc.text("issuer") {
                settings.issuer = issuer.value
                if !Self.isIssuer(issuer.value) {
                    self.sink.report(.badIssuer(at: issuer.span))
                }
            }
            settings.clientID = oidc.text("client_id")?.value ?? ""
            settings.clientSecret = self.secret("client_secret", &oidc)?.value
            settings.scopes = (oidc.texts("scopes") ?? []).map(\.value).filter { $0 != "openid" }
            settings.groupsClaim = oidc.text("groups_claim")?.value ?? settings.groupsClaim
            for (group, node) in oidc.named("groups", "a mapping of groups to their roles") ?? [] {
                let roles = (node.sequence ?? [node]).compactMap { oidc.text($0, group.value) }
                settings.groupRoles[group.value] = roles.compactMap { self.name($0, "role")?.value }
            }
            settings.algorithms =
                self.words("algorithms", of: OIDCSettings.knownAlgorithms, oidc) ?? settings.algorithms
            settings.tls = self.clientTLS(&oidc)
            settings.sessionLifetime = self.span("session_lifetime", &oidc)?.value ?? settings.sessionLifetime
            found = settings
        }
        return found
    }

    private static func isIssuer(_ text: String) -> Bool {
        !text.contains(where: "?#".contains) && WebURL(text)?.isConfidential == true
            && !text.hasSuffix("/.well-known/openid-configuration")
    }

    /// Reads a key that identifies a person, and reports a value that an earlier person has.
    func identity(_ key: String, _ reader: MappingReader, seen: inout [[String]: SourceSpan]) -> String? {
        let text = reader.text(key)
        if let text, let first = seen.updateValue(text.span, forKey: [key, text.value]) {
            self.sink.report(.sharedIdentity(key, text, first: first))
        }
        return text?.value
    }
}

extension KeyTable {
    static let oidc = KeyTable(
        "oidc",
        including: [.clientTLS],
        [
            Key(
                "issuer",
                .text,
                required: true,
                "The provider's issuer URL, exactly as its discovery document has it."
            ),
            Key("client_id", .text, required: true, "The id of the client that is registered with the provider."),
            Key("client_secret", .text, "The client's secret. A public client has none."),
            Key("scopes", .texts, "The scopes to request besides 'openid', such as the one that provides groups."),
            Key(
                "groups_claim",
                .text,
                default: "groups",
                "The claim that lists the user's groups, or its path, such as realm_access.roles."
            ),
            Key("groups", .map(.texts), "The roles of each group."),
            Key(
                "algorithms",
                .oneOrMore(.word(OIDCSettings.knownAlgorithms)),
                default: OIDCSettings().algorithms,
                "The signature algorithms that an ID token may use."
            ),
            Key(
                "session_lifetime",
                .duration(atLeast: .minutes(1)),
                default: "12h",
                "The time after which a user must sign in with the provider again."
            ),
        ]
    )
}
