// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ControlAPI
import Glibc
import RunPlan
import RunReports
import RunVocabulary
import RunbookLanguage
import SystemIO
import WebAPI

/// The commands that read or follow runs through the API; with `--format json` they print its answer.
extension RemoteClient {
    private static let pollInterval = Duration.milliseconds(500)
    private static let maxPage = 500

    func printRuns(_ query: RunQuery, limit: Int, _ format: OutputFormat) async throws {
        var runs: [RunEntry] = []
        var page = RunPage(runs: [])
        repeat {
            page = try await self.waiting(for: Document.timeLimit).get(
                ["runs"],
                query: [
                    "cluster": query.cluster, "runbook": query.runbook, "search": query.search, "state": query.state,
                    "node": query.node, "since": query.since, "until": query.until,
                    "scheduled": query.scheduled?.description, "before": page.next,
                    "limit": "\(min(limit - runs.count, Self.maxPage))",
                ]
            )
            runs += page.runs
        } while page.next != nil && page.note == nil && runs.count < limit
        if let note = page.note {
            Terminal.printMessage(RunPage.advice(after: note.printable))
        }
        guard format == .text else {
            return Terminal.output(try JSONEncoding.encode(runs).prettyText)
        }
        var table = TextTable(["RUN", "RUNBOOK", "STATE", "REQUESTED BY", "STARTED", "CLUSTER"])
        for run in runs {
            let started = CalendarText.utc(Instant(milliseconds: run.createdAt))
            table.add([
                run.run, run.runbook, run.outcome ?? run.state, run.requestedBy, started,
                run.clusters.joined(separator: ", "),
            ])
        }
        let ages = runs.map { SystemWallClock().now.elapsed(since: Instant(milliseconds: $0.createdAt)) }
        table = table.fittingRuns(Terminal.wrapWidth(of: STDOUT_FILENO), ages: ages)
        runs.isEmpty ? Terminal.printMessage(query.emptyResultText) : Terminal.report(table.text)
    }

    /// Returns the given id, or that of the newest run.
    func runOrNewest(_ id: String?) async throws -> String {
        let newest: RunPage? = id == nil ? try await self.get(["runs"], query: ["limit": "1"]) : nil
        guard let id = id ?? newest?.runs.first?.run else {
            Terminal.printMessage("there are no runs yet")
            throw ExitCode.negativeResult
        }
        return id
    }

    func printRun(
        _ given: String?,
        isBrief: Bool,
        isAbsolute: Bool,
        showsExpressions: Bool,
        _ format: OutputFormat
    ) async throws {
        let id = try await self.runOrNewest(given)
        var run: RunDetail = try await self.get(["runs", id], query: ["from": "0"])
        while run.timeline.count < run.timelineLength {
            let known = run.timeline
            run = try await self.get(["runs", id], query: ["from": "\(known.count)"])
            run.timeline = known + run.timeline
        }
        guard format == .text else {
            return Terminal.output(try JSONEncoding.encode(run).prettyText)
        }
        let (entry, parameters) = (
            run.summary, run.parameters.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }
        )
        let head = [
            "run          \(entry.run)", "runbook      \(entry.runbook): \(entry.title)",
            "requested    by \(entry.requestedBy) at \(CalendarText.utc(Instant(milliseconds: entry.createdAt)))",
            run.cause.map { "trigger      \($0)" }, "cluster      \(entry.clusters.joined(separator: ", "))",
            run.commit.map { "commit       \(ProjectRevision(commit: $0, filesDiffer: run.filesDiffer).text)" },
            parameters.isEmpty ? nil : "parameters   \(parameters.joined(separator: ", "))",
            "outcome      \(entry.outcome ?? "unfinished: \(entry.state)")", "",
        ]
        let lines = run.timeline.filter { !isBrief || $0.weight != Timeline.Weight.detail.rawValue }
            .flatMap { showsExpressions ? $0.line.withSource : [$0.line] }
            .map {
                isAbsolute ? $0.textWithTimestamp : $0.text(since: Instant(milliseconds: entry.createdAt))
            }
        Terminal.printText((head.compactMap { $0 } + lines).joined(separator: "\n").printableLines)
    }

    func printPlan(
        of runbook: String,
        _ options: RunOptions,
        showsExpressions: Bool,
        _ format: OutputFormat
    ) async throws {
        let plan: PlanOutline = try await self.post(["runbooks", Self.name(of: runbook), "plan"], options)
        guard format == .text else {
            return Terminal.output(try JSONEncoding.encode(plan).prettyText)
        }
        var lines = ["\(plan.runbook), plan \(plan.digest)", ""]
        lines += plan.lines(listsAllSteps: showsExpressions)
        lines += ["", "best time: \(Milliseconds(plan.bestMilliseconds)), if nothing goes wrong"]
        lines += ["worst time: \(plan.worstMilliseconds.map { Milliseconds($0).description } ?? "no limit")"]
        Terminal.printText(lines.joined(separator: "\n").printableLines)
    }

    func printDryRun(
        of runbook: String,
        _ options: RunOptions,
        isQuiet: Bool,
        _ format: DryRunFormat,
        showsExpressions: Bool
    ) async throws {
        let result: DryRunResult = try await self.waiting(for: Document.timeLimit).post(
            ["runbooks", Self.name(of: runbook), "dry-run"],
            options
        )
        result.print(isQuiet: isQuiet, format, showsExpressions: showsExpressions)
    }

    /// Starts a run and follows it to its end; the run continues if this command is interrupted.
    func run(_ runbook: String, _ options: RunOptions, isQuiet: Bool, showsExpressions: Bool = false) async throws {
        await self.printHolds(in: options.cluster, if: options.force)
        try await self.follow(
            self.post(["runbooks", Self.name(of: runbook), "start"], options),
            isQuiet: isQuiet,
            showsExpressions: showsExpressions
        )
    }

    /// Starts an ad-hoc command, follows it, and prints each node's output at the end.
    func exec(_ order: AdHocOrder) async throws {
        await self.printHolds(in: order.cluster, if: order.force)
        try await self.follow(self.post(["exec"], order), isQuiet: false, printsOutput: true)
    }

    /// Prints the holds that a forced run overrides, as far as the caller may read them.
    private func printHolds(in cluster: String?, if isForced: Bool?) async {
        guard isForced == true else {
            return
        }
        let holds: [HoldEntry]? = try? await self.get(["maintenance"], query: ["cluster": cluster])
        for hold in holds ?? [] where hold.state == "active" && !hold.nodes.isEmpty {
            Terminal.printMessage("--force overrides this hold if the run reaches it: \(hold.summary.printable)")
        }
    }

    /// Reads a run that is being followed, and says what becomes of it if the daemon does not answer.
    private func progress(of run: String, from line: Int) async throws -> RunDetail {
        do {
            return try await self.get(["runs", run], query: ["from": "\(line)"])
        } catch let code as ExitCode where code == .weFailed {
            Terminal.printMessage(
                "run \(run) is not cancelled: the daemon continues it, also after a restart; "
                    + "follow it with 'selfheal show \(run) --server \(self.address)'"
            )
            throw code
        }
    }

    /// Follows a run to its end; with `printsOutput`, the commands' output follows the timeline in place of its excerpts.
    func follow(
        _ started: RunEntry,
        isQuiet: Bool,
        printsOutput: Bool = false,
        showsExpressions: Bool = false
    ) async throws {
        var entry = started
        Terminal.printMessage("run \(entry.run): \(entry.runbook); it continues without this terminal")
        var shown = 0
        var restartDeadline: ContinuousClock.Instant?
        while true {
            let run = try await self.progress(of: entry.run, from: shown)
            for line in isQuiet ? [] : run.timeline where !printsOutput || TimelineMark(startOf: line.text) != .output {
                for part in showsExpressions ? line.line.withSource : [line.line] {
                    Terminal.printMessage(part.text(since: Instant(milliseconds: entry.createdAt)).printableLines)
                }
            }
            (entry, shown) = (run.summary, shown + run.timeline.count)
            if shown >= run.timelineLength {
                if let next = run.restartedAs {
                    Terminal.printMessage("the request has started again as run \(next)")
                    (entry, shown, restartDeadline) = (
                        (try await self.get(["runs", next]) as RunDetail).summary, 0, nil
                    )
                    continue
                }
                restartDeadline = run.isRestarting == true ? restartDeadline ?? .now + Self.restartWait : nil
                let awaitsRestart = restartDeadline.map { .now < $0 } ?? false
                guard entry.outcome == nil && entry.state != "stopped" || awaitsRestart else {
                    for command in printsOutput ? run.commands : [] {
                        for line in [command.stdout, command.stderr].flatMap({ $0.plainOutput.split(separator: "\n") })
                        {
                            Terminal.printMessage("\(command.target ?? "") │ \(line)".printable)
                        }
                    }
                    break
                }
                try await Task.sleep(for: Self.pollInterval, clock: .continuous)
            }
        }
        Terminal.output("\(entry.run) \(entry.outcome ?? entry.state)")
        guard let outcome = entry.outcome.flatMap(RunOutcome.init) else {
            throw ExitCode.weFailed
        }
        guard [.succeeded, .notNeeded].contains(outcome) else {
            throw ExitCode.negativeResult
        }
    }

    /// The longest wait for the new run of a request that was cancelled as outdated.
    private static let restartWait = Duration.seconds(30)

    /// The daemon knows a built-in runbook by its name alone.
    private static func name(of runbook: String) -> String {
        BuiltinPath.name(in: runbook) ?? runbook
    }

    /// Returns the open gate with this step, or the only one.
    func gate(at step: String?, of id: String, awaiting what: String = "approval") async throws -> GateDetail {
        let gates = (try await self.get(["runs", id]) as RunDetail).gates
        guard let gate = gates.first(where: { $0.step == step || step == nil && gates.count == 1 }) else {
            let names = gates.map { "'\($0.step)'" }.joined(separator: ", ")
            Terminal.printMessage(
                gates.isEmpty
                    ? "run \(id) is not waiting for \(what)" : "name one of the open gates: \(names)".printable
            )
            throw ExitCode.negativeResult
        }
        return gate
    }
}

extension DryRunResult {
    func print(isQuiet: Bool, _ format: DryRunFormat, showsExpressions: Bool) {
        if format.isCondensed(showingExpressions: showsExpressions) {
            return Terminal.output((format == .markdown ? self.preview.markdown : self.preview.text).printableLines)
        }
        for line in self.lines where line.progress ? !isQuiet : format != .json {
            (line.progress ? Terminal.printMessage : Terminal.printText)(line.text.printableLines)
        }
        guard format != .json else {
            return Terminal.output(self.json.printableLines)
        }
        Terminal.printText(self.summary.joined(separator: "\n").printableLines)
    }
}

extension TimelineLine {
    fileprivate var line: Timeline.Line {
        Timeline.Line(
            at: Instant(milliseconds: self.at),
            weight: Timeline.Weight(rawValue: self.weight) ?? .main,
            text: self.text,
            source: self.source
        )
    }
}

extension [String] {
    /// Parses the values of a repeatable option that takes `name=value`.
    func namedValues(of option: String) throws -> [String: String] {
        var values: [String: String] = [:]
        for word in self {
            let parts = word.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map { String($0) }
            guard parts.count == 2 else {
                throw ValidationError("\(option) needs NAME=VALUE, not '\(word)'")
            }
            guard values.updateValue(parts[1], forKey: parts[0]) == nil else {
                throw ValidationError("\(option) \(parts[0]) is given twice")
            }
        }
        return values
    }
}
