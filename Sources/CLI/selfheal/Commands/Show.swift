// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Glibc
import RunCore
import RunPlan
import RunPorts
import RunReports
import RunStorage
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import SystemIO

struct Runs: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "runs",
        abstract: "List runs, newest first."
    )

    @OptionGroup var configuration: ConfigurationOption

    @OptionGroup var remote: ServerOption

    @OptionGroup var cluster: ClusterFilter

    @Option(parsing: .unconditional, help: "The number of runs, at least 1.")
    var limit = 20

    @Option(help: "The output format.")
    var format = OutputFormat.text

    func validate() throws {
        if self.limit < 1 {
            throw ValidationError("--limit must be at least 1")
        }
    }

    func run() async throws {
        if let client = try self.remote.client() {
            return try await client.printRuns(cluster: self.cluster.name, limit: self.limit, self.format)
        }
        let configuration = try self.configuration.standaloneWithStore() ?? self.configuration.loadForStore()
        let store = try await JournalReader.open(configuration)
        let status = StoreState(configuration: configuration)
        let isDriven = await status.hasEngine()
        let home = try configuration.selectingOrExit(self.cluster.name).inventory.home
        let runs = try await store.reporting { store in
            var runs: [(summary: RunSummary, clusters: RunClusters)] = []
            let searched = self.cluster.name == nil ? self.limit : JournalLimits.runsPerListing
            for summary in try await store.runs(.latest(searched)) where runs.count < self.limit {
                let clusters = try await store.clusters(ofRun: summary.id)
                if self.cluster.name == nil || clusters.homes.contains(home) {
                    runs.append((summary, clusters))
                }
            }
            return runs
        }
        switch self.format {
        case .json:
            let objects = runs.map {
                JSON.object(($0.summary.json.members ?? []) + $0.clusters.json(in: configuration))
            }
            Terminal.output(JSON.array(objects).prettyText)
        case .text:
            guard !runs.isEmpty else {
                Terminal.printMessage("there are no runs yet")
                return
            }
            await status.printFreezeNotice()
            let showsClusters = configuration.hasSeveralClusters || runs.contains { $0.clusters != RunClusters() }
            let titles = ["RUN", "RUNBOOK", "STATE", "REQUESTED BY", "STARTED", "TOOK"]
            var table = TextTable(titles + (showsClusters ? ["CLUSTER"] : []))
            for (run, clusters) in runs {
                let started = CalendarText.utc(Instant(milliseconds: run.createdAt))
                let took = run.took(isDriven: isDriven)
                let names = showsClusters ? [clusters.names(in: configuration).joined(separator: ", ")] : []
                table.add(
                    [run.id, run.runbook, run.status(isDriven: isDriven), run.requestedBy, started, took] + names
                )
            }
            Terminal.output(table.text)
        }
    }
}

struct Show: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "show",
        abstract: "Show a run's timeline.",
        discussion: "The timeline is rebuilt from the journal, and includes the reason for each decision."
    )

    @Argument(help: "The run's id, or a prefix of it. Defaults to the newest run.")
    var run: String?

    @OptionGroup var configuration: ConfigurationOption

    @OptionGroup var remote: ServerOption

    @Flag(help: "Leave out the details of each step.")
    var brief = false

    @Flag(help: "Print UTC times instead of the time since the run started.")
    var absolute = false

    @Option(help: "The output format. JSON has the journal's records and the effects of each.")
    var format = OutputFormat.text

    func run() async throws {
        if let client = try self.remote.client() {
            return try await client.printRun(self.run, isBrief: self.brief, isAbsolute: self.absolute, self.format)
        }
        let configuration = try self.configuration.standaloneWithStore() ?? self.configuration.loadForStore()
        let store = try await JournalReader.open(configuration)
        let summary = try await store.reporting { store -> RunSummary? in
            if let prefix = self.run {
                return try await store.findRun(prefix)
            }
            return try await store.runs(.latest(1)).first
        }
        guard let summary else {
            Terminal.printMessage("there are no runs yet")
            throw ExitCode.negativeResult
        }
        let id = RunID(summary.id)
        let (binding, events) = try await store.reporting { store in
            (try await store.binding(of: id), try await store.events(of: id))
        }
        let story = RunReport(binding: binding, events: events)
        switch self.format {
        case .json:
            let details = [
                JSONMember("plan_digest", .string(summary.planDigest)), JSONMember("records", story.records),
            ]
            let clusters = RunClusters(of: binding).json(in: configuration)
            Terminal.output(JSON.object((summary.json.members ?? []) + clusters + details).prettyText)
        case .text:
            let isDriven = await StoreState(configuration: configuration).hasEngine()
            let style = RunReport.Manner(
                isBrief: self.brief,
                isAbsolute: self.absolute,
                isDriven: isDriven,
                width: Terminal.width(of: STDERR_FILENO)
            )
            let requestedAt = Instant(milliseconds: summary.createdAt)
            Terminal.output(story.text(requestedAt: requestedAt, planDigest: summary.planDigest, style).printableLines)
        }
        if let problem = story.problem {
            Terminal.printMessage("the journal does not match the plan: \(problem)")
            throw ExitCode.weFailed
        }
    }
}

/// A read-only view of the store, which is safe beside a running engine.
struct JournalReader {
    private let store: any Store

    static func open(_ configuration: SelfhealConfiguration) async throws -> JournalReader {
        do throws(StoreError) {
            return JournalReader(store: try await StoreAccess.open(configuration, for: .reading))
        } catch {
            if case .noStore = error.code {
                let place =
                    configuration.storePostgres == nil ? "directory '\(configuration.storeDirectory)'" : "database"
                Terminal.printMessage("there are no runs yet: the \(place) has no store")
                throw ExitCode.negativeResult
            }
            Terminal.printMessage(error.message)
            throw ExitCode.weFailed
        }
    }

    /// Runs `body`, and reports any store error with a message and an exit status.
    func reporting<Value: Sendable>(_ body: (any Store) async throws -> Value) async throws -> Value {
        do {
            return try await body(self.store)
        } catch let error as StoreError {
            Terminal.printMessage(error.message)
            switch error.code {
            case .unknownRun, .ambiguousRun: throw ExitCode.negativeResult
            default: throw ExitCode.weFailed
            }
        } catch {
            Terminal.printMessage(EngineError(describing: error).message)
            throw ExitCode.weFailed
        }
    }
}
