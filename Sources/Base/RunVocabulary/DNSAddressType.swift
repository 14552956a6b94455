// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The record types that the `dns` probe can look up.
package enum DNSAddressType: String, Hashable, Sendable, CaseIterable {
    case four = "A"
    case six = "AAAA"
}
