// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Crypto
import FoundationEssentials
package import HTTPService
import RunVocabulary

/// The signed statement in a request from one instance to another.
///
/// Instances of different versions exchange it during an upgrade, so a new field must be optional.
package struct PeerClaim: Sendable, Codable {
    /// The client of a forwarded HTTP request, as the follower's listener saw it.
    package struct Caller: Sendable, Codable {
        package var address: String
        package var isEncrypted: Bool
        package var certificateNames: [String]

        private enum CodingKeys: String, CodingKey {
            case address = "address"
            case isEncrypted = "encrypted"
            case certificateNames = "certificate_names"
        }
    }

    /// The client of a forwarded control request, as the follower's kernel reported it.
    ///
    /// It has no user id, because the same number can be another user on the leader's machine.
    package struct User: Sendable, Codable {
        package var name: String?
        package var isEngineUser: Bool
        package var isPrivileged: Bool

        package init(name: String?, isEngineUser: Bool, isPrivileged: Bool) {
            self.name = name
            self.isEngineUser = isEngineUser
            self.isPrivileged = isPrivileged
        }

        private enum CodingKeys: String, CodingKey {
            case name = "name"
            case isEngineUser = "engine_user"
            case isPrivileged = "privileged"
        }
    }

    static let header = "x-selfheal-peer"
    /// The header that signs the status of the answer.
    static let answerHeader = "x-selfheal-peer-answer"

    var receiver: String
    var term: Int64
    /// A random name of the sender's process, and the number of the request in it.
    var session: String
    var number: Int
    /// The digest of the method, the target and the body.
    var request: String
    /// A request without a caller and without a user is for probes.
    package var caller: Caller?
    package var user: User?

    private enum CodingKeys: String, CodingKey {
        case receiver = "receiver"
        case term = "term"
        case session = "session"
        case number = "number"
        case request = "request"
        case caller = "caller"
        case user = "user"
    }

    static func digest(of request: HTTPRequest) -> String {
        var hash = SHA256()
        hash.update(data: Array("\(request.method) \(request.target)\n".utf8))
        hash.update(data: request.body)
        return Base64.text(Array(hash.finalize()))
    }
}

extension HTTPRequest {
    /// Whether the request says that it is from another instance, which ``PeerGate`` verifies.
    package var claimsToBeFromPeer: Bool {
        self.headers.contains { $0.name == PeerClaim.header }
    }
}

/// Signs texts with HMAC-SHA256 under the key that the instances share.
struct PeerSigner: Sendable {
    let key: Secret<String>
    /// Separates the uses of the key, so that no signature is valid in another place.
    var context = "request"

    /// Returns the signer of the answer to the request with this signature.
    func answering(_ signature: some StringProtocol) -> Self {
        Self(key: self.key, context: "answer \(signature)")
    }

    func signature(of text: String) -> String {
        Base64.text(Array(HMAC<SHA256>.authenticationCode(for: self.message(text), using: self.symmetricKey)))
    }

    /// Verifies a signature in constant time.
    func isValid(_ signature: some StringProtocol, for text: String) -> Bool {
        HMAC<SHA256>.isValidAuthenticationCode(
            Base64.bytes(signature) ?? [],
            authenticating: self.message(text),
            using: self.symmetricKey
        )
    }

    private var symmetricKey: SymmetricKey {
        SymmetricKey(data: Array(self.key.reveal().utf8))
    }

    private func message(_ text: String) -> [UInt8] {
        Array("\(self.context)\n\(text)".utf8)
    }
}
