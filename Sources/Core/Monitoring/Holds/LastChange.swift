// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The latest command that has changed a target.
package struct LastChange: Hashable, Sendable, Comparable {
    package let at: Instant
    /// Whether a schedule started its run.
    package let isByJob: Bool

    package init(at moment: Instant, isByJob: Bool) {
        (self.at, self.isByJob) = (moment, isByJob)
    }

    package static func < (left: Self, right: Self) -> Bool { left.at < right.at }
}
