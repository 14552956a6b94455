// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// A time for which a condition holds of one subject, until somebody has seen it end.
///
/// A silence, a changed file or a restart of the daemon make it unknown for a while whether it holds, and make no second failure of the same one. It
/// has ended when the condition is known to fail, or one of the nodes is seen up that were down when it began: beside a node that stays
/// unknown, no condition over all nodes is ever known to fail.
struct Episode: Hashable, Sendable, Codable {
    /// More nodes than this tell nothing more, and more subjects than this are a mass failure.
    static let limit = 100

    let subject: String?
    /// When the condition had held for long enough.
    let came: Instant
    var witnesses: Set<NodeName>
    /// What was started for it.
    var run: RunID?
}
