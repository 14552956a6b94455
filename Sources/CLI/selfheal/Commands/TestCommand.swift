// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Escalations
import Glibc
import ProjectFiles
import RunPlan
import RunSimulator
import RunVocabulary
import RunbookSource
import RunbookTesting
import RunbookYAML

struct TestCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "test",
        abstract: "Run the tests of runbooks.",
        discussion: """
            A runbook's test cases are in NAME.test.yaml beside it. Each case is simulated in virtual time, without \
            contacting a host, and the report is deterministic. It ends with the transitions that no case covers.

            Exit status: 0 if every case passed, 1 if one failed (or, with --strict, if a transition is not \
            covered), 2 if a file is invalid. With --watch it runs until Ctrl-C.
            """
    )

    @Argument(help: "Test files, runbooks that have one, or directories. Defaults to the current directory.")
    var paths: [String] = []

    @Option(help: "Run only cases whose names contain this text, and do not report coverage.")
    var only: String?

    @Flag(help: "Also fail if a transition is neither covered nor excluded, or is both.")
    var strict = false

    @Flag(help: "Also show the timelines of cases that passed.")
    var verbose = false

    @Option(help: "Write a JUnit report to this file.")
    var junit: String?

    @OptionGroup var escalation: EscalationOption

    @Option(help: "The output format.")
    var format = OutputFormat.text

    @Flag(help: "Run the tests again whenever one of the files changes.")
    var watch = false

    func validate() throws {
        guard !self.watch || self.format == .text else {
            throw ValidationError("--watch cannot be used with --format")
        }
    }

    func run() throws {
        var files = try self.files()
        let rules = try self.escalation.load()
        let first = self.test(files, rules)
        guard self.watch else {
            try self.exit(by: first)
            return
        }
        var watch = try FileWatch(first.watched, andNewOnesEndingIn: TestFiles.ending)
        var last = first
        while true {
            Terminal.printMessage("\nwatching \(last.watched.count.counted("file")); press Ctrl-C to stop")
            try watch.nextChange()
            files = (try? self.files()) ?? files
            last = self.test(files, rules)
            try watch.add(last.watched)
        }
    }

    // MARK: Files

    private func files() throws -> [String] {
        var files: [String] = []
        for path in self.paths.isEmpty ? ["."] : self.paths {
            switch TestFiles.find(path) {
            case .success(let found): files += found.filter { !files.contains($0) }
            case .failure(let problem):
                Terminal.printMessage("'\(path)' has no tests: \(problem.reason)")
                throw ExitCode.askedWrongly
            }
        }
        return files
    }

    // MARK: One test run

    private struct Round {
        var report = TestReport()
        var hasBadFile = false
        var isWritten = true
        var watched: [String] = []
    }

    private func test(_ files: [String], _ rules: EscalationRules?) -> Round {
        var round = Round()
        for path in files {
            self.test(path, rules, &round)
        }
        self.renderRefuted(round.report)
        switch self.format {
        case .text: Terminal.printText(round.report.text(isVerbose: self.verbose))
        case .json: Terminal.output(round.report.json.prettyText)
        }
        if let junit = self.junit {
            round.isWritten = self.write(round.report.junit, to: junit)
        }
        return round
    }

    private func test(_ path: String, _ rules: EscalationRules?, _ round: inout Round) {
        round.watched.append(path)
        let loaded = LoadedTests.load(path)
        round.watched += ([loaded.runbook].compactMap { $0 } + loaded.called).filter { !round.watched.contains($0) }
        var files = loaded.files
        var diagnostics = loaded.diagnostics
        if var tests = loaded.tests, let plan = loaded.plan {
            for index in tests.cases.indices {
                tests.cases[index].scenario.escalation = rules
            }
            diagnostics += round.report.run(tests, at: path, of: plan, only: self.only)
        } else {
            round.report.files.append(
                TestReport.FileReport(
                    path: path,
                    runbook: loaded.runbook ?? "",
                    cases: [],
                    mistakes: diagnostics.filter { $0.severity == .error }
                )
            )
        }
        round.hasBadFile = round.hasBadFile || diagnostics.hasErrors
        if files.isEmpty {
            files = [SourceFile(path: path, text: "")]
        }
        if !diagnostics.isEmpty {
            let renderer = Terminal.renderer(of: files)
            Terminal.write(renderer.render(diagnostics.inSourceOrder()), to: STDERR_FILENO)
        }
    }

    private func renderRefuted(_ report: TestReport) {
        let refuted = report.refuted
        guard !refuted.isEmpty else {
            return
        }
        let files = Set(refuted.map(\.span.path)).sorted().compactMap { path -> SourceFile? in
            guard case .success(let bytes) = TextFile.read(path) else {
                return nil
            }
            return SourceFile(path: path, text: String(decoding: bytes, as: UTF8.self))
        }
        let renderer = Terminal.renderer(of: files)
        Terminal.write(renderer.render(refuted), to: STDERR_FILENO)
    }

    private func write(_ text: String, to path: String) -> Bool {
        guard let file = fopen(path, "w") else {
            Terminal.printMessage("'\(path)' cannot be written: \(String(cString: strerror(errno)).lowercased())")
            return false
        }
        let isWritten = fputs(text, file) >= 0
        guard fclose(file) == 0, isWritten else {
            Terminal.printMessage("'\(path)' cannot be written: \(String(cString: strerror(errno)).lowercased())")
            return false
        }
        return true
    }

    private func exit(by round: Round) throws {
        guard round.isWritten else {
            throw ExitCode.weFailed
        }
        guard !round.hasBadFile else {
            throw ExitCode.askedWrongly
        }
        guard self.only == nil || !round.report.cases.isEmpty else {
            Terminal.printMessage("no case has '\(self.only ?? "")' in its name")
            throw ExitCode.askedWrongly
        }
        let isIncomplete = self.strict && (round.report.neverWalked > 0 || !round.report.refuted.isEmpty)
        guard round.report.failed == 0, !isIncomplete else {
            throw ExitCode.negativeResult
        }
    }
}
