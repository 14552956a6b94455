// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// A configuration change that removes a large share of the nodes.
package struct InventoryLoss: Hashable, Sendable {
    /// Removing a single node is routine, even if it is a fifth of a small cluster.
    private static let minimumCount = 2
    /// The allowed loss, as a percentage of the previous nodes.
    private static let share = 20
    private static let namesShown = 5

    package let gone: [String]
    package let before: Int

    /// Fails if the loss is within the limit.
    package init?(from old: [String], to new: [String]) {
        let kept = Set(new)
        self.gone = old.filter { !kept.contains($0) }
        self.before = old.count
        guard self.gone.count >= Self.minimumCount, self.gone.count * 100 > old.count * Self.share else {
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
