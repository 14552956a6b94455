// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Probes

/// The outcome for a name with several addresses, none of which accepted the connection.
@Suite struct AddressOutcomeTests {
    private static let noRoute = SocketReply.Outcome.unreachable("Network is unreachable")

    @Test func `a missing IPv6 route does not hide a refusal, and is unknown alone`() {
        var first = AddressOutcomes()
        #expect(first.note(Self.noRoute, lacksIPv6: true) == Self.noRoute)
        #expect(first.note(.refused, lacksIPv6: false) == .refused)
        #expect(first.note(Self.noRoute, lacksIPv6: true) == .refused)
    }

    @Test(arguments: [SocketReply.Outcome.notTried("no free port"), noRoute, .timedOut(phase: .connect)])
    func `any other failure outweighs a refusal`(failure: SocketReply.Outcome) {
        var outcomes = AddressOutcomes()
        _ = outcomes.note(.refused, lacksIPv6: false)
        #expect(outcomes.note(failure, lacksIPv6: false) == failure)
        #expect(outcomes.note(.refused, lacksIPv6: false) == failure)
    }
}
