// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The settings under `security.audit`.
package struct AuditSettings: Hashable, Sendable {
    package var isEnabled = true
    /// Whether requests that succeed are recorded; the changes that they make always are.
    package var logsAllAccess = true
    package var logsFailedAttempts = true
    package var retentionDays = 365
    package var isEncrypted = false
    /// The channels that receive the signed checkpoints.
    package var channels: [String] = []
    package var checkpointInterval = Milliseconds.minutes(1)
    /// The directory of the keys, or `nil` for that of the store.
    package var keyDirectory: String?

    package init() {}
}
