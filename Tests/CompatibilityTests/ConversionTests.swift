// Selfheal
// SPDX-License-Identifier: Apache-2.0

import AuditLog
import Foundation
import RunActions
import RunCore
import RunPlan
import RunReports
import RunStorage
import RunVocabulary
import SQLiteStorage
import ServerFixtures
import TestSupport
import Testing

@testable import SelfhealEngine

/// The runs of every release are converted once, and nothing that they stored is lost.
@Suite(.serialized) struct ConversionTests {
    @Test(arguments: try ReleasedStore.withRuns())
    func `a converted run shows all that it has stored`(name: String, release: ReleasedStore.Release) async throws {
        let fixture = try await ReleasedStore(name, of: release)
        try await fixture.unpack("shown")
        try await fixture.withStore { store in
            let runs = try await store.runs(.latest(10))
            let before = try await Self.rows(of: runs, in: store)
            try await store.convert(runs, audit: fixture.auditKeys)
            #expect(try await store.runs(.withoutDecisions(before: nil, limit: 10)) == [])
            #expect(try await Self.rows(of: runs, in: store) == before)

            for run in runs {
                let journal = try await store.journal(of: RunID(run.id))
                #expect(journal.state.outcome?.rawValue == run.outcome)
                let text = RunReport(journal).text(
                    requestedAt: Instant(milliseconds: run.createdAt),
                    planDigest: run.planDigest,
                    trigger: try await store.trigger(ofRun: run.id),
                    RunReport.Manner(isBrief: false, isAbsolute: false, isDriven: false, width: 120)
                )
                let audited = try await store.audited([run], keys: fixture.auditKeys)[RunID(run.id)]
                try Self.expectAllRecords(of: journal, in: text, audited)
                if release == .sixth {
                    // That release printed a probe's field `data` twice.
                    let shown = try fixture.shown("\(name)/\(run.id).show.txt").replacing(/(data \w+), \1/) { $0.1 }
                    #expect(text.printableLines + "\n" == shown)
                }
            }
        }
    }

    private static func rows(of runs: [RunSummary], in store: SQLiteStore) async throws -> [AnyHashable] {
        var rows: [AnyHashable] = []
        for run in runs {
            rows.append(try await store.run(run.id))
            for var record in try await store.records(of: run.id, from: 1) {
                record.decisions = nil
                rows.append(record)
            }
        }
        return rows
    }

    private static func expectAllRecords(of journal: RunJournal, in text: String, _ audited: AuditedRun?) throws {
        let commands = journal.commands.filter { $0.began != nil }
        let begun = journal.events.compactMap { if case .began(let effect, _) = $0 { effect } else { nil } }
        #expect(commands.map(\.action.effect) == begun)
        #expect(
            text.components(separatedBy: ": sending\n").count - 1 + (text.hasSuffix(": sending") ? 1 : 0) == begun.count
        )
        let story = RunReport(journal)
        for command in commands {
            let action = command.action
            // The id of a command names its step and its host.
            let parts = [action.step.stepName.text, action.target?.text ?? "local"]
            #expect(action.effect.text.count > 96 || action.effect.text.contains(parts.last ?? ""))
            #expect(action.effect.text.contains(parts[0]) || audited != nil, "\(action.effect)")
            if let recorded = audited?.commands[action.effect]?.last?.details {
                let own = AuditedCommand(action).details
                #expect(["step", "target", "command"].allSatisfy { own[$0] == recorded[$0] }, "\(action.effect)")
            }
            let shown = StepOutput(of: action.step.text, in: story).text
            let report = command.ending?.report
            for stream in [report?.standardOutput, report?.standardError] {
                let text = stream?.shownOutput(isOfFileStep: action.setting.file != nil) ?? ""
                #expect(text.isEmpty || shown.contains(text), "\(action.effect)")
            }
        }
        for case .voted(_, let vote, _) in journal.events {
            #expect(text.contains(vote.person.text))
        }
        // The JSON has every record whole, also the facts that the text leaves out.
        #expect(
            story.records.arrayValue?.map { $0["body"]?.text }
                == journal.events.map { try? JSON(parsing: $0.record.body).text }
        )
    }

    @Test(arguments: ["failed", "failed_in_hook", "rolled_back"])
    func `the report and the retry of a run of the latest release read as before`(name: String) async throws {
        let fixture = try await ReleasedStore(name, of: .sixth, setsClockBack: true)
        try await fixture.unpack("shown")
        let run = try fixture.run
        #expect(try await fixture.selfheal("report", run).output == fixture.shown("\(name)/\(run).report.md"))
        #expect(
            try await fixture.selfheal("retry", run, "--dry-run").output == fixture.shown("\(name)/\(run).retry.txt")
        )
    }

    /// Each run is converted in one transaction, so a killed conversion has converted some runs and not the others.
    @Test(arguments: [ReleasedStore.Release.third, .fifth])
    func `a conversion that is cut after any run gives the same decisions`(release: ReleasedStore.Release) async throws
    {
        func decisions(cutAfter count: Int) async throws -> [[UInt8]?] {
            let fixture = try await ReleasedStore("sqlite_daemon", of: release)
            try await fixture.withStore { store in
                for run in try await store.runs(.latest(10)).prefix(count) {
                    try await store.convert(RunID(run.id), audit: fixture.auditKeys)
                }
            }
            return try await fixture.withStore { store in
                try await store.convert(
                    try await store.runs(.withoutDecisions(before: nil, limit: 10)),
                    audit: fixture.auditKeys
                )
                var decisions: [[UInt8]?] = []
                for run in try await store.runs(.latest(10)) {
                    decisions += try await store.records(of: run.id, from: 1).map(\.decisions)
                }
                return decisions
            }
        }
        let whole = try await decisions(cutAfter: 0)
        #expect(whole.count > 20 && !whole.contains(nil))
        for count in 1...4 {
            #expect(try await decisions(cutAfter: count) == whole)
        }
    }

    @Test func `a run is readable but not converted while its audit records cannot be decrypted`() async throws {
        let fixture = try await ReleasedStore("failed", of: .third)
        try await fixture.withStore { store in
            let runs = try await store.runs(.latest(10))
            let sealed = AuditRow(at: runs[0].updatedAt, hash: "", body: "c2VhbGVk")
            try await store.appendAudit([sealed], with: nil)
            await #expect(throws: EngineError.self) { try await store.convert(runs, audit: fixture.auditKeys) }
            #expect(try await store.lacksDecisions(RunID(runs[0].id)))
            #expect(try await store.journal(of: RunID(runs[0].id), audit: fixture.auditKeys).state.outcome == .failed)
        }
    }

    @Test func `a command that takes the store converts its other runs`() async throws {
        let fixture = try await ReleasedStore("retried", of: .third)
        try await fixture.selfheal("run", "\(fixture.fixtures)/runbooks/alerted.yaml")
        #expect(try await fixture.withStore { try await $0.runs(.withoutDecisions(before: nil, limit: 10)) } == [])
    }

    @Test func `the audit log overrules a replay that sends another command`() async throws {
        let fixture = try await ReleasedStore("failed", of: .sixth)
        let journal = try await fixture.withStore { store in
            let row = try await store.run(fixture.run)
            var run = try await store.unconverted(row, row.binding)
            run.audit = try #require(try await store.audited([row.summary], keys: fixture.auditKeys).values.first)
            let (effect, commands) = try #require(run.audit.commands.first { $0.key.text.contains(".fetch.") })
            let details = commands[0].details.merging(["command": #"["fetch","0"]"#]) { $1 }
            run.audit.commands[effect] = [AuditedCommand(details: details)]
            return run.converted()
        }
        #expect(journal.state.gap?.text == "the run sent another command for 'fetch' than this version would")
        #expect(journal.commands.map(\.action.step) == ["version", "fetch", "install"])
        #expect(journal.commands[1].action.summary == "fetch 0")
        #expect(journal.state.outcome == .failed && RetryPlan(after: journal).uncertainty != nil)
    }
}

extension ReleasedStore {
    /// Returns a file of `shown.tar.gz`, which must have been unpacked.
    fileprivate func shown(_ file: String) throws -> String {
        try String(contentsOfFile: "\(self.directory)/\(file)", encoding: .utf8)
    }
}
