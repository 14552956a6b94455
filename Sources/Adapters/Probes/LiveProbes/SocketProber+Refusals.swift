// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Probes
import RunPlan

extension SocketProber {
    /// Decides whether a failed connection of libcurl was refused by every usable address of the host.
    ///
    /// For a name with several addresses libcurl reports the error of only one, which may hide a refusal or a local failure.
    func confirming(
        _ error: TransferError,
        at host: String,
        port: UInt16,
        by deadline: ContinuousClock.Instant
    ) async -> TransferError {
        let isAddress = WebURL.isIPv6(host) || host.allSatisfy { $0.isNumber || $0 == "." }
        guard error.code == .refused || error.code == .unreachable, !isAddress else {
            return error
        }
        let exchange = SocketExchange(address: host, port: port, until: .connected, timeout: deadline - .now)
        let outcome = await self.exchange(exchange).outcome
        var error = error
        if error.code == .refused, outcome != .refused {
            error.message = "an address of \(host) refused the connection; a second attempt ended with: \(outcome)"
        }
        error.code = outcome == .refused ? .refused : .unreachable
        return error
    }
}
