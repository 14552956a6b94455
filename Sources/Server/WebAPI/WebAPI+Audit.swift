// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
package import HTTPService
import RunVocabulary

extension RemoteControl {
    /// Records an answered HTTP request in the audit log; a status of 400 or more is a refusal.
    ///
    /// `route` is the pattern of the path, such as `/runs/{run}`. The query, headers and body are left out, because they can contain secrets.
    package func recordAccess(
        _ request: HTTPRequest,
        route: String,
        by principal: Principal?,
        status: Int,
        reason: String? = nil
    ) async {
        var access = AccessRecord(
            principal: principal,
            operation: "\(request.method) \(route)",
            status: status,
            refusal: status < 400 ? nil : reason ?? "status \(status)"
        )
        (access.path, access.address) = (request.path, request.client.address)
        access.run = request.parameters["run"]
        await self.record(access)
    }
}

extension WebAPI {
    private static let auditFilters: [APIRoute.Parameter] = [
        .init(name: "text", description: "Text in any field, ignoring case."),
        .init(name: "kind", description: "A kind such as 'command.began', or its first part."),
        .init(name: "actor", description: "Only this person."),
        .init(name: "run", description: "Only this run."),
        .init(name: "before", description: "The 'next' of the previous page.", isNumber: true),
        .init(name: "limit", description: "The size of the page: 1 to 500, and 50 by default.", isNumber: true),
    ]

    var auditRoute: APIRoute {
        let control = self.control
        return .get(
            "/audit",
            "searchAudit",
            "A page of the audit log, newest first.",
            rule: .permission(.audit),
            parameters: Self.auditFilters
        ) { call in
            let query = call.request.query
            return try await control.audit(
                AuditQuery(
                    text: query["text"],
                    kind: query["kind"],
                    actor: query["actor"],
                    run: query["run"],
                    before: call.number("before"),
                    limit: call.number("limit")
                ),
                as: call.principal
            )
        }
    }
}
