// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// The stored record of the runs that have yielded one lock.
struct LockYields: Hashable, Sendable, Codable {
    /// The runs in the order of their first yield; each excludes the runs without `sharing` until it ends.
    var runs: [RunID] = []
    /// The run that has yielded last, unless it has taken the lock back.
    var latest: RunID?

    private enum CodingKeys: String, CodingKey {
        case runs = "runs"
        case latest = "latest"
    }
}
