// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import ProbeKafka
import Probes
import RunPlan

/// Gives the errors of sockets, libcurl and Kafka their meaning for a monitor.
extension ProbeFailureKind {
    init(_ outcome: SocketReply.Outcome) {
        switch outcome {
        case .timedOut(.reply): self = .stalled
        case .refused: self = .refused
        case .tooLong: self = .incomplete
        case .overloaded: self = .overloaded
        case .completed, .timedOut, .unreachable, .reset, .endedEarly, .nameNotFound, .lookupFailed, .cancelled,
            .notTried:
            self = .silent
        }
    }

    init(_ error: TransferError) {
        switch error.code {
        case .timedOut where error.delay == .server: self = .stalled
        case .timedOut where error.delay == .queue, .overloaded: self = .overloaded
        case .refused, .tlsFailed, .authenticationFailed, .rejected: self = .refused
        case .badURL, .badRequest: self = .unconfigured
        case .tooLarge, .malformedReply: self = .incomplete
        case .timedOut, .unreachable, .nameNotFound, .cancelled, .connectionLost, .other: self = .silent
        }
    }

    init(_ reason: KafkaProblem.Reason) {
        switch reason {
        // A broker that refuses the connection is down, and another one's refusal only limits the answer.
        case .connection(.refused): self = .silent
        case .connection(let outcome): self.init(outcome)
        case .noCommonVersion: self = .notOffered
        // A listener closes the connection if the TLS or SASL settings do not match.
        case .connectionClosed, .encryption, .login, .forbidden: self = .refused
        case .refused(let code): self = code.isDenial ? .refused : .incomplete
        case .notKafka, .malformed, .unexpected, .tooLarge, .withheld, .needsZooKeeper, .throttled: self = .incomplete
        }
    }

    /// Returns the kind that explains the others among one probe's failures, or `nil` if there are none.
    static func first(among kinds: [Self]) -> Self? {
        [.overloaded, .stalled, .unconfigured, .notOffered, .refused, .silent, .incomplete].first(where: kinds.contains)
    }
}
