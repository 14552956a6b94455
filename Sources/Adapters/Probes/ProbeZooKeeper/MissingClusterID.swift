// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Kafka's cluster id is not where the configuration says.
package struct MissingClusterID: Hashable, Sendable {
    /// The configured chroot; empty for the root.
    package var chroot: String
    /// A chroot that does hold a cluster id, if one was found; empty for the root.
    package var foundUnder: String?

    package init(chroot: String = "", foundUnder: String? = nil) {
        self.chroot = chroot
        self.foundUnder = foundUnder
    }

    package var summary: String {
        "\(self.chroot)/cluster/id does not exist" + (self.foundUnder.map { ", but \($0)/cluster/id does" } ?? "")
    }

    package var fix: String {
        switch self.foundUnder {
        case "": "remove cluster.zookeeper_chroot if Kafka's zookeeper.connect has no path"
        case let path?: "set cluster.zookeeper_chroot to \(path) if Kafka's zookeeper.connect ends in that path"
        case nil:
            "set cluster.zookeeper_chroot to the path at the end of Kafka's zookeeper.connect, such as /kafka "
                + "(if the path is right, the ensemble does not hold Kafka's data)"
        }
    }
}

extension ZooKeeperSession {
    /// The number of top-level znodes that are searched for a cluster id.
    private static let searchLimit = 16

    /// Searches the root and its children for a cluster id, so that the message can name the chroot.
    mutating func explainMissingClusterID(under chroot: String) async -> MissingClusterID {
        let children = ((try? await self.children(of: "/")) ?? []).sorted().prefix(Self.searchLimit)
        for candidate in [""] + children.map({ "/\($0)" }) where candidate != chroot {
            if (try? await self.clusterID(under: candidate)) != nil {
                return MissingClusterID(chroot: chroot, foundUnder: candidate)
            }
        }
        return MissingClusterID(chroot: chroot)
    }
}
