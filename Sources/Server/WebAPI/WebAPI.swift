// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
package import HTTPService
import RunVocabulary

/// Serves a ``RemoteControl`` under `/api/v1`.
package struct WebAPI: Sendable {
    package static let prefix = "/api/v1"

    let control: any RemoteControl

    package init(_ control: any RemoteControl) {
        self.control = control
    }

    /// Every route of the API.
    package var table: [APIRoute] {
        let document = APIRoute(
            method: "GET",
            path: "/openapi.json",
            rule: .anyone,
            name: "describe",
            summary: "This document."
        ) { _ in
            HTTPAnswer(200, json: OpenAPIDocument.json(of: self.table))
        }
        return [document] + self.clusterRoutes + self.runbookRoutes + self.runRoutes + self.steeringRoutes
            + self.reportRoutes + self.maintenanceRoutes
            + [self.execRoute, self.auditRoute]
    }

    package var routes: [HTTPRoute] {
        self.table.map { route in
            self.control.auditedRoute(route.method, Self.prefix + route.path) { request, access in
                let answer = await self.answer(request, by: route, caller: &access.principal)
                access.refusal = answer.status < 400 ? nil : (try? JSON(parsing: answer.body))?["detail"]?.stringValue
                return answer
            }
        }
    }

    /// Whether a path belongs to the API.
    package static func owns(_ request: HTTPRequest) -> Bool {
        request.path == self.prefix || request.path.hasPrefix(self.prefix + "/")
    }

    /// Turns a plain refusal of the HTTP server into the API's error format.
    package static func problem(from refusal: HTTPAnswer) -> HTTPAnswer {
        Problem.answer(refusal.status, refusal.line, headers: refusal.headers)
    }

    private func answer(_ request: HTTPRequest, by route: APIRoute, caller: inout Principal?) async -> HTTPAnswer {
        do {
            caller = try await self.caller(of: request, route)
            guard let principal = caller else {
                let detail = "send a valid token as 'Authorization: Bearer TOKEN'; 'selfheal token create' makes one"
                return Problem.answer(401, detail, headers: [HTTPHeader("WWW-Authenticate", "Bearer")])
            }
            if case .permission(let action) = route.rule {
                try principal.require(action, on: nil)
            }
            if let unknown = request.query.keys.sorted().first(where: { name in
                !route.parameters.contains { $0.name == name && !$0.isHeader }
            }) {
                return Problem.answer(400, "unknown query parameter '\(unknown.printable)'")
            }
            return try await route.handle(APIRoute.Call(request: request, principal: principal))
        } catch {
            let failure = error as? ControlFailure ?? ControlFailure(.unavailable, "\(error)")
            return Problem.answer(failure.httpStatus, failure.detail)
        }
    }

    private func caller(of request: HTTPRequest, _ route: APIRoute) async throws(ControlFailure) -> Principal? {
        guard route.rule != .anyone else {
            return .anonymous
        }
        return try await Authenticator(self.control).principal(of: request, acceptsSession: route.method == "GET")
    }
}
