// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Classifies the names of keys, parameters, outputs, options and variables, wherever they occur.
///
/// A value that is certainly or likely a secret is replaced by a reference and masked in output, and a runbook must not
/// declare a certain one as plain text. A value that only may be one is hidden where that does no harm.
package enum SecretNames {
    private static let secretEndings = [
        "password", "passwd", "passphrase", "pwd", "secret", "token", "credential", "credentials", "authorization",
        "apikey", "accesskey", "secretkey", "privatekey", "routingkey", "signingkey", "integrationkey", "licensekey",
        "authkey", "jaas", "jaasconfig", "jwt", "cookie", "bearer", "webhook", "webhookurl", "authheader",
        "heartbeaturl", "encryptionkey", "masterkey",
    ]
    /// Last words that only say which of several values is meant, as in `password_new`.
    private static let qualifiers: Set<String> = [
        "old", "new", "current", "previous", "next", "value", "prod", "production", "staging",
    ]
    /// Endings that only resemble those of secrets.
    private static let harmlessEndings = ["pagetoken", "continuationtoken", "fencingtoken", "firstpass", "secondpass"]
    /// Last words that mean a secret only in a query, in a header, or for a value from the environment.
    private static let likelyWords: Set<String> = ["key", "auth", "sig", "signature", "hook", "login", "session"]
    /// Last words of names whose values are not secret, as in `password_file`.
    private static let plainWords: Set<String> = [
        "host", "hostname", "address", "port", "name", "user", "username", "id", "file", "path", "dir", "url", "env",
        "namespace", "version", "ttl", "timeout", "limit", "count", "size", "seconds", "ms", "days", "type",
    ]
    /// Parts of a key below which any value may be a secret.
    private static let suspectParts = [
        "password", "passwd", "passphrase", "secret", "token", "credential", "api_key", "apikey", "private_key",
        "webhook_url", "pagerduty", "pwd", "jaas",
    ]
    /// Parts of another program's names that suggest a secret.
    private static let vagueParts = [
        "pass", "pw", "secret", "token", "key", "cred", "auth", "vault", "jaas", "cert", "salt", "private", "licen",
        "dsn", "hook", "cookie", "hash", "psk", "community", "bearer", "session", "seed", "login", "encrypt",
    ]
    /// Short words that do so only as a whole word.
    private static let vagueWords: Set<String> = ["pin", "pat", "otp", "sas", "sk"]

    /// Whether a value of this name is a secret, as for `api_token`, `PGPASSWORD` or `--client-secret`.
    package static func isSecret(_ name: String) -> Bool {
        var words = self.words(of: name)
        if self.qualifiers.contains(words.last ?? "") { words.removeLast() }
        let joined = words.joined()
        guard !self.harmlessEndings.contains(where: joined.hasSuffix) else {
            return false
        }
        return ["pass", "pw"].contains(words.last ?? "") || self.secretEndings.contains { joined.hasSuffix($0) }
    }

    /// Also accepts ambiguous names, such as `key` and `TOKEN_EU`.
    package static func isLikelySecret(_ name: String) -> Bool {
        let words = self.words(of: name)
        guard let last = words.last else {
            return false
        }
        return self.isSecret(name) || self.likelyWords.contains(last)
            || !self.plainWords.contains(last) && words.contains { self.isSecret($0) }
    }

    /// Whether a name that another program has chosen, such as an Ansible variable's, gives any hint of a secret.
    package static func mayBeSecret(_ name: String) -> Bool {
        let lowercased = name.lowercased()
        return self.isLikelySecret(name) || self.vagueParts.contains { lowercased.utf8.contains($0.utf8) }
            || self.words(of: name).contains { self.vagueWords.contains($0) || self.isLikelySecret($0) }
    }

    /// Whether the values below a key of the configuration may be secrets.
    package static func mayHoldSecrets(_ key: String) -> Bool {
        let key = key.lowercased()
        return self.suspectParts.contains { key.utf8.contains($0.utf8) } || key == "headers" || key == "pass"
            || key.hasSuffix("_pass") || key.hasSuffix("_key") && key != "host_key" && key != "public_key"
    }

    /// Whether a URL's query may hold secrets.
    package static func mayHoldSecrets(query: String) -> Bool {
        let query = query.lowercased()
        return (self.suspectParts + ["key", "auth", "sig"]).contains { query.contains("\($0)=") }
    }

    /// Whether the name says that its value is not a secret.
    package static func isPlain(_ name: String) -> Bool {
        self.plainWords.contains(self.words(of: name).last ?? "")
    }

    /// Whether a word of a command is the secret of the option before it: `--password WORD`, or curl's `-u USER:PASSWORD`.
    package static func isSecret(_ word: String, after option: String) -> Bool {
        if option == "-u" || option == "--user" { return word.contains(":") }
        return option.hasPrefix("-") && !option.contains("=") && !word.hasPrefix("-") && self.isSecret(option)
    }

    /// Splits a name at each character that is not a letter, and inside `dbPass`.
    private static func words(of name: String) -> [String] {
        var spaced = ""
        for character in name {
            if character.isUppercase, spaced.last?.isLowercase == true { spaced.append(" ") }
            spaced.append(character)
        }
        return spaced.lowercased().split { !$0.isLetter }.map(String.init)
    }
}
