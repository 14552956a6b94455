// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A problem with the audit log, its keys, an export or a proof.
package struct AuditFailure: Error, Hashable, Sendable, CustomStringConvertible {
    /// The first record that cannot be trusted, if the problem has one.
    package let record: Int?
    package let reason: String

    package init(_ record: Int?, _ reason: String) {
        self.record = record
        self.reason = reason
    }

    package var description: String {
        self.record.map { "record \($0): \(self.reason)" } ?? self.reason
    }
}
