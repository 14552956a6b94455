// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Looking again and again until something has come about.
enum Waiting {
    enum Look: Sendable {
        case done
        /// What is in the way, for the error at the end.
        case notYet(String)
    }

    /// An election takes some 200 ms, so that looking more often than this shows nothing new.
    static let interval: Duration = .milliseconds(50)

    /// `what` is a clause such as "zk1 answers", for the error.
    static func until(
        _ what: String,
        within limit: Duration,
        every interval: Duration = Self.interval,
        _ look: () async -> Look
    ) async throws(LabError) {
        let end = ContinuousClock.now + limit
        while case .notYet(let reason) = await look() {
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
