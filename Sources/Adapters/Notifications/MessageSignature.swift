// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Crypto
import FoundationEssentials
package import RunVocabulary

/// An HMAC-SHA256 signature of a message and its send time, which lets a receiver authenticate the sender.
///
/// The time is signed to prevent replay. Receivers compare it with their own clock.
package enum MessageSignature {
    /// The value of `X-Selfheal-Signature`: `v1=` and the hexadecimal HMAC of `timestamp "." body`.
    package static func header(key: Secret<String>, unixSeconds: Int64, body: [UInt8]) -> String {
        "v1=" + self.code(of: Array("\(unixSeconds).".utf8) + body, key: key)
    }

    /// The value of `X-Slack-Signature`: `v0=` and the hexadecimal HMAC of `"v0:" timestamp ":" body`.
    package static func slackHeader(key: Secret<String>, unixSeconds: Int64, body: [UInt8]) -> String {
        "v0=" + self.code(of: Array("v0:\(unixSeconds):".utf8) + body, key: key)
    }

    /// Compares a token or signature with the expected one, in a time that does not reveal where they differ.
    package static func areEqual(_ expected: String, _ given: String) -> Bool {
        // swift-crypto compares digests in constant time, and their length is fixed.
        SHA256.hash(data: Array(expected.utf8)) == SHA256.hash(data: Array(given.utf8))
    }

    /// Returns the hexadecimal HMAC of a message.
    package static func code(of message: [UInt8], key: Secret<String>) -> String {
        HMAC<SHA256>.authenticationCode(for: message, using: SymmetricKey(data: Array(key.reveal().utf8)))
            .map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
    }
}
