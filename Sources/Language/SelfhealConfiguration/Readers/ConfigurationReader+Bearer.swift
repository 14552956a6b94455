// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML

/// Reads the keys of `kafka.sasl` for the mechanism OAUTHBEARER.
extension ConfigurationReader {
    private static let endpointKeys = ["token_url", "client_id", "client_secret", "scope"] + KeyTable.clientTLS.names
    static let tokenKeys = Self.endpointKeys + ["token_command"]

    func bearerLogin(_ reader: inout MappingReader) -> KafkaAccess.Login? {
        self.refuse(["user", "password"], without: "the mechanism PLAIN or SCRAM", &reader)
        return reader.pair("token_command") == nil ? self.endpointLogin(&reader) : self.programLogin(&reader)
    }

    /// Reports the keys that belong to another kind of login.
    func refuse(_ keys: [String], without needed: String, _ reader: inout MappingReader) {
        for pair in reader.claim(keys) {
            self.sink.report(.lacking(needed, for: Spanned(pair.key.text, at: pair.key.span), help: "remove this key"))
        }
    }

    private func programLogin(_ reader: inout MappingReader) -> KafkaAccess.Login? {
        for pair in reader.claim(Self.endpointKeys) {
            self.sink.report(.secondTokenSource(pair.key.text, at: pair.key.span))
        }
        guard var words = self.command("token_command", &reader), let program = words.first else {
            return nil
        }
        if program.contains("/"), let span = reader.take("token_command")?.span {
            words[0] = self.directories.resolve(Spanned(program, at: span))
        }
        return KafkaAccess.Login(.oauthBearer, user: "", password: nil, token: .program(words: words))
    }

    private func endpointLogin(_ reader: inout MappingReader) -> KafkaAccess.Login? {
        let url = reader.requiredText(
            "token_url",
            because: "add the OAuth token endpoint, or 'token_command: [PROGRAM]'"
        )
        if let url, WebURL(url.value)?.isConfidential != true {
            self.sink.report(.badTokenURL(at: url.span))
        }
        let client = reader.requiredText("client_id", because: "add the OAuth client's id")
        let help = "add a reference to the client's secret: client_secret: \"${KAFKA_CLIENT_SECRET}\""
        let secret = reader.requiredText("client_secret", because: help).flatMap {
            self.secretSource($0, "a client secret")
        }
        let scope = reader.text("scope")?.value
        let tls = self.clientTLS(&reader)
        guard let url, let client, let secret else {
            return nil
        }
        let source = KafkaAccess.TokenSource.endpoint(url: url.value, scope: scope, authorities: tls.authorities)
        var login = KafkaAccess.Login(.oauthBearer, user: client.value, password: secret, token: source)
        login.tokenTLS = tls == TLSOptions(authorities: tls.authorities) ? nil : tls
        return login
    }
}
