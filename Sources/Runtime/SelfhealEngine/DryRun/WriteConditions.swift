// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// The rights and the room that a `file` step needs in order to replace its file.
///
/// The rules follow the step's own script. ``FileConditions`` has the directory and the programs.
struct WriteConditions {
    let file: Action.File
    /// The directory of the saved copies, which is relative to the home directory unless it is absolute.
    let copies: String
    private let size: Int
    private let user: String
    /// Whether the content or the mode would change; `nil` if that is unknown.
    private let isChanged: Bool?
    /// Whether an earlier command may have changed the file, the user or the disk.
    private let mayBePrepared: Bool
    /// The words of the host's earlier changes.
    private let words: Set<String>

    /// Returns `nil` unless the action writes a file whose path is known.
    init?(of act: Action, as user: String, isChanged: Bool?, isOpen: Bool, words: Set<String>) {
        guard let file = act.setting.file, file.operation == .write, Self.known(file.path) != nil else {
            return nil
        }
        (self.file, self.user, self.isChanged, self.words) = (file, user, isChanged, words)
        self.copies = act.setting.become?.receipts.map { "\($0)/.files" } ?? ".selfheal/files"
        self.size = act.setting.input?.value.utf8.count ?? 0
        self.mayBePrepared = isOpen || words.names(pathAround: file.path)
    }

    /// The `owner` that the host is asked about.
    var owner: String? { self.file.owner.flatMap(Self.known) }
    var group: String? { self.file.group.flatMap(Self.known) }

    private static func known(_ text: String) -> String? {
        text.isEmpty || text.contains("${{") || text.contains("<secret") ? nil : text
    }

    /// Returns the first certain obstacle, or else the first doubtful one.
    func obstacle(in facts: WriteFacts) -> StartConditions.Finding? {
        guard let uid = facts[.user]?.first, let groups = facts[.groups] else {
            return .init(
                text: "the rights to write '\(self.file.path)' were not checked",
                doubt: "because the host gave no answer"
            )
        }
        let (path, isRoot, old) = ("'\(self.file.path)'", uid == 0, facts[.file] ?? [])
        let (owner, group) = (facts[.owner]?.first, facts[.group]?.first)
        let isGiven = owner.map { $0 != old.first } == true || group.map { $0 != old.last } == true
        let isChanged = isGiven ? true : self.isChanged
        let doubt = self.mayBePrepared ? "unless an earlier step changes that" : nil
        var findings: [StartConditions.Finding] = []
        func add(_ text: String, if isTrue: Bool, onChange: Bool = false, unless other: String? = nil) {
            guard isTrue, !onChange || isChanged != false else {
                return
            }
            let ifChanged = onChange && isChanged == nil ? "which matters if the file changes" : nil
            findings.append(.init(text: text, doubt: doubt ?? other ?? ifChanged))
        }
        func addRefusal(to deed: String, if isTrue: Bool, onChange: Bool = false) {
            add("the user \(self.user) cannot \(deed); set 'become'", if: isTrue && !isRoot, onChange: onChange)
        }
        // A new file has the group of a set-group-id directory, also if its owner is no member.
        func mayHave(_ gid: Int) -> Bool { groups.contains(gid) || facts[.inherited] == [gid] }

        add("\(path) is a symbolic link", if: facts.has(.link))
        add("\(path) is not a regular file", if: facts.has(.special))
        add("the user \(self.user) cannot read \(path); set 'become'", if: facts.has(.unreadable))
        add("the user \(self.user) cannot write in the directory of \(path)", if: facts.has(.closed))
        if old.count == 2 {
            addRefusal(to: "keep the owner of \(path)", if: old[0] != uid)
            // The saved copy needs the group too, and it lies in another directory.
            addRefusal(to: "keep the group of \(path)", if: !groups.contains(old[1]), onChange: mayHave(old[1]))
        }
        if let name = self.owner, !self.words.contains(name) || owner != nil {
            add("the user '\(name)' does not exist", if: owner == nil)
        }
        if let name = self.group, !self.words.contains(name) || group != nil {
            add("the group '\(name)' does not exist", if: group == nil && facts.has(.group))
        }
        addRefusal(to: "give \(path) to the user '\(self.owner ?? "")'", if: self.owner != nil && owner != uid)
        addRefusal(to: "give \(path) to the group '\(self.group ?? "")'", if: group.map(mayHave) == false)
        add("\(path) is a mount point, which cannot be replaced", if: facts.has(.mount), onChange: true)
        add("\(path) is immutable or append-only", if: facts.has(.immutable), onChange: true)
        add(
            "the user \(self.user) cannot save the previous file in '\(self.copies.hasPrefix("/") ? "" : "~/")\(self.copies)'",
            if: facts.has(.noCopies),
            unless: self.words.names(pathAround: self.copies) ? "unless an earlier step creates it" : nil
        )
        add(
            "the file system of \(path) is full",
            if: facts[.freeKibibytes]?.first.map { $0 <= self.size >> 10 } == true,
            unless: isRoot ? "unless it has blocks that are reserved for root" : nil
        )
        return findings.first { $0.doubt == nil } ?? findings.first
    }
}

extension Set<String> {
    /// Whether a word is this absolute path or a directory around it.
    func names(pathAround path: String) -> Bool {
        let parts = path.split(separator: "/")
        return path.hasPrefix("/")
            && parts.indices.contains { index in
                let prefix = "/" + parts[...index].joined(separator: "/")
                return self.contains(prefix) || self.contains(prefix + "/")
            }
    }
}
