// Selfheal
// SPDX-License-Identifier: Apache-2.0

import AuditLog
import RunActions
import RunCore
import RunPlan
import RunStorage
import RunTestSupport
import RunVocabulary
import SQLiteStorage
import Testing

@testable import SelfhealEngine

/// An upgrade may find a run at any record, and then continues it or ends it safely.
@Suite(.serialized) struct CutJournalTests {
    @Test(arguments: try ReleasedStore.withRuns())
    func `no command is sent twice, and no node is left out unheld`(
        name: String,
        release: ReleasedStore.Release
    ) async throws {
        let fixture = try await ReleasedStore(name, of: release)
        let (row, events, audited) = try await fixture.withStore { store in
            let row = try await store.run(fixture.run)
            let audited = try await store.audited([row.summary], keys: fixture.auditKeys).values.first
            return (row, try await store.events(of: RunID(row.summary.id)), audited ?? AuditedRun())
        }
        let (binding, digest) = (try row.binding, row.bindingDigest)
        // The last record of an ended run was written together with its outcome.
        for count in 0..<max(events.count - (row.summary.outcome == nil ? 0 : 1), 0) {
            let cut = Array(events.prefix(count + 1))
            var older = UnconvertedRun(of: binding, events: cut) { digest }
            older.audit = audited
            // The log has a question only from the record that asked it, and other records may have the same time.
            let next = events.dropFirst(count + 1).first?.moment
            older.audit.questions.removeAll { next != nil && $0.at >= next ?? $0.at }
            let journal = try older.converted().reread()
            let place = Comment(rawValue: "after record \(count + 1)")
            let sent = Set(journal.commands.filter(\.mayHaveRun).map(\.action.effect))
            let moment = cut[count].moment + .seconds(1)

            guard let difference = journal.difference else {
                var machine = try journal.machine()
                let entry = try machine.entry(for: .resumed(at: moment))
                #expect(sent.isDisjoint(with: entry.actions.map(\.effect)), place)
                #expect(Self.outOfService(in: journal).isSubset(of: Self.held(in: journal)), place)
                continue
            }
            #expect(release != .sixth, "\(place): \(difference)")
            var (ended, abandonment) = (journal, Abandonment(of: journal, because: difference))
            let inquired = abandonment.inquiries.map(\.effect)
            let added = abandonment.entries(with: [:], at: moment)
            for entry in added {
                ended.append(entry)
            }
            ended = try ended.reread()
            #expect(added.allSatisfy(\.actions.isEmpty) && ended.state.outcome == .escalated, place)
            #expect(ended.commands.allSatisfy { $0.ending != nil } && sent.isSuperset(of: inquired), place)
            let out = Self.outOfService(in: ended)
            let left = ended.state.summary.map { $0.leftovers.stopped + $0.leftovers.drained } ?? []
            #expect(out.isSubset(of: Self.held(in: ended)) && out.isSubset(of: left.map(\.node)), place)
            let pages = added.flatMap(\.effects).contains {
                if case .note(.cleanupStopped) = $0 { true } else { false }
            }
            #expect(pages == !ended.changes.isEmpty, place)
        }
    }

    private static func held(in journal: RunJournal) -> Set<NodeName> {
        journal.entries.flatMap(\.effects).reduce(into: []) { nodes, effect in
            if case .note(.tookDown(let node, _)) = effect {
                nodes.insert(node)
            } else if case .note(.returned(let node)) = effect {
                nodes.remove(node)
            }
        }
    }

    /// Returns the nodes whose last drain, stop or restart no successful command has reversed, judged by the commands' words.
    private static func outOfService(in journal: RunJournal) -> Set<NodeName> {
        var (drained, stopped) = (Set<NodeName>(), Set<NodeName>())
        for command in journal.commands where command.mayHaveRun {
            let (action, isDone) = (command.action, command.ending?.report.ending == .exited(status: 0))
            let words = action.summary.split(separator: " ").map(String.init)
            let last = journal.binding.inventory[NodeName(words.last ?? "")]?.name
            let declaresDrains = journal.binding.plan.states.contains { $0.state.drains != nil }
            if let node = last, declaresDrains, words.dropLast().last == "drain" {
                drained.insert(node)
            } else if let node = last, words.dropLast().last == "undrain", isDone {
                drained.remove(node)
            } else if let node = action.target, ["start", "restart"].contains(words.first), isDone {
                stopped.remove(node)
            } else if let node = action.target, ["stop", "restart"].contains(words.first) {
                stopped.insert(node)
            }
        }
        return drained.union(stopped)
    }
}
