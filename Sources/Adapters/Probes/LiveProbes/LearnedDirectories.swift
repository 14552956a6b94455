// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Foundation
internal import RunPlan
internal import RunVocabulary

/// The directories that running servers have named as their own, for a reading of their disks after they have stopped.
///
/// Each server has one small file, which the daemon and the commands of an installation share. The files are written only
/// if this user owns the store's directory, because a probe must not create a store or leave another user's files in it.
package struct LearnedDirectories: Sendable {
    enum Kind: String {
        /// A ZooKeeper member's `dataLogDir`.
        case memberLog
        /// A broker's `log.dirs`, separated by commas.
        case brokerLogs
    }

    /// The longest text that is kept for one server, in bytes.
    private static let lengthLimit = 16 << 10

    private let storeDirectory: String?

    /// Without a directory, nothing is remembered.
    package init(storeDirectory: String? = nil) {
        self.storeDirectory = storeDirectory
    }

    func paths(_ kind: Kind, of node: Node) -> String? {
        self.file(kind, of: node).flatMap { try? String(contentsOf: $0, encoding: .utf8) }
    }

    /// Replaces what is known; `nil` forgets it.
    ///
    /// A failure to write only leaves the directories unknown.
    func remember(_ paths: String?, _ kind: Kind, of node: Node) {
        var status = stat()
        guard let store = self.storeDirectory, stat(store, &status) == 0, status.st_uid == geteuid(),
            let file = self.file(kind, of: node), paths != self.paths(kind, of: node)
        else {
            return
        }
        mkdir(file.deletingLastPathComponent().path, 0o700)
        guard let paths, paths.utf8.count <= Self.lengthLimit,
            (try? paths.write(to: file, atomically: true, encoding: .utf8)) != nil
        else {
            unlink(file.path)
            return
        }
    }

    /// A node that gets another host or data directory is another server.
    private func file(_ kind: Kind, of node: Node) -> URL? {
        let key = [kind.rawValue, node.name.text, node.host, node.dataDir ?? ""].joined(separator: "\n")
        let name = ContentDigest(of: Array(key.utf8)).hexadecimal
        return self.storeDirectory.map { URL(fileURLWithPath: "\($0)/directories/\(name)") }
    }
}
