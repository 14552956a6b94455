// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// An operator's choices about the nodes that a new run must not touch, or may touch although they are held.
package struct HoldChoices: Hashable, Sendable, Codable {
    /// Whether the run overrides the holds that exist at its start.
    package var overrides = false
    /// Whether the run leaves out the nodes that are held at its start.
    package var skipsHeld = false
    /// The names of the nodes that the run leaves out.
    package var excluded: [String] = []

    package init(overrides: Bool = false, skipsHeld: Bool = false, excluded: [String] = []) {
        self.overrides = overrides
        self.skipsHeld = skipsHeld
        self.excluded = excluded
    }

    private enum CodingKeys: String, CodingKey {
        case overrides = "overrides"
        case skipsHeld = "skipsHeld"
        case excluded = "excluded"
    }
}
