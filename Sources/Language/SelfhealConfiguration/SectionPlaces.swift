// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunbookSource
import RunbookYAML

/// The lines to change for faults that are found only after a configuration has been read.
///
/// They are no part of its meaning, so all values are equal.
package struct SectionPlaces: Hashable, Sendable {
    package private(set) var monitors: SourceSpan?
    package private(set) var listen: SourceSpan?
    package private(set) var tls: SourceSpan?
    package private(set) var backupStorage: SourceSpan?

    init(in root: YAMLNode? = nil) {
        self.monitors = root?["monitoring"]?.pair("monitors")?.key.span
        self.listen = (root?["http"]?.pair("listen") ?? root?["system"]?.pair("metrics"))?.key.span
        self.tls = root?["http"]?.pair("tls")?.key.span
        self.backupStorage = root?["disaster_recovery"]?["backup"]?.pair("storage")?.key.span
    }

    package static func == (left: Self, right: Self) -> Bool { true }

    package func hash(into hasher: inout Hasher) {}
}
