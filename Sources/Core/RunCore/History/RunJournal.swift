// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunActions
package import RunPlan
package import RunVocabulary

/// The stored history of one run: its binding, and its events with their decisions.
///
/// Views, reports, holds, problems and retries read it. Only ``machine()`` and ``difference`` apply today's rules.
package struct RunJournal: Sendable {
    /// A command or request that the run has decided to send.
    package struct Command: Sendable {
        package let action: Action
        /// `nil` if the run has not come to send it.
        package fileprivate(set) var began: Instant?
        package fileprivate(set) var ending: (report: CommandReport, at: Instant)?

        /// Whether it has begun, and is not known to have stayed unsent.
        package var mayHaveRun: Bool {
            self.began != nil && self.ending?.report.wasNeverSent != true
        }

        var hasSucceeded: Bool {
            if case .exited(let status)? = self.ending?.report.ending {
                self.action.isDone(with: status)
            } else {
                false
            }
        }
    }

    package let binding: RunBinding
    /// Returns the digest of the binding as it was stored, which the digests of its gates include.
    ///
    /// Encoding the binding again would lose the members that only earlier versions knew.
    package let bindingDigest: @Sendable () -> String?
    package private(set) var entries: [JournalEntry] = []
    package private(set) var state = RecordedState()

    package init(
        of binding: RunBinding,
        entries: [JournalEntry] = [],
        bindingDigest: @escaping @Sendable () -> String? = { nil }
    ) {
        (self.binding, self.bindingDigest) = (binding, bindingDigest)
        for entry in entries {
            self.append(entry)
        }
    }

    /// Creates the journal that a live run with these events would store.
    package init(deciding events: some Sequence<RunEvent>, of binding: RunBinding) throws(ReplayError) {
        var machine = RunMachine(recording: binding)
        self.init(of: binding, entries: try machine.entries(for: events))
    }

    package mutating func append(_ entry: JournalEntry) {
        self.entries.append(entry)
        self.state.add(entry)
    }

    package var events: [RunEvent] {
        self.entries.map(\.event)
    }

    /// The commands in the order of their decision; one that was decided again after it stayed unsent is there twice.
    package var commands: [Command] {
        var (commands, positions) = ([Command](), [EffectID: Int]())
        for entry in self.entries {
            if case .began(let effect, let moment) = entry.event, let index = positions[effect] {
                commands[index].began = moment
            } else if case .ended(let effect, let report, let moment) = entry.event, let index = positions[effect] {
                commands[index].ending = (report, moment)
            }
            for action in entry.actions {
                positions[action.effect] = commands.count
                commands.append(Command(action: action))
            }
        }
        return commands
    }

    /// The commands that may have changed something, in the order of their start.
    package var changes: [Command] {
        self.commands.filter { $0.action.effectClass.isMutating && $0.mayHaveRun }
    }
}

extension RunMachine {
    /// Handles the events, and returns them with their decisions and with the position after the last one.
    mutating func entries(for events: some Sequence<RunEvent>) throws(ReplayError) -> [JournalEntry] {
        var entries: [JournalEntry] = []
        for event in events {
            entries.append(try self.entry(for: event))
        }
        if !entries.isEmpty {
            entries[entries.count - 1].position = self.position
        }
        return entries
    }
}
