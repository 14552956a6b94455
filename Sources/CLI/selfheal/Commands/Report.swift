// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ControlAPI
import RunVocabulary
import SystemIO

struct Report: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "report",
        abstract: "Write a post-incident draft about a run, or statistics about a period, in Markdown.",
        discussion: """
            selfheal report 20261121-181736 > incident.md
            selfheal report --since 30d
            selfheal report 20261121-181736 --as-test > runbooks/outage.test.yaml
            It contacts no host.

            Exit status: 0 on success, 1 if the run does not exist or cannot become a test, 2 for wrong usage, 3 for \
            an internal failure.
            """
    )

    @Argument(help: "The run's id, or a prefix of it. Defaults to the newest run.")
    var run: String?

    @Option(
        parsing: .unconditional,
        help: ArgumentHelp("Report on all runs since this time, such as 30d or 2026-11-21.", valueName: "time")
    )
    var since: String?

    @Flag(help: "Print a test file whose case reproduces the run.")
    var asTest = false

    @OptionGroup var configuration: ConfigurationOption

    @OptionGroup var remote: ServerOption

    @OptionGroup var output: JSONOption

    func validate() throws {
        guard let since = self.since else {
            return
        }
        guard self.run == nil, !self.asTest else {
            throw ValidationError("--since covers all runs of a period; remove the run's id and --as-test")
        }
        do {
            _ = try RunQuery.start(since: since, named: "--since", at: SystemWallClock().now)
        } catch {
            throw ValidationError(error.text)
        }
    }

    func run() async throws {
        try await self.document().print(isJSON: self.output.isJSON)
    }

    private func document() async throws -> Document {
        let isJSON = self.output.isJSON
        guard let client = try self.remote.client()?.waiting(for: Document.timeLimit) else {
            let ofRun: ReadRequest =
                self.asTest ? .runTest(run: self.run, isJSON: isJSON) : .runReport(run: self.run, isJSON: isJSON)
            return try await self.configuration.read(
                self.since.map { .periodReport(length: $0, isJSON: isJSON) } ?? ofRun
            )
        }
        let format = isJSON ? "json" : nil
        guard self.since == nil else {
            return try await client.get(["report"], query: ["since": self.since, "format": format])
        }
        let run = try await client.runOrNewest(self.run)
        return try await client.get(["runs", run, self.asTest ? "test" : "report"], query: ["format": format])
    }
}
