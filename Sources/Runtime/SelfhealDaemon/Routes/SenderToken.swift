// Selfheal
// SPDX-License-Identifier: Apache-2.0

import HTTPService
import Notifications
import RunVocabulary

/// Checks the token of a sender of alerts or webhooks.
enum SenderToken {
    /// The answer to a wrong or missing token; some senders use their credentials only after the Basic challenge.
    static var challenge: HTTPAnswer {
        HTTPAnswer(
            401,
            "the token is missing or wrong; send it as Authorization: Bearer …, or as the password of Basic authentication\n",
            headers: [
                HTTPHeader("WWW-Authenticate", "Basic realm=\"selfheal\""), HTTPHeader("WWW-Authenticate", "Bearer"),
            ]
        )
    }

    /// Whether a request has the token as its bearer token, or as the password of any user.
    static func isGiven(_ token: Secret<String>, in request: HTTPRequest) -> Bool {
        let header = request.header("authorization") ?? ""
        let scheme = header.prefix { $0 != " " }
        let credentials = header.dropFirst(scheme.count + 1)
        switch scheme.lowercased() {
        case "bearer": return MessageSignature.areEqual(token.reveal(), String(credentials))
        case "basic":
            let password = (Base64.bytes(credentials) ?? []).drop { $0 != UInt8(ascii: ":") }.dropFirst()
            return MessageSignature.areEqual(token.reveal(), String(decoding: password, as: UTF8.self))
        default: return false
        }
    }
}
