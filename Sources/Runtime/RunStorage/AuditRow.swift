// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// One stored record of the audit log, which the store does not interpret.
package struct AuditRow: Hashable, Sendable {
    /// The position in the log, from 1 and without gaps; the store assigns it.
    package var number: Int64
    /// The time in Unix milliseconds, by which the record expires.
    package var at: Int64
    /// The record's leaf hash in Base64, which is kept forever.
    package var hash: String
    /// The record as text, which may be encrypted, or `nil` once it has been pruned.
    package var body: String?

    package init(number: Int64 = 0, at: Int64, hash: String, body: String?) {
        self.number = number
        self.at = at
        self.hash = hash
        self.body = body
    }
}

/// A page of the audit log.
package enum AuditRange: Hashable, Sendable {
    /// The records after a number, oldest first.
    case after(Int64)
    /// The records before a number, newest first.
    case before(Int64)

    /// The most records in a page, which is small because runs read through the same connection.
    package static let pageSize = 500
}
