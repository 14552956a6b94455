// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
package import HTTPService
import RunVocabulary

/// Identifies the caller of an HTTP request.
package struct Authenticator: Sendable {
    package static let sessionCookie = "selfheal_session"

    private let control: any RemoteControl

    package init(_ control: any RemoteControl) {
        self.control = control
    }

    /// Returns the holder of the request's bearer token, or else of its session if `acceptsSession` is set, or else of its client certificate.
    ///
    /// A browser sends its cookie with requests that other sites cause, so a route that changes something must not accept a session without
    /// a further check. It also sends its certificate, so such a route accepts one only without the `Origin` header that browsers add.
    package func principal(of request: HTTPRequest, acceptsSession: Bool) async throws(ControlFailure) -> Principal? {
        if let header = request.header("authorization") {
            let words = header.split(separator: " ")
            guard words.count == 2, words[0].lowercased() == "bearer" else {
                return nil
            }
            return try await self.control.principal(ofToken: Secret(String(words[1])))
        }
        if acceptsSession, let cookie = request.cookie(Self.sessionCookie) {
            return try await self.control.principal(ofSession: Secret(cookie))
        }
        guard acceptsSession || !request.headers.contains(where: { $0.name == "origin" }) else {
            return nil
        }
        return self.control.principal(ofCertificate: request.client.certificateNames)
    }
}
