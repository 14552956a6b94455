// Selfheal
// SPDX-License-Identifier: Apache-2.0

import HTTPService
import Notifications
import RunVocabulary
import SelfhealConfiguration

extension HTTPSettings.Forge {
    /// Returns the answer to a request without this server's signature or token, or `nil`.
    func refusal(of request: HTTPRequest, _ secret: Secret<String>) -> HTTPAnswer? {
        let (header, expected) =
            switch self {
            case .github: ("X-Hub-Signature-256", "sha256=" + MessageSignature.code(of: request.body, key: secret))
            case .gitea: ("X-Gitea-Signature", MessageSignature.code(of: request.body, key: secret))
            case .gitlab: ("X-Gitlab-Token", secret.reveal())
            }
        guard let given = request.header(header.lowercased()) else {
            return HTTPAnswer(401, "the header \(header) is missing; give the webhook a secret in the Git server\n")
        }
        return MessageSignature.areEqual(expected, given)
            ? nil : HTTPAnswer(401, "the header \(header) does not match the webhook's secret\n")
    }
}
