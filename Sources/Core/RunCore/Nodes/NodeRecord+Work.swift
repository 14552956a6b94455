// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

extension NodeRecord {
    /// The work of a run on one node.
    struct Work: Hashable, Sendable {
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
            var absences: [Absence] = []
            /// The services that may be running with this change; `nil` is one whose step does not name it.
            var loadedBy: Set<String?> = []

            func isPart(of step: StepKey?) -> Bool {
                if let step { self.key.isPart(of: step) } else { false }
            }

            var mayBeInEffect: Bool {
                self.state == .done || self.state == .interrupted || self.state == .inDoubt
            }
        }

        var entries: [Entry] = []
        /// The steps that have failed on the node, unless a later attempt has succeeded.
        var failures: [StepKey] = []
        /// The steps and loops that ended before they reached the node.
        var untried: [StepKey] = []
        /// The kinds of absence that an interrupted command or an operator may have ended.
        var doubtful: Set<Absence.Kind> = []
        /// The steps of `on_failure` that have changed the node.
        var onFailureChanges: [StepKey] = []

        /// The local commands and requests that have stopped or fenced it, and that leave no ``Absence``.
        var localStops: [StepKey] = []
        var barriers: [Barrier] = []
        /// Set once a rollback has left out one of its undos; it then leaves out all earlier ones too.
        var withholding: Withholding?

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
            where [.file, .content].contains(entry.kind) && entry.mayBeInEffect && !entry.isPart(of: step) {
                self.entries[index].loadedBy.insert(service)
            }
        }
    }
}

extension NodeLedger {
    /// Applies an operator's finding about a command that ended in doubt.
    mutating func settle(_ key: StepKey, on node: NodeName?, happened: Bool) {
        if let index = self[workOn: node].entries.lastIndex(where: {
            $0.key == key.firstAttempt && $0.state == .inDoubt
        }) {
            self[workOn: node].entries[index].state = happened ? .done : .failed
        }
    }

    /// Adds the parts that decide whether an undo is sent to a fingerprint.
    func mixWork(into fingerprint: inout StateFingerprint) {
        for (node, work) in self.work.sorted(by: { $0.node ?? "" < $1.node ?? "" }) {
            for barrier in work.barriers {
                fingerprint.mix("\(node ?? "") \(barrier.stop) \(barrier.change.key) \(work.withholding == nil)")
            }
            for entry in work.entries where entry.state == .done && !entry.absences.isEmpty {
                fingerprint.mix(node?.text ?? "")
                fingerprint.mix(entry.key.text)
                for absence in entry.absences {
                    fingerprint.mix(absence.step.text)
                    fingerprint.mix(work.doubtful.contains(absence.kind))
                }
            }
        }
    }
}
