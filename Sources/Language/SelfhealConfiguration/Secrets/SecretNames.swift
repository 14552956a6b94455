// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource

/// Classifies the names of keys, options and variables, at three levels of which each includes the one before.
///
/// A value that is certainly or likely a secret is replaced by a reference and masked in output. A value that only may be
/// one is masked where the configuration is shown, which does no harm.
enum SecretNames {
    private static let secretEndings = [
        "password", "passwd", "passphrase", "pwd", "secret", "token", "credential", "credentials", "authorization",
        "apikey", "accesskey", "secretkey", "privatekey", "routingkey", "signingkey", "integrationkey", "licensekey",
        "authkey", "jaas", "jaasconfig", "jwt", "cookie", "bearer", "webhook", "webhookurl", "authheader",
        "heartbeaturl",
    ]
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

    /// Whether a value of this name is a secret, as for `api_token`, `PGPASSWORD` or `--client-secret`.
    static func isSecret(_ name: String) -> Bool {
        let words = self.words(of: name)
        let joined = words.joined()
        return ["pass", "pw"].contains(words.last ?? "") || self.secretEndings.contains { joined.hasSuffix($0) }
    }

    /// Also accepts ambiguous names, such as `key` and `TOKEN_PROD`.
    static func isLikelySecret(_ name: String) -> Bool {
        let words = self.words(of: name)
        guard let last = words.last else {
            return false
        }
        return self.isSecret(name) || self.likelyWords.contains(last)
            || !self.plainWords.contains(last) && words.contains { self.isSecret($0) }
    }

    /// Whether the values below a key may be secrets.
    ///
    /// It accepts a misspelling such as `pasword`, because that is the line that an error message quotes.
    static func mayHoldSecrets(_ key: String) -> Bool {
        let key = key.lowercased()
        return self.suspectParts.contains { key.utf8.contains($0.utf8) } || key == "headers" || key == "pass"
            || key.hasSuffix("_pass") || key.hasSuffix("_key") && key != "host_key" && key != "public_key"
            || DidYouMean.typo(for: key, among: ["password", "passphrase", "secret", "token"]) != nil
    }

    /// Whether a URL's query may hold secrets.
    static func mayHoldSecrets(query: String) -> Bool {
        let query = query.lowercased()
        return (self.suspectParts + ["key", "auth", "sig"]).contains { query.contains("\($0)=") }
    }

    /// Whether the name says that its value is not a secret.
    static func isPlain(_ name: String) -> Bool {
        self.plainWords.contains(self.words(of: name).last ?? "")
    }

    /// Whether a word of a command is the secret of the option before it: `--password WORD`, or curl's `-u USER:PASSWORD`.
    static func isSecret(_ word: String, after option: String) -> Bool {
        if option == "-u" || option == "--user" { return word.contains(":") }
        return option.hasPrefix("-") && !option.contains("=") && !word.hasPrefix("-") && self.isSecret(option)
    }

    private static func words(of name: String) -> [String] {
        name.lowercased().split { !$0.isLetter }.map(String.init)
    }
}
