// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// A configuration that names far fewer nodes than it did.
package struct InventoryLoss: Hashable, Sendable {
    /// Of a few nodes one is a fifth; taking one away is everyday life.
    private static let fewest = 2
    /// In percent of those that there were.
    private static let share = 20
    private static let namesShown = 5

    package let gone: [String]
    package let before: Int

    /// Nothing when no more are gone than may be.
    package init?(from old: [String], to new: [String]) {
        let kept = Set(new)
        self.gone = old.filter { !kept.contains($0) }
        self.before = old.count
        guard self.gone.count >= Self.fewest, self.gone.count * 100 > old.count * Self.share else {
            return nil
        }
    }

    package var text: String {
        let names = self.gone.prefix(Self.namesShown).joined(separator: ", ")
        let more = self.gone.count > Self.namesShown ? " …" : ""
        return
            "\(self.gone.count) of \(self.before.counted("node")) were removed from the configuration at "
            + "once (\(names)\(more)); check that this is intended"
    }
}
