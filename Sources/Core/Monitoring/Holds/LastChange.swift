// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The latest command that has changed a target.
package struct LastChange: Hashable, Sendable, Comparable {
    package let at: Instant
    let origin: Rules.Origin

    package init(at moment: Instant, by origin: Rules.Origin) {
        (self.at, self.origin) = (moment, origin)
    }

    package static func < (left: Self, right: Self) -> Bool { left.at < right.at }
}
