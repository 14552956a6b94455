// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import IncidentReports
import RootCauses
import RunCore
import RunPlan
import RunStorage
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import SystemIO

struct Report: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "report",
        abstract: "Write a post-incident draft about a run, or statistics about a period, in Markdown.",
        discussion: """
            selfheal report 20261121-181736 > incident.md
            selfheal report --since 30d
            selfheal report 20261121-181736 --as-test > runbooks/outage.test.yaml
            It reads only the store.

            Exit status: 0 on success, 1 if the run does not exist or cannot become a test, 2 for wrong usage, 3 for \
            an internal failure.
            """
    )

    /// The number of journals that are read to find the nodes that keep failing.
    private static let journalLimit = 2_000

    @Argument(help: "The run's id, or a prefix of it. Defaults to the newest run.")
    var run: String?

    @Option(
        parsing: .unconditional,
        help: ArgumentHelp("Report on all runs of a period, such as 30d.", valueName: "duration")
    )
    var since: String?

    @Flag(help: "Print a test file whose case reproduces the run.")
    var asTest = false

    @OptionGroup var configuration: ConfigurationOption

    @OptionGroup var output: JSONOption

    func validate() throws {
        guard let since = self.since else {
            return
        }
        guard self.run == nil, !self.asTest else {
            throw ValidationError("--since covers all runs of a period; remove the run's id and --as-test")
        }
        guard let length = Milliseconds(text: since), length > .zero else {
            throw ValidationError("--since must be a duration above zero, such as 30d or 12h; got '\(since)'")
        }
    }

    func run() async throws {
        let configuration = try self.configuration.standaloneWithStore() ?? self.configuration.loadForStore()
        let reader = try await JournalReader.open(configuration)
        if let length = self.since.flatMap({ Milliseconds(text: $0) }) {
            return Terminal.output(try await reader.reporting { try await self.period(of: length, in: $0) })
        }
        let summary = try await reader.reporting { store -> RunSummary? in
            if let prefix = self.run {
                return try await store.findRun(prefix)
            }
            return try await store.runs(.latest(1)).first
        }
        guard let summary else {
            Terminal.printMessage("there are no runs yet")
            throw ExitCode.negativeResult
        }
        let (binding, events) = try await reader.reporting { store in
            (try await store.binding(of: RunID(summary.id)), try await store.events(of: RunID(summary.id)))
        }
        guard !self.asTest else {
            return try self.printTest(binding, events)
        }
        let report = IncidentReport(
            binding: binding,
            events: events,
            requestedAt: Instant(milliseconds: summary.createdAt),
            trigger: try await reader.reporting { try await $0.trigger(ofRun: summary.id) },
            diagnosis: try await reader.reporting { try await $0.diagnosis(ofRun: summary.id) }
        )
        Terminal.output(self.output.isJSON ? report.json.prettyText : report.markdown)
        if let problem = report.problem {
            Terminal.printMessage("the report is incomplete, because the journal does not match the plan: \(problem)")
            throw ExitCode.weFailed
        }
    }

    private func printTest(_ binding: RunBinding, _ events: [RunEvent]) throws {
        let test: RecordedTest
        do {
            test = try RecordedTest.make(binding: binding, events: events, plan: binding.plan.withoutEntryGate)
        } catch {
            Terminal.printMessage("run \(binding.run) cannot become a test: \(error.reason.printable)")
            Terminal.printMessage(
                "help: 'selfheal replay \(binding.run) --with FILE' tries a changed runbook on this run"
            )
            throw ExitCode.negativeResult
        }
        let json: JSON = [
            "run": .string(binding.run.text), "runbook": .string(test.runbook), "test": .string(test.text),
        ]
        Terminal.output(self.output.isJSON ? json.prettyText : test.text)
        Terminal.printMessage(
            "the case passes; save it as NAME.test.yaml in the directory of \(test.runbook.printable)"
        )
    }

    private func period(of length: Milliseconds, in store: any Store) async throws -> String {
        let now = SystemWallClock().now
        let since = Instant(milliseconds: max(0, now.milliseconds - length.count))
        let runs = try await store.runs(.latest(JournalLimits.runsPerListing)).filter {
            $0.createdAt >= since.milliseconds
        }
        var report = PeriodReport(since: since, until: now)
        var unreadable: [String] = []
        for (index, run) in runs.enumerated() {
            let (id, start) = (RunID(run.id), Instant(milliseconds: run.createdAt))
            report.add(
                runbook: run.runbook,
                outcome: run.outcome.flatMap { RunOutcome(rawValue: $0) },
                took: Instant(milliseconds: run.updatedAt).elapsed(since: start)
            )
            guard index < Self.journalLimit else { continue }
            guard let events = try? await store.events(of: id) else {
                unreadable.append(run.id)
                continue
            }
            report.addFailures(in: id, at: start, events: events, diagnosis: try await store.diagnosis(ofRun: run.id))
        }
        if runs.count == JournalLimits.runsPerListing {
            report.notes.append("Only the newest \(runs.count) runs are counted.")
        }
        if runs.count > Self.journalLimit {
            report.notes.append("Failing nodes are counted in the newest \(Self.journalLimit) runs only.")
        }
        if let first = unreadable.first {
            report.notes.append(
                "Failing nodes are not counted in \(unreadable.count.counted("unreadable journal")), such as \(first)."
            )
        }
        return self.output.isJSON ? report.json.prettyText : report.markdown
    }
}
