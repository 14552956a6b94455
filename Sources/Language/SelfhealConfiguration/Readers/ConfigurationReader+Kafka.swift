// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML

/// Reads `kafka:`, the brokers' TLS and SASL settings.
extension ConfigurationReader {
    func kafka(_ node: YAMLNode) -> KafkaAccess? {
        guard var reader = MappingReader(node, what: "'kafka'", keys: .kafka, sink: self.sink) else {
            return nil
        }
        defer { reader.finish() }
        var access = self.listener(&reader)
        reader.section("controllers") { controllers, _ in
            let own = self.listener(&controllers)
            access.controllers = KafkaAccess.Controllers(encryption: own.encryption, login: own.login)
        }
        return access
    }

    private func listener(_ reader: inout MappingReader) -> KafkaAccess {
        let encryption = self.encryption("tls", &reader)
        return KafkaAccess(encryption: encryption, login: reader.take("sasl").flatMap(self.login))
    }

    /// Reads a key that is `true`, `false` or a mapping of TLS settings.
    func encryption(_ name: String, _ reader: inout MappingReader) -> TLSOptions? {
        guard let node = reader.take(name) else {
            return nil
        }
        guard node.mapping != nil else {
            let word = reader.text(node, name)
            if let word, !["true", "false"].contains(word.value) {
                reader.refuse(word, for: name, known: ["true", "false"])
            }
            return word?.value == "true" ? TLSOptions() : nil
        }
        guard var inner = MappingReader(node, what: "'\(name)'", keys: .clientTLS, sink: self.sink) else {
            return nil
        }
        defer { inner.finish() }
        return self.clientTLS(&inner)
    }

    private func login(_ node: YAMLNode) -> KafkaAccess.Login? {
        guard var reader = MappingReader(node, what: "'sasl'", keys: .kafkaSASL, sink: self.sink) else {
            return nil
        }
        defer { reader.finish() }
        // It applies once the brokers are known.
        _ = reader.bool("allow_unencrypted")
        let words = KafkaAccess.Login.Mechanism.allCases.map(\.rawValue).joined(separator: ", ")
        let mechanism = reader.require("mechanism", because: "use one of \(words)").flatMap {
            reader.word($0, "mechanism", KafkaAccess.Login.Mechanism.self)
        }
        if let mechanism, mechanism.value == .oauthBearer {
            return self.bearerLogin(&reader)
        }
        self.refuse(Self.tokenKeys, without: "'mechanism: OAUTHBEARER'", &reader)
        let user = reader.requiredText("user", because: "add the SASL user, such as user: selfheal")
        let help = "add a reference to the password: password: \"${KAFKA_PASSWORD}\""
        let password = reader.requiredText("password", because: help).flatMap { self.secretSource($0, "a password") }
        guard let mechanism, let user, let password else {
            return nil
        }
        return KafkaAccess.Login(mechanism.value, user: user.value, password: password)
    }
}
