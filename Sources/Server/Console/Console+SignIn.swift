// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import HTTPService
import RunVocabulary
import WebAPI

/// Signs users in and out.
extension Console {
    /// The cookie with the page that the user wanted.
    ///
    /// It is a cookie because the sign-in link opens in another tab.
    private static let returnCookie = "selfheal_return"
    private static let signInTime = Milliseconds.minutes(30)
    private static let returnLimit = 512
    /// The cookie with the secret of a sign-in at the identity provider.
    private static let attemptCookie = "selfheal_oidc"
    static let callbackPath = "/login/oidc/callback"

    static func randomText() -> String {
        (0..<2).map { _ in String(UInt64.random(in: .min ... .max), radix: 36) }.joined(separator: "-")
    }

    func askToSignIn(_ visit: Visit) -> HTTPAnswer {
        guard visit.request.method == "GET" else {
            return self.signInPage(visit, problem: "Your session has ended, so nothing was changed.", status: 401)
        }
        // These describe what an open page has shown, and not the page.
        let kept = visit.request.query.filter { !["done", "digest", "seen"].contains($0.key) }
        let query = kept.map { "\($0.key.percentEncoded)=\($0.value.percentEncoded)" }.sorted().joined(separator: "&")
        let wanted = Self.returnAddress("\(visit.request.path.dropFirst())\(query.isEmpty ? "" : "?")\(query)")
        return visit.redirect(
            to: "login",
            cookies: [self.cookie(Self.returnCookie, wanted, for: Self.signInTime, visit)]
        )
    }

    /// Shows the form without using the link's code, because chat programs and mail scanners open links.
    func signInPage(_ visit: Visit, problem: String? = nil, status: Int = 200) -> HTTPAnswer {
        let known = visit.request.cookie(Visit.signInCookie)
        let nonce = known ?? Self.randomText()
        let fields: Fields = [
            "code": problem == nil ? visit[query: "code"] : nil, "problem": problem,
            "token": Visit.formToken(for: nonce),
            "hasProvider": self.control.hasIdentityProvider,
            "certified": self.control.principal(ofCertificate: visit.request.client.certificateNames)?.name.text,
        ]
        var answer = visit.page("login", title: "Sign in", fields, status: status)
        if known == nil {
            answer.headers.append(self.cookie(Visit.signInCookie, nonce, for: Self.signInTime, visit))
        }
        return answer
    }

    func signIn(_ visit: Visit) async throws -> HTTPAnswer {
        if visit.form["certificate"] != nil {
            guard
                let session = try await self.control.startSession(
                    withCertificate: visit.request.client.certificateNames
                )
            else {
                return self.signInPage(
                    visit,
                    problem: "Your certificate does not identify one person under 'people:'.",
                    status: 401
                )
            }
            return self.enter(session, visit)
        }
        // Users may paste the whole link.
        let code = (visit.form["code"] ?? "").split(separator: "code=").last?.filter { !$0.isWhitespace } ?? ""
        guard let session = try await self.control.startSession(withLink: Secret(String(code))) else {
            return self.signInPage(
                visit,
                problem: "This link is invalid, has expired or was already used.",
                status: 401
            )
        }
        return self.enter(session, visit)
    }

    func goToProvider(_ visit: Visit) async throws -> HTTPAnswer {
        let attempt = Self.randomText() + "-" + Self.randomText()
        let url = try await self.control.providerURL(for: Secret(attempt), returningTo: Self.callbackPath)
        let cookie = self.cookie(Self.attemptCookie, attempt, for: Self.signInTime, visit)
        return HTTPAnswer(303, "", headers: [HTTPHeader("Location", url), cookie])
    }

    func returnFromProvider(_ visit: Visit) async throws -> HTTPAnswer {
        guard let attempt = visit.request.cookie(Self.attemptCookie), !attempt.isEmpty else {
            throw ControlFailure(
                .forbidden,
                "the sign-in took too long, or began at another address than 'http.url'; start again here, with cookies allowed"
            )
        }
        let session = try await self.control.startSession(
            withProviderAnswer: visit.request.query,
            to: Secret(attempt),
            at: Self.callbackPath
        )
        var answer = self.enter(session, visit)
        answer.headers.append(self.cookie(Self.attemptCookie, "", for: .zero, visit))
        return answer
    }

    /// Gives the browser its session, and returns to the page that the user wanted.
    private func enter(_ session: Session, _ visit: Visit) -> HTTPAnswer {
        visit.redirect(
            to: Self.returnAddress(visit.request.cookie(Self.returnCookie) ?? ""),
            cookies: [
                self.cookie(Authenticator.sessionCookie, session.secret.reveal(), for: session.lifetime, visit),
                self.cookie(Self.returnCookie, "", for: .zero, visit),
            ]
        )
    }

    func signOut(_ visit: Visit) async throws -> HTTPAnswer {
        try await self.control.endSession(Secret(visit.request.cookie(Authenticator.sessionCookie) ?? ""))
        return visit.redirect(to: "login", cookies: [self.cookie(Authenticator.sessionCookie, "", for: .zero, visit)])
    }

    /// Returns the address if it is a page of the console, or else that of the overview.
    private static func returnAddress(_ address: some StringProtocol) -> String {
        let isPlain =
            address.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "/-_%?=&.".contains($0)) }
            && !address.contains("..")
        return isPlain && address.first?.isLetter == true && address.count <= self.returnLimit ? String(address) : ""
    }

    /// `Lax` lets a link in a notification open its page, and keeps the cookie out of other sites' forms.
    ///
    /// The path of `http.url` keeps it from the other applications of a shared host.
    private func cookie(_ name: String, _ value: String, for lifetime: Milliseconds, _ visit: Visit) -> HTTPHeader {
        let isEncrypted = visit.request.client.isEncrypted || self.publicURL()?.lowercased().hasPrefix("https:") == true
        let secure = isEncrypted ? "; Secure" : ""
        let path = (self.publicURL() ?? "").split(separator: "/").dropFirst(2).joined(separator: "/")
        return HTTPHeader(
            "Set-Cookie",
            "\(name)=\(value); Path=/\(path); Max-Age=\(lifetime.count / 1_000); HttpOnly; SameSite=Lax\(secure)"
        )
    }
}
