// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Foundation
internal import RunPlan
internal import RunVocabulary
internal import Synchronization

/// The facts about healthy servers that probes need again after those servers have failed.
///
/// Each fact has one small file, which the daemon and the commands of an installation share. The files are written only
/// if this user owns the store's directory, because a probe must not create a store or leave another user's files in it.
package final class LearnedFacts: Sendable {
    enum Kind {
        /// A ZooKeeper member's `dataLogDir`.
        case memberLog
        /// A broker's `log.dirs`, separated by commas.
        case brokerLogs
        /// The address has answered a monitor with a success, and not with a redirect.
        case directAnswer(url: String)
    }

    /// The longest text that is kept for one server, in bytes.
    private static let lengthLimit = 16 << 10
    /// The number of direct answers that are kept in memory; beyond it, they are read from their files again.
    private static let answerLimit = 100_000
    private let storeDirectory: String?
    /// The keys of the known direct answers, which saves a healthy monitor the access to its file.
    private let answers = Mutex<Set<String>>([])

    /// Without a directory, nothing is stored.
    package init(storeDirectory: String? = nil) {
        self.storeDirectory = storeDirectory
    }

    func text(_ kind: Kind, of node: Node) -> String? {
        self.file(kind, of: node).flatMap { try? String(contentsOf: $0, encoding: .utf8) }
    }

    /// Replaces what is known; `nil` forgets it.
    ///
    /// A failure to write only leaves the fact unknown.
    func remember(_ text: String?, _ kind: Kind, of node: Node) {
        var status = stat()
        guard let store = self.storeDirectory, stat(store, &status) == 0, status.st_uid == geteuid(),
            let file = self.file(kind, of: node), text != self.text(kind, of: node)
        else {
            return
        }
        mkdir(file.deletingLastPathComponent().path, 0o700)
        guard let text, text.utf8.count <= Self.lengthLimit,
            (try? text.write(to: file, atomically: true, encoding: .utf8)) != nil
        else {
            unlink(file.path)
            return
        }
    }

    func rememberDirectAnswer(from url: String, of node: Node) {
        let key = Self.key(.directAnswer(url: url), of: node)
        let isNew = self.answers.withLock { answers in
            if answers.count >= Self.answerLimit { answers = [] }
            return answers.insert(key).inserted
        }
        if isNew { self.remember("", .directAnswer(url: url), of: node) }
    }

    func hasDirectAnswer(from url: String, of node: Node) -> Bool {
        let key = Self.key(.directAnswer(url: url), of: node)
        return self.answers.withLock { $0.contains(key) } || self.text(.directAnswer(url: url), of: node) != nil
    }

    /// A node that gets another host or data directory is another server.
    private static func key(_ kind: Kind, of node: Node) -> String {
        let subject =
            switch kind {
            case .memberLog: "memberLog"
            case .brokerLogs: "brokerLogs"
            case .directAnswer(let url): url
            }
        return [subject, node.name.text, node.host, node.dataDir ?? ""].joined(separator: "\n")
    }

    private func file(_ kind: Kind, of node: Node) -> URL? {
        let name = ContentDigest(of: Array(Self.key(kind, of: node).utf8)).hexadecimal
        return self.storeDirectory.map { URL(fileURLWithPath: "\($0)/learned/\(name)") }
    }
}
