// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunActions
import RunCore
import RunExecutor
import RunPlan
import RunReports
import RunStorage
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import SystemIO

/// Writes the output of `runs` and `show`, and counts runs for `doctor`.
extension RunHistory {
    /// The terminal widths for which a timeline is laid out.
    private static let widths = 0...10_000

    func list(_ query: RunQuery, width: Int?, isJSON: Bool) async throws -> Document {
        let limit = min(max(query.limit ?? 1, 1), JournalLimits.runsPerListing)
        let matches = try await self.search(query, limit: limit)
        let runs = matches.runs
        var notes = matches.note.map { [RunPage.advice(after: $0)] } ?? []
        guard !isJSON else {
            let objects = runs.map {
                JSON.object(($0.summary.json.members ?? []) + $0.clusters.json(in: self.configuration))
            }
            return Document(JSON.array(objects).prettyText, notes: notes)
        }
        guard !runs.isEmpty else {
            return Document("", notes: [query.emptyResultText] + notes)
        }
        let showsClusters = self.configuration.hasSeveralClusters || runs.contains { $0.clusters != RunClusters() }
        let titles = ["RUN", "RUNBOOK", "STATE", "REQUESTED BY", "STARTED", "TOOK"]
        var table = TextTable(titles + (showsClusters ? ["CLUSTER"] : []))
        for (run, clusters) in runs {
            let started = CalendarText.utc(Instant(milliseconds: run.createdAt))
            let (status, took) = (run.status(isDriven: self.isDriven), run.took(isDriven: self.isDriven))
            let names = showsClusters ? [clusters.names(in: self.configuration).joined(separator: ", ")] : []
            // On a terminal, the advice for an interrupted run would take the room of three columns.
            let isInterrupted = width != nil && status != run.status(isDriven: true)
            let state = isInterrupted ? "interrupted" : width == nil ? status : status.replacing("_", with: " ")
            notes += isInterrupted ? ["to continue the interrupted run: selfheal resume \(run.id)"] : []
            table.add([run.id, run.runbook, state, run.requestedBy, started, took] + names)
        }
        let now = SystemWallClock().now.milliseconds
        table = table.fittingRuns(width, ages: runs.map { Milliseconds(now - $0.summary.createdAt) })
        // A damaged freeze must not hide the runs.
        return Document(table.text, notes: ((try? await self.store.freezeNotices()) ?? []) + notes)
    }

    func timeline(
        of summary: RunSummary,
        isBrief: Bool,
        isAbsolute: Bool,
        showsExpressions: Bool,
        _ width: Int,
        isJSON: Bool
    ) async throws -> Document {
        let story = RunReport(try await self.journal(of: summary))
        let binding = story.journal.binding
        let trigger = try await self.store.trigger(ofRun: summary.id)

        guard !isJSON else {
            var members = (summary.json.members ?? []) + RunClusters(of: binding).json(in: self.configuration)
            members += trigger.map { [JSONMember("cause", .string($0))] } ?? []
            if let revision = binding.revision {
                members.append(JSONMember("commit", .string(revision.commit)))
                members.append(JSONMember("files_differ", revision.filesDiffer.map { .bool($0) } ?? .null))
            }
            members += [JSONMember("plan_digest", .string(summary.planDigest)), JSONMember("records", story.records)]
            return Document(JSON.object(members).prettyText)
        }
        var style = RunReport.Manner(
            isBrief: isBrief,
            isAbsolute: isAbsolute,
            isDriven: self.isDriven,
            width: min(max(width, Self.widths.lowerBound), Self.widths.upperBound)
        )
        style.showsExpressions = showsExpressions
        let requestedAt = Instant(milliseconds: summary.createdAt)
        let text = story.text(requestedAt: requestedAt, planDigest: summary.planDigest, trigger: trigger, style)
        return Document(text.printableLines)
    }

    func output(of step: String, in summary: RunSummary) async throws -> Document {
        let recent = self.engine?.recentOutput(of: RunID(summary.id)) ?? [:]
        let story = RunReport(try await self.journal(of: summary))
        let output = StepOutput(of: step, in: story) { effect in
            recent[effect].map {
                CommandReport(.stopped, standardOutput: $0.standardOutput, standardError: $0.standardError)
            }
        }
        guard !output.isEmpty else {
            let known = output.steps.prefix(30).joined(separator: ", ")
            throw ControlFailure(
                .notFound,
                "no step '\(step.prefix(100).printable)' of run \(summary.id) has sent a command; "
                    + (known.isEmpty ? "the run has sent none" : "these have: \(known)")
            )
        }
        return Document(output.text, problem: story.journal.state.gapText)
    }

    func counts() async throws -> Document {
        try self.reader?.require(.read, on: Permission.everything)
        let counts = StoreCounts(
            schema: self.configuration.storeSchemaVersion,
            runs: try await self.store.runs(.latest(JournalLimits.runsPerListing)).count,
            unfinished: try await self.store.runs(.unfinished).count,
            inDoubt: try await self.store.runs(.inState(RunState.endedInDoubt.rawValue)).count,
            freeze: try await self.store.freezeStatus()
        )
        return Document(try JSONEncoding.encode(counts).text)
    }
}
