// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A received alert that triggers a runbook.
package struct AlertRow: Hashable, Sendable {
    /// The stored answer of an expired alert.
    package static let expired = "expired"

    package var runbook: String
    package var subject: String
    /// Distinguishes incidents with the same subject.
    package var began: String
    /// Milliseconds UTC.
    package var at: Int64
    /// JSON text; the store does not look inside.
    package var body: String
    /// The deduplication scope, if `began` is a sender-chosen delivery id.
    ///
    /// A repeated id is a duplicate regardless of its subject.
    package var delivery: String?
    /// Whether its sender repeats it: a repeat replaces the body of the waiting row, or replaces an expired row.
    package var isRepeated = false

    package init(
        runbook: String,
        subject: String,
        began: String,
        at: Int64,
        body: String,
        delivery: String? = nil
    ) {
        self.runbook = runbook
        self.subject = subject
        self.began = began
        self.at = at
        self.body = body
        self.delivery = delivery
    }
}

/// A notification that an alert has resolved.
package struct AlertEnd: Sendable {
    package let subject: String
    /// The alerts to treat as duplicates from now on.
    package let known: [AlertRow]
    /// A row for deduplicating this notification itself, if it does not identify its incident.
    package let delivery: AlertRow?
    /// The runbooks for which the next alert with this subject counts as new, because the sender gives no start time.
    package let reopens: [String]
    package let ends: @Sendable (_ began: String) -> Bool

    package init(
        subject: String,
        known: [AlertRow] = [],
        delivery: AlertRow? = nil,
        reopens: [String] = [],
        ends: @escaping @Sendable (_ began: String) -> Bool
    ) {
        self.subject = subject
        self.known = known
        self.delivery = delivery
        self.reopens = reopens
        self.ends = ends
    }
}

/// An accepted alert with its row number.
package struct StoredAlert: Hashable, Sendable {
    package var number: Int64
    package var row: AlertRow

    package init(number: Int64, row: AlertRow) {
        self.number = number
        self.row = row
    }
}
