// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The digests of the files that an instance has in effect, which must be equal for a takeover to change nothing.
package struct FileDigests: Hashable, Sendable {
    let runbooks: String
    let people: String
    let permissions: String
    /// Whether it has rejected the files that are on its disk now.
    let hasRejectedFiles: Bool

    package init(runbooks: String, people: String, permissions: String, hasRejectedFiles: Bool) {
        self.runbooks = runbooks
        self.people = people
        self.permissions = permissions
        self.hasRejectedFiles = hasRejectedFiles
    }

    /// Ignores further words, which a later version may add.
    package init?(text: String) {
        let words = text.split(separator: " ").map(String.init)
        guard words.count >= 4 else {
            return nil
        }
        self.init(runbooks: words[0], people: words[1], permissions: words[2], hasRejectedFiles: words[3] == "true")
    }

    /// The form in which it is stored.
    package var text: String {
        "\(self.runbooks) \(self.people) \(self.permissions) \(self.hasRejectedFiles)"
    }
}

extension InstanceView {
    /// The running instance with which the others are compared: the leader, if there is one.
    private var reference: String? {
        let running = self.instances.filter { $0.isAlive && self.digests[$0.id] != nil }.map(\.id)
        return running.first { $0 == self.leader?.id } ?? running.first
    }

    /// Returns `runbooks`, `people`, `permissions` and `rejected_files`, as far as a running instance differs in them.
    package func differences(of instance: Instance) -> [String] {
        guard instance.isAlive, let own = self.digests[instance.id],
            let other = self.reference.flatMap({ self.digests[$0] })
        else {
            return []
        }
        let parts = [
            ("runbooks", own.runbooks != other.runbooks), ("people", own.people != other.people),
            ("permissions", own.permissions != other.permissions),
            ("rejected_files", own.hasRejectedFiles && !other.hasRejectedFiles),
        ]
        return parts.filter(\.1).map(\.0)
    }

    /// A description of each difference between the running instances.
    package var differenceTexts: [String] {
        self.instances.sorted { $0.id < $1.id }.flatMap { instance -> [String] in
            let all = self.differences(of: instance)
            let parts = all.filter { $0 != "rejected_files" }
            let reference = self.reference ?? ""
            return
                (parts.isEmpty ? [] : ["\(instance.id) differs from \(reference) in: \(parts.joined(separator: ", "))"])
                + (parts == all ? [] : ["\(instance.id) has rejected its changed files (see its log)"])
        }
    }

    /// Returns the configured instances that are not running.
    package func missing(among configured: [String]) -> [String] {
        configured.filter { id in !self.instances.contains { $0.id == id && $0.isAlive } }
    }
}
