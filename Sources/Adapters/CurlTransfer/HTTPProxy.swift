// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The proxy that one HTTP request uses.
package enum HTTPProxy: Hashable, Sendable {
    /// Connects to the host of the URL, whatever the environment says.
    case direct
    /// Follows `http_proxy`, `https_proxy`, `all_proxy` and `no_proxy`, as curl does.
    case environment
    /// Uses this proxy, whatever the environment says.
    ///
    /// The URL may contain a user and a password. Errors show only its scheme, host and port.
    case url(String)

    package static let schemes = ["http", "https", "socks5", "socks5h"]

    /// The validated address of an explicit proxy, or `nil` for the other cases.
    func target() throws(TransferError) -> TransferTarget? {
        guard case .url(let url) = self else { return nil }
        do {
            return try TransferTarget(url, schemes: Self.schemes)
        } catch {
            throw TransferError(.badURL, "the proxy is invalid: \(error.message)")
        }
    }
}
