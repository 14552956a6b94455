// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ControlAPI
import ControlService
import Glibc
import RunVocabulary
import SelfhealEngine
import SocketAPI
import WebAPI

struct StatusCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status",
        abstract: "Show what is wrong, what is being done about it, and what needs an operator.",
        discussion: "Exits with 0 if nothing needs an operator, and with 1 if something does or no daemon is running."
    )

    @Flag(help: "List every problem and run, even if they do not fit on one screen.")
    var all = false

    @OptionGroup var output: JSONOption

    @OptionGroup var configuration: ConfigurationOption

    @OptionGroup var remote: ServerOption

    @OptionGroup var cluster: ClusterFilter

    func run() async throws {
        let report = try await self.report()
        if self.output.isJSON {
            Terminal.output(try JSONEncoding.encode(report).prettyText)
        } else {
            Terminal.report(StatusText(report: report, listsAll: self.all).text)
        }
        if report.needsOperator {
            throw ExitCode.negativeResult
        }
    }

    private func report() async throws -> StatusReport {
        if let client = try self.remote.client() {
            return try await client.get(["status"], query: ["cluster": self.cluster.name])
        }
        let request = DaemonRequest.status(cluster: self.cluster.name)
        let answer = try await OperatorOptions.answer(try self.configuration.loadForStore()) {
            client throws(EngineError) in
            try await client.send(request)
        }
        guard let report = answer.status else {
            Terminal.printMessage("the daemon sent no status; it may be another version of selfheal")
            throw ExitCode.weFailed
        }
        return report
    }
}

struct CloseCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "close",
        abstract: "Close a problem whose end the daemon cannot observe, and resolve its pages.",
        discussion:
            "The problem of a node or a condition cannot be closed: it closes when the daemon sees the recovery. "
            + "Closing the problem of an alert or a job that waits to start drops that start."
    )

    @Argument(help: "The problem's id, which 'selfheal status' shows.")
    var problem: String

    @Option(help: "The reason, which is recorded in the audit log.")
    var reason = ""

    @OptionGroup var configuration: ConfigurationOption

    @OptionGroup var remote: ServerOption

    func run() async throws {
        if let client = try self.remote.client() {
            return try await client.confirm(["problems", self.problem, "close"], CloseBody(reason: self.reason))
        }
        try await OperatorOptions.send(
            .closeProblem(self.problem, because: self.reason),
            self.configuration,
            evenIfWrong: true
        )
    }
}
