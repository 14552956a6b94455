// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Polls until a condition holds.
enum Waiting {
    enum Attempt: Sendable {
        case done
        /// The condition is not met yet.
        ///
        /// The reason appears in the timeout error.
        case notYet(String)
    }

    /// The polling interval.
    ///
    /// An election takes about 200 ms, so faster polling is useless.
    static let interval: Duration = .milliseconds(50)

    /// `what` is a clause such as "zk1 answers", for the error.
    static func until(
        _ what: String,
        within limit: Duration,
        every interval: Duration = Self.interval,
        _ inspect: () async -> Attempt
    ) async throws(LabError) {
        let end = ContinuousClock.now + limit
        while case .notYet(let reason) = await inspect() {
            guard ContinuousClock.now < end else {
                throw LabError(.timedOut, "timed out after \(limit) waiting until \(what): \(reason)")
            }
            do {
                try await Task.sleep(for: interval)
            } catch {
                throw LabError(.timedOut, "cancelled while waiting until \(what)")
            }
        }
    }
}
