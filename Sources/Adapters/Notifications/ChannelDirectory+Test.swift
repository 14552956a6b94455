// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Outbox

/// The result of sending one test message.
package struct TestDelivery: Hashable, Sendable {
    /// Whether this is the follow-up that resolves the test.
    package let isFollowUp: Bool
    /// The reason why not every recipient has the message, or `nil` if the receiver accepted it.
    package let problem: String?
    package let mayHaveArrived: Bool
}

extension ChannelDirectory {
    /// Sends a notice with a single attempt, and resolves it again if the channel takes follow-ups.
    ///
    /// - Returns: The result of each message, or nothing if there is no such channel.
    package func test(_ name: String, with notice: OutboxMessage, timeout: Duration) async -> [TestDelivery] {
        guard let channel = self[name]?.channel else { return [] }
        var state: String?
        func attempt(_ notice: OutboxMessage) async -> TestDelivery {
            do throws(ChannelFailure) {
                let receipt = try await channel.send(notice, state: state, timeout: timeout)
                state = receipt.state
                return TestDelivery(isFollowUp: notice.kind.isFollowUp, problem: receipt.remark, mayHaveArrived: false)
            } catch {
                let problem = [error.remark, error.message].compactMap { $0 }.joined(separator: "; ")
                return TestDelivery(
                    isFollowUp: notice.kind.isFollowUp,
                    problem: problem,
                    mayHaveArrived: error.mayHaveArrived
                )
            }
        }
        let first = await attempt(notice)
        // An alert whose response was lost may be open, and must not keep paging.
        guard channel.audience.wantsFollowUps, first.problem == nil || first.mayHaveArrived else { return [first] }
        try? await Task.sleep(for: channel.interval)
        var followUp = notice
        (followUp.id, followUp.kind, followUp.text) = (notice.id + "-resolved", .resolved, "The test is over.")
        return [first, await attempt(followUp)]
    }
}
