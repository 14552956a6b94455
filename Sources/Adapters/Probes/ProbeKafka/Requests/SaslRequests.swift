// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// Selects the SASL mechanism.
struct SaslHandshakeRequest: KafkaRequest {
    static let api = KafkaAPI.saslHandshake
    static let replyLimit = 64 << 10

    var mechanism: String

    struct Reply: Hashable, Sendable {
        var error: KafkaErrorCode
        /// The mechanisms that the listener supports.
        var mechanisms: [String]
    }

    func write(to writer: inout KafkaWriter, version: Int16) {
        writer.write(self.mechanism)
    }

    func read(from reader: inout KafkaReader, version: Int16) throws(KafkaWireError) -> Reply {
        let error = try reader.readErrorCode()
        let mechanisms = try reader.readList(ofAtLeast: 2) { reader throws(KafkaWireError) in try reader.readString() }
        return Reply(error: error, mechanisms: mechanisms)
    }
}

/// One message of the mechanism, and the answer to it.
struct SaslAuthenticateRequest: KafkaRequest {
    static let api = KafkaAPI.saslAuthenticate
    static let replyLimit = 64 << 10

    var bytes: [UInt8]

    struct Reply: Hashable, Sendable {
        var error: KafkaErrorCode
        var message: String?
        var bytes: [UInt8]
    }

    func write(to writer: inout KafkaWriter, version: Int16) {
        writer.write(bytes: self.bytes)
        writer.writeTags()
    }

    func read(from reader: inout KafkaReader, version: Int16) throws(KafkaWireError) -> Reply {
        let error = try reader.readErrorCode()
        let message = try reader.readNullableString()
        let bytes = try reader.readBytes()
        if version >= 1 { _ = try reader.readInt64() }  // how long the session lasts
        try reader.skipTags()
        return Reply(error: error, message: message, bytes: bytes)
    }
}

extension KafkaConnection {
    static var loginAction: String { "log in" }

    /// Authenticates, which must happen before any other request.
    mutating func logIn(_ login: KafkaLogin) async throws(KafkaProblem) {
        let greeting = try await self.ask(SaslHandshakeRequest(mechanism: login.mechanism.rawValue))
        guard greeting.error == .none else {
            let known = greeting.mechanisms.prefix(10).map { String($0.prefix(40)) }.joined(separator: ", ")
            throw self.problem(
                .login("\(greeting.error): the listener supports \(known.isEmpty ? "no mechanism" : known)"),
                Self.loginAction
            )
        }
        switch login.mechanism {
        case .plain:
            _ = try await self.prove(Array("\0\(login.user)\0\(login.password.reveal())".utf8))
        case .scramSHA256: try await self.converse(.sha256, login)
        case .scramSHA512: try await self.converse(.sha512, login)
        case .oauthBearer: if let tokens = login.tokens { try await self.presentToken(from: tokens) }
        }
    }

    private mutating func converse(_ kind: DigestKind, _ login: KafkaLogin) async throws(KafkaProblem) {
        let nonce = (0..<3).map { _ in String(UInt64.random(in: 0...(.max)), radix: 36) }.joined()
        var dialogue = ScramExchange(
            kind,
            user: login.user,
            password: login.password,
            nonce: nonce,
            keys: login.keys
        )
        let challenge = try await self.prove(dialogue.beginning)
        let proof: [UInt8]
        do throws(ScramExchange.ParseError) {
            proof = try dialogue.proof(for: challenge)
        } catch {
            throw self.problem(.login(error.message), Self.loginAction)
        }
        let end = try await self.prove(proof)
        do throws(ScramExchange.ParseError) {
            try dialogue.check(end)
        } catch {
            throw self.problem(.login(error.message), Self.loginAction)
        }
    }

    private mutating func prove(_ bytes: [UInt8]) async throws(KafkaProblem) -> [UInt8] {
        let answer = try await self.ask(SaslAuthenticateRequest(bytes: bytes))
        guard answer.error == .none else {
            // The broker's message is untrusted free text.
            let words = (answer.message ?? "").filter { !$0.isNewline }.prefix(200)
            throw self.problem(.login("\(answer.error)\(words.isEmpty ? "" : ": \(words)")"), Self.loginAction)
        }
        return answer.bytes
    }
}
