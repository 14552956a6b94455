// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

/// What the next watch has to know of a condition, so that a restart changes nothing.
package struct ConditionSnapshot: Hashable, Sendable, Codable {
    /// Since when it holds, if it does.
    package var since: Instant?
    /// What it gives to a run since then, if it gives anything.
    package var parameters: [String: Fact]?
    /// When it came to hold, where that is counted, since it last did so often enough.
    package var comings: [Instant] = []
    package var enough: Instant?
    package var calledOff: Instant?
    var episodes: [Episode]?

    private enum CodingKeys: String, CodingKey {
        case since = "since"
        case parameters = "parameters"
        case comings = "comings"
        case enough = "enough"
        case calledOff = "calledOff"
        case episodes = "episodes"
    }
}
