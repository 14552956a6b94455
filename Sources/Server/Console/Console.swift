// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
package import HTTPService
import RunVocabulary
import WebAPI

/// Serves the web console over a ``RemoteControl``.
package struct Console: Sendable {
    /// One page or form action, with the callers who may use it.
    struct Route: Sendable {
        let method: String
        let path: String
        let rule: APIRoute.Rule
        let handle: @Sendable (Visit) async throws -> HTTPAnswer

        init(
            _ method: String,
            _ path: String,
            _ rule: APIRoute.Rule,
            _ handle: @escaping @Sendable (Visit) async throws -> HTTPAnswer
        ) {
            self.method = method
            self.path = path
            self.rule = rule
            self.handle = handle
        }
    }

    private static let securityHeaders = [
        HTTPHeader(
            "Content-Security-Policy",
            "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'"
        ),
        HTTPHeader("X-Content-Type-Options", "nosniff"), HTTPHeader("Referrer-Policy", "no-referrer"),
        HTTPHeader("Cache-Control", "no-store"),
    ]

    let control: any RemoteControl
    /// Returns `http.url`, which a reload can change.
    let publicURL: @Sendable () -> String?

    package init(_ control: any RemoteControl, publicURL: @escaping @Sendable () -> String?) {
        self.control = control
        self.publicURL = publicURL
    }

    /// Every route of the console.
    ///
    /// Apart from the return from the identity provider, only a POST changes anything. Every POST needs its form's token.
    private var table: [Route] {
        [
            Route("GET", "/assets/{name}", .anyone) { try self.asset($0) },
            Route("GET", "/login", .anyone) { self.signInPage($0) },
            Route("POST", "/login", .anyone) { try await self.signIn($0) },
            Route("GET", "/login/oidc", .anyone) { try await self.goToProvider($0) },
            Route("GET", Self.callbackPath, .anyone) { try await self.returnFromProvider($0) },
            Route("POST", "/logout", .signedIn) { try await self.signOut($0) },
            Route("GET", "/", .permission(.read)) { try await self.overview($0) },
            Route("GET", "/nodes/{node}", .permission(.read)) { try await self.nodePage($0) },
            Route("POST", "/nodes/{node}", .permission(.read)) { try await self.nodePage($0, isDiagnosing: true) },
            Route("POST", "/freeze", .permission(.freeze)) { try await self.freeze($0) },
            Route("POST", "/unfreeze", .permission(.freeze)) { try await self.unfreeze($0) },
            Route("POST", "/maintenance/start", .permission(.maintain)) { try await self.startMaintenance($0) },
            Route("POST", "/maintenance/end", .permission(.maintain)) { try await self.endMaintenance($0) },
            Route("POST", "/problems/{problem}/ack", .permission(.approve)) { try await self.acknowledgeProblem($0) },
            Route("POST", "/problems/{problem}/close", .permission(.cancel)) { try await self.closeProblem($0) },
            Route("GET", "/runs", .permission(.read)) { try await self.runList($0) },
            Route("GET", "/runs/{run}", .permission(.read)) { try await self.runPage($0) },
            Route("GET", "/runs/{run}/output", .permission(.read)) { try await self.output($0) },
            Route("GET", "/runs/{run}/report", .permission(.read)) { try await self.reportPage($0) },
            Route("GET", "/runs/{run}/approval", .permission(.read)) { try await self.approvalPage($0) },
            Route("POST", "/runs/{run}/vote", .permission(.approve)) { try await self.vote($0) },
            // The requester may answer without the permission to approve, which the service checks.
            Route("POST", "/runs/{run}/answer", .permission(.read)) { try await self.vote($0) },
            Route("POST", "/runs/{run}/ack", .permission(.approve)) { try await self.acknowledge($0) },
            Route("POST", "/runs/{run}/cancel", .permission(.cancel)) { try await self.cancel($0) },
            Route("POST", "/runs/{run}/pause", .permission(.pause)) { try await self.pause($0) },
            Route("POST", "/runs/{run}/resume", .permission(.pause)) { try await self.resume($0) },
            Route("GET", "/runs/{run}/retry", .permission(.read)) { try await self.retryPage($0) },
            Route("POST", "/runs/{run}/retry", .permission(.start)) { try await self.retry($0) },
            Route("POST", "/runs/{run}/settle", .permission(.settle)) { try await self.settle($0) },
            Route("GET", "/runbooks", .permission(.read)) { try await self.runbookList($0) },
            Route("GET", "/runbooks/{runbook}", .permission(.read)) { try await self.runbookPage($0) },
            Route("POST", "/runbooks/{runbook}/plan", .permission(.read)) { try await self.openPlan($0) },
            Route("GET", "/runbooks/{runbook}/plan", .permission(.read)) { try await self.confirmationPage($0) },
            Route("POST", "/runbooks/{runbook}/simulate", .permission(.read)) { try await self.simulate($0) },
            Route("POST", "/runbooks/{runbook}/start", .permission(.start)) { try await self.start($0) },
            Route("GET", "/audit", .permission(.audit)) { try await self.auditPage($0) },
        ]
    }

    package var routes: [HTTPRoute] {
        self.table.map { route in
            self.control.auditedRoute(route.method, route.path) { request, access in
                var visit = Visit(request: request)
                var answer = await self.answer(&visit, by: route, refusal: &access.refusal)
                access.principal = visit.isSignedIn ? visit.principal : nil
                answer.headers += Self.securityHeaders
                return answer
            }
        }
    }

    private func answer(_ visit: inout Visit, by route: Route, refusal: inout String?) async -> HTTPAnswer {
        let request = visit.request
        do {
            if route.rule != .anyone {
                guard let session = request.cookie(Authenticator.sessionCookie),
                    let principal = try await self.control.principal(ofSession: Secret(session))
                else {
                    return self.askToSignIn(visit)
                }
                visit.principal = principal
            }
            if case .permission(let action) = route.rule {
                try visit.principal.require(action, on: nil)
            }
            if route.method == "POST" {
                visit.form = try Form(request.body)
                try visit.requireOwnForm()
            }
            return try await route.handle(visit)
        } catch {
            let failure = error as? ControlFailure ?? ControlFailure(.unavailable, "\(error)")
            refusal = failure.detail
            let title = [403: "Not allowed", 404: "Not found", 503: "Unavailable"][failure.httpStatus] ?? "Refused"
            if route.path.hasPrefix("/login/") {
                return self.signInPage(
                    visit,
                    problem: "Single sign-on failed: \(failure.detail).",
                    status: failure.httpStatus
                )
            }
            return visit.page(
                "failure",
                title: title,
                ["detail": Fields.sentence(failure.detail)],
                status: failure.httpStatus
            )
        }
    }

    private func asset(_ visit: Visit) throws(ControlFailure) -> HTTPAnswer {
        let types = ["console.css": "text/css", "console.js": "text/javascript", "icon.svg": "image/svg+xml"]
        let name = visit[path: "name"]
        let text = name == "console.css" ? Templates.styleSheet : Templates.files[name]
        guard let type = types[name], let text else {
            throw ControlFailure(.notFound, "there is no such file")
        }
        return HTTPAnswer(200, text, contentType: "\(type); charset=utf-8")
    }
}
