// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
package import NodeDiagnosis
package import RootCauses
import RunPlan
import RunReports
package import RunStorage
import RunVocabulary
import RunbookSource
package import SelfhealConfiguration
import SelfhealEngine

/// Checks nodes now, with the diagnosis rules of a configuration.
package typealias LiveDiagnoser = @Sendable (Diagnoser.Subjects, SelfhealConfiguration) async throws -> Diagnosis

/// Writes the output of `diagnose`, in the daemon or in the command.
package struct DiagnosisQuery: Sendable {
    /// A node, `role:NAME` or a run, or `nil` for every node that fails.
    private let target: String?
    /// Whether a run's nodes are checked even if a diagnosis was recorded.
    private let isFresh: Bool
    private let showsFacts: Bool
    private let isJSON: Bool

    package init(target: String?, isFresh: Bool, showsFacts: Bool, isJSON: Bool) {
        self.target = target
        self.isFresh = isFresh
        self.showsFacts = showsFacts
        self.isJSON = isJSON
    }

    /// Returns the run that the target must name, or `nil` if it names nodes.
    package func run(in configuration: SelfhealConfiguration) -> String? {
        self.target.flatMap { configuration.spanningInventory[NodeName($0)] != nil || $0.hasPrefix("role:") ? nil : $0 }
    }

    /// Diagnoses the target for a reader, or without limits for `nil`; the store is opened only for a run.
    package func answer(
        in configuration: SelfhealConfiguration,
        for reader: Principal?,
        by diagnoser: LiveDiagnoser?,
        store open: () async throws -> any Store
    ) async throws -> Document {
        let readable = configuration.clusters
            .filter { reader?.may(.read, on: ControlService.nodesResource, in: .cluster($0.clusterName)) ?? true }
            .flatMap(\.nodes).sorted { $0.name < $1.name }
        var (subjects, notes) = (Diagnoser.Subjects(), [String]())
        if let prefix = self.run(in: configuration) {
            let (store, run) = try await Self.findRun(prefix, in: open, for: reader, configuration, besides: readable)
            let binding = try await store.binding(of: run)
            let clusters = configuration.clusterNames(of: binding)
            try reader?.require(.read, on: binding.plan.runbook, inEach: clusters)
            let recorded = try await store.diagnosis(ofRun: run.text)
            if let recorded, !self.isFresh {
                let note = "recorded at \(CalendarText.utc(recorded.at)) for run \(run); --now checks again"
                return try self.document(recorded, notes: [note])
            }
            try reader?.require(.read, on: ControlService.nodesResource, inEach: clusters)
            notes =
                recorded == nil ? ["run \(run) has no recorded diagnosis; this is the current state of its nodes"] : []
            subjects = Diagnoser.Subjects(of: binding)
            subjects.named += (recorded?.nodes ?? []).map { NodeName($0.node) }.filter { !subjects.named.contains($0) }
            if reader != nil {
                let names = Set(readable.map(\.name))
                subjects = Diagnoser.Subjects(
                    named: subjects.named.filter(names.contains),
                    suspects: subjects.suspects.filter(names.contains)
                )
            }
        } else {
            try reader?.require(.read, on: ControlService.nodesResource, in: .anyCluster)
            subjects = try self.subjects(among: readable)
        }
        guard let diagnoser else {
            throw ControlFailure.noDaemon
        }
        return try self.document(try await diagnoser(subjects, configuration), notes: notes)
    }

    private func subjects(among nodes: [Node]) throws(ControlFailure) -> Diagnoser.Subjects {
        guard let target = self.target else {
            return Diagnoser.Subjects(suspects: nodes.map(\.name))
        }
        let role = target.hasPrefix("role:") ? String(target.dropFirst("role:".count)) : nil
        let found = nodes.filter { node in role.map(node.roles.contains) ?? (node.name.text == target) }
        guard !found.isEmpty else {
            let known = role == nil ? nodes.map(\.name.text) : Set(nodes.flatMap(\.roles)).sorted()
            throw ControlFailure(
                .invalid,
                "the configuration has no \(role == nil ? "node" : "node with the role") '\(target.printable)'",
                help: "available: \(known.joined(separator: ", "))"
            )
        }
        return Diagnoser.Subjects(named: found.map(\.name))
    }

    private static func findRun(
        _ prefix: String,
        in open: () async throws -> any Store,
        for reader: Principal?,
        _ configuration: SelfhealConfiguration,
        besides nodes: [Node]
    ) async throws -> (any Store, RunID) {
        do {
            let store = try await open()
            return (store, RunID(try await store.findRun(prefix, for: reader, in: configuration).id))
        } catch let error as StoreError {
            switch error.code {
            case .noStore, .unknownRun:
                throw ControlFailure(
                    .invalid,
                    "'\(prefix.printable)' is neither a node nor a run",
                    help: DidYouMean.help(for: prefix, among: nodes.map(\.name.text))
                        ?? "'selfheal config show' lists the nodes, and 'selfheal runs' the runs"
                )
            case .ambiguousRun: throw ControlFailure(.invalid, error.message)
            default: throw error
            }
        }
    }

    private func document(_ diagnosis: Diagnosis, notes: [String]) throws -> Document {
        var document = Document(
            try self.isJSON ? JSONEncoding.encode(diagnosis).prettyText : diagnosis.text(showingFacts: self.showsFacts),
            notes: notes
        )
        document.hasFindings = !diagnosis.affected.isEmpty
        return document
    }
}
