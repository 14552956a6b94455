// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Monitoring
import RunVocabulary

/// The active freezes.
package struct Freezes: Hashable, Sendable {
    /// The freezes of all clusters, oldest first: at most one of an operator, and one for each of the daemon's reasons.
    package var all: [Freeze] = []
    /// The freezes of single clusters, in the format of ``StateKeys/clusterFreezes``.
    var single: [String: Freeze] = [:]
    /// The keys of the former clusters whose freezes bind each configured cluster, or `nil` if those are not known.
    var inherited: [String: [String]]?

    /// Returns a freeze that applies to one of the clusters with these homes.
    package func freeze(of homes: [String?]) -> Freeze? {
        self.all.first ?? homes.flatMap { self.keys(binding: $0 ?? "") }.compactMap { self.single[$0] }.first
    }

    private func keys(binding key: String) -> [String] {
        guard let inherited = self.inherited else {
            return [key]
        }
        guard let former = inherited[key] else {
            // An unfinished run still has the former name of a cluster, which may now be any.
            return [key] + self.single.keys.sorted()
        }
        return [key] + former
    }

    /// All of them, the freezes of all clusters first.
    package var list: [Freeze] {
        self.all + self.single.sorted { $0.key < $1.key }.map(\.value)
    }
}

extension Freeze {
    var isOfDaemon: Bool {
        self.by == Engine.daemonName
    }
}
