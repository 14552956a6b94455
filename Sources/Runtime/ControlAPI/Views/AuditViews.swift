// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A request that was answered or refused, for the audit log.
package struct AccessRecord: Sendable {
    /// The caller, or `nil` if it was not authenticated.
    package var principal: Principal?
    /// A name from a fixed set, such as `GET /api/v1/runs/{run}`; it must contain no text that the caller chose.
    package var operation: String
    /// The path that the caller requested, without its query.
    package var path: String?
    package var run: String?
    /// The IP address of a remote caller.
    package var address: String?
    /// The HTTP status, for a request over HTTP.
    package var status: Int?
    /// The reason for a refusal, or `nil` if the request succeeded.
    package var refusal: String?
    /// Whether the request changes nothing, so that its repeats may share one record.
    package var isRead = false

    package init(principal: Principal?, operation: String, status: Int? = nil, refusal: String? = nil) {
        self.principal = principal
        self.operation = operation
        self.status = status
        self.refusal = refusal
    }
}

/// A search of the audit log; a record must match all the given fields.
package struct AuditQuery: Hashable, Sendable {
    /// Text in any field, ignoring case.
    package var text: String?
    /// A kind such as `command.began`, or its first part.
    package var kind: String?
    package var actor: String?
    /// A run's id, or the start of one.
    package var run: String?
    /// The `next` of the previous page.
    package var before: Int?
    package var limit: Int?
    /// Whether to leave out the records of successful and of unauthenticated requests, unless `kind` asks for them.
    package var hidesAccess = false

    package init(
        text: String? = nil,
        kind: String? = nil,
        actor: String? = nil,
        run: String? = nil,
        before: Int? = nil,
        limit: Int? = nil
    ) {
        self.text = text
        self.kind = kind
        self.actor = actor
        self.run = run
        self.before = before
        self.limit = limit
    }
}

/// A record of the audit log.
package struct AuditEntry: Hashable, Sendable, Codable {
    package var number: Int
    /// The time in Unix milliseconds.
    package var at: Int64
    package var kind: String
    package var actor: String
    package var run: String?
    package var details: [String: String]

    package init(number: Int, at: Int64, kind: String, actor: String, run: String?, details: [String: String]) {
        self.number = number
        self.at = at
        self.kind = kind
        self.actor = actor
        self.run = run
        self.details = details
    }

    private enum CodingKeys: String, CodingKey {
        case number = "number"
        case at = "at"
        case kind = "kind"
        case actor = "actor"
        case run = "run"
        case details = "details"
    }
}

/// Audit records, newest first.
package struct AuditPage: Hashable, Sendable, Codable {
    package var records: [AuditEntry]
    /// The `before` of the next page, or `nil` at the end; a search reads a bounded part of the log, so a page that is not the last can be short or empty.
    package var next: Int?

    package init(records: [AuditEntry], next: Int?) {
        self.records = records
        self.next = next
    }

    private enum CodingKeys: String, CodingKey {
        case records = "records"
        case next = "next"
    }
}
