// Selfheal
// SPDX-License-Identifier: Apache-2.0

import HTTPService
import SelfhealConfiguration

/// The refusals that a leader and a follower share.
extension HTTPSettings {
    /// Returns the answer of a listener whose plain HTTP was refused, or `nil` if the request may go on.
    func refusal(ofUnencrypted request: HTTPRequest) -> HTTPAnswer? {
        guard self.servesOnlyHealth, !["/health", "/ready"].contains(request.path) else {
            return nil
        }
        return HTTPAnswer(
            503,
            "only /health and /ready are served, until 'http.tls' or 'http.allow_plain_http' is set\n"
        )
    }

    /// Returns the answer to a caller who may not read the metrics, or `nil`.
    func refusal(ofScraper request: HTTPRequest) -> HTTPAnswer? {
        switch self.metrics {
        case .open: nil
        case .token(let token): SenderToken.isGiven(token, in: request) ? nil : SenderToken.challenge
        case .off: HTTPAnswer(403, "the metrics are off; set a token in 'http.metrics'\n")
        }
    }
}
