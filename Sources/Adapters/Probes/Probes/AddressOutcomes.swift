// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Combines the failures of the addresses of one name.
struct AddressOutcomes {
    /// The least definite failure so far.
    private(set) var failure: SocketReply.Outcome?

    /// Keeps the outcome that says least about the target.
    ///
    /// One address of a name may refuse while another stays silent; then the name as a whole is not known to be down.
    /// An IPv6 address on a host without IPv6 is ignored, because no probe could ever have reached it.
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
