// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import HTTPService
import RunVocabulary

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
