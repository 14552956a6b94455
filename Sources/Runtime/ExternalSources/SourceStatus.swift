// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The state of the values that the configuration takes from one server.
package struct SourceStatus: Sendable {
    /// `vault` or `consul`.
    package let name: String
    /// The distinct reasons for which requests fail, sorted.
    package internal(set) var problems: [String] = []
    /// Whether a problem has outlasted a retry.
    package internal(set) var isFailing = false
    /// Whether a first request has not ended yet.
    package internal(set) var isStarting = false
    /// The number of values that have expired or could never be read.
    package internal(set) var unusable = 0
    /// The time until the first cached value that cannot be refreshed expires.
    package internal(set) var timeLeft: Milliseconds?

    init(name: String) {
        self.name = name
    }

    mutating func add(_ item: Item, _ entry: CacheEntry?, at now: Instant) {
        guard let entry, let value = entry.value(of: item, at: now) else {
            self.isStarting = true
            return
        }
        var problem = entry.failure?.message
        self.isFailing = self.isFailing || entry.isFailureConfirmed
        switch value {
        case .success where problem != nil && item != .session:
            let left = entry.expiry.elapsed(since: now)
            self.timeLeft = min(self.timeLeft ?? left, left)
        case .success: break
        case .failure(let failure):
            self.unusable += item == .session ? 0 : 1
            // A secret that lacks a key was read without a failure, so there is no retry to wait for.
            self.isFailing = self.isFailing || problem == nil
            problem = problem ?? failure.message
        }
        if let problem, !self.problems.contains(problem) {
            self.problems = (self.problems + [problem]).sorted()
        }
    }
}
