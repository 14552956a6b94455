// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// Lets the operations on one run take turns.
///
/// The number of waiting operations is limited by the connections of the transports.
package actor RunTurns {
    /// The operations that wait behind the current one, for each run that has one.
    private var waiting: [RunID: [CheckedContinuation<Void, Never>]] = [:]

    package init() {}

    package func takingTurn<Result: Sendable>(
        in run: RunID,
        _ body: @Sendable () async throws -> Result
    ) async rethrows -> Result {
        if self.waiting[run] == nil {
            self.waiting[run] = []
        } else {
            await withCheckedContinuation { self.waiting[run]?.append($0) }
        }
        defer {
            if self.waiting[run]?.isEmpty == false {
                self.waiting[run]?.removeFirst().resume()
            } else {
                self.waiting[run] = nil
            }
        }
        return try await body()
    }
}
