// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// A stop or a drain that a run has in force on a node.
struct Precaution: Hashable, Sendable {
    enum Kind: String, Hashable, Sendable {
        case stop
        case drain
    }

    let kind: Kind
    let step: StepKey
    var service: String?

    func covers(_ other: Self) -> Bool {
        self.kind == other.kind && (self.service == nil || other.service == nil || self.service == other.service)
    }
}

/// The work of a run on one node.
struct NodeChanges: Hashable, Sendable {
    struct Entry: Hashable, Sendable {
        enum Kind: Hashable, Sendable {
            case file
            /// Another command on the node with the effect `changes`, which a service may load like a file.
            case content
            /// A start, stop, reload, drain or return, of which nothing remains once the node is in service.
            case transient
            case other
        }

        enum State: Hashable, Sendable {
            case done
            case failed
            /// It was stopped, and may have taken effect.
            case interrupted
            case inDoubt
            case undone
            case cleanedUp
        }

        let key: StepKey
        let kind: Kind
        var state: State
        /// The stops and drains in which it ran.
        var precautions: [Precaution] = []
        /// The services that may be running with this change; `nil` is one whose step does not name it.
        var loadedBy: Set<String?> = []

        var mayBeInEffect: Bool {
            self.state == .done || self.state == .interrupted || self.state == .inDoubt
        }
    }

    var entries: [Entry] = []
    /// The steps that have failed on the node, unless a later attempt has succeeded.
    var failures: [StepKey] = []
    /// The steps and loops that ended before they reached the node.
    var untried: [StepKey] = []
    /// The precautions that an interrupted command or an operator may have ended.
    var doubtful: Set<Precaution.Kind> = []
    /// The steps of `on_failure` that have changed the node.
    var onFailureChanges: [StepKey] = []

    /// The undone changes that a service has loaded and not replaced.
    var stale: [Entry] {
        self.entries.filter { $0.state == .undone && !$0.loadedBy.isEmpty }
    }

    /// Marks the changes of a step as reversed, and returns whether it has any.
    @discardableResult
    mutating func reverse(_ step: StepKey, as state: Entry.State) -> Bool {
        let own = self.entries.indices.filter { self.entries[$0].key.isPart(of: step) }
        for index in own where self.entries[index].state == .done {
            self.entries[index].state = state
        }
        return !own.isEmpty
    }

    /// Marks the changes of the covered steps as undone, except for those that may still happen.
    mutating func rollBack(_ isCovered: (StepKey) -> Bool) {
        for (index, entry) in self.entries.enumerated()
        where [.done, .interrupted].contains(entry.state) && isCovered(entry.key) {
            (self.entries[index].state, self.entries[index].loadedBy) = (.undone, [])
        }
        self.onFailureChanges.removeAll(where: isCovered)
    }

    /// Records that a service has dropped everything that it had loaded.
    mutating func unload(_ service: String?) {
        for index in self.entries.indices {
            let loaded = self.entries[index].loadedBy
            self.entries[index].loadedBy = service == nil ? [] : loaded.subtracting([service, nil])
        }
    }

    /// Records that a service may have loaded the present changes, except those of the step that is being undone.
    mutating func load(_ service: String?, undoing step: StepKey?) {
        for (index, entry) in self.entries.enumerated()
        where [.file, .content].contains(entry.kind) && entry.mayBeInEffect && step.map(entry.key.isPart) != true {
            self.entries[index].loadedBy.insert(service)
        }
    }
}

extension StepKey {
    /// Whether it is the given step, or a step inside it.
    func isPart(of step: StepKey) -> Bool {
        self.text.utf8.starts(with: step.text.utf8)
            && self.text.utf8.dropFirst(step.text.utf8.count).first.map("/[".utf8.contains) != false
    }
}
