// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// A request to inspect the daemon itself, or to change how much it logs and measures.
package enum DebugRequest: Hashable, Sendable, Codable {
    case status
    /// Asks for the reasons that the daemon is unhealthy, one on each line.
    case health
    /// Asks for the page that `/metrics` serves, which works without an HTTP listener.
    case metrics
    /// Overrides the configuration for a time; `nil` leaves a setting as it is.
    case change(level: String?, isProfiling: Bool?, duration: Milliseconds)
    /// Ends the override.
    case reset
}
