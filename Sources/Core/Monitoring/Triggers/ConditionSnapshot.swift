// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

/// The persisted state of a condition, which lets a restarted daemon continue unchanged.
package struct ConditionSnapshot: Hashable, Sendable, Codable {
    /// The time since which the condition has been true, if it is true.
    package var since: Instant?
    /// The parameters that it has produced since then, if any.
    package var parameters: [String: Fact]?
    /// The times at which it became true since it last reached its occurrence threshold.
    package var occurrences: [Instant] = []
    package var enough: Instant?
    package var inhibitedAt: Instant?
    var episodes: [Episode]?

    private enum CodingKeys: String, CodingKey {
        case since = "since"
        case parameters = "parameters"
        case occurrences = "comings"
        case enough = "enough"
        case inhibitedAt = "calledOff"
        case episodes = "episodes"
    }
}
