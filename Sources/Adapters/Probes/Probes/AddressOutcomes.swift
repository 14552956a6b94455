// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Combines the failures of the addresses of one name.
struct AddressOutcomes {
    /// The least definite failure so far.
    private(set) var failure: SocketReply.Outcome?

    /// Records an outcome, and returns the least conclusive one so far.
    ///
    /// If one address refuses while another times out, the name as a whole is not known to be down. An IPv6 address is
    /// ignored if this host has no IPv6, because no probe could reach it.
    mutating func note(_ outcome: SocketReply.Outcome, lacksIPv6: Bool) -> SocketReply.Outcome {
        guard !lacksIPv6 else { return self.failure ?? outcome }
        let worst = self.failure.map { Self.rank($0) > Self.rank(outcome) ? $0 : outcome } ?? outcome
        self.failure = worst
        return worst
    }

    private static func rank(_ outcome: SocketReply.Outcome) -> Int {
        switch outcome {
        case .timedOut: 3
        case .unreachable, .reset: 2
        case .refused: 0
        // A local failure, such as no free port: the server may listen on the address that was not tried.
        default: 1
        }
    }
}
