// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Glibc
import ProjectFiles
import RunPlan
import RunReports
import RunVocabulary
import RunbookSource
import Subprocess
import SystemIO
import SystemPackage

struct Graph: AsyncParsableCommand {
    enum Format: String, ExpressibleByArgument, CaseIterable {
        case mermaid
        case dot
        case svg
    }

    static let configuration = CommandConfiguration(
        commandName: "graph",
        abstract: "Draw a runbook's state machine.",
        discussion: "'svg' is drawn by Graphviz (Debian package: graphviz)."
    )

    @Argument(help: "The runbook's file.")
    var file: String

    @Option(help: "The output format.")
    var format = Format.mermaid

    @Flag(help: "Show conditions as they are written.")
    var expressions = false

    /// The maximum number of steps.
    ///
    /// Graphviz needs seconds for thousands, and such a drawing is unreadable.
    private static let stepLimit = 2_000
    private static let sizeLimit = 64 << 20

    func run() async throws {
        let plan = try RunbookFile.load(self.file).planOrExit()
        let drawing = PlanDrawing(of: plan, showsExpressions: self.expressions)
        switch self.format {
        case .mermaid: Terminal.output(MermaidDrawing(of: drawing).text)
        case .dot: Terminal.output(DOTDrawing(of: drawing).text)
        case .svg: try await self.drawSVG(DOTDrawing(of: drawing).text, of: plan)
        }
    }

    private func drawSVG(_ text: String, of plan: Plan) async throws {
        let count = plan.regions.reduce(0) { $0 + $1.states.count }
        guard count <= Self.stepLimit else {
            Terminal.printMessage("\(count) steps are too many to draw; the limit is \(Self.stepLimit)")
            throw ExitCode.negativeResult
        }
        do {
            let input = FileDescriptor(rawValue: try InputFile.open(holding: Array(text.utf8)))
            defer { try? input.close() }
            let result = try await Subprocess.run(
                .name("dot"),
                arguments: ["-Tsvg"],
                input: .fileDescriptor(input, closeAfterSpawningProcess: false),
                output: .string(limit: Self.sizeLimit),
                error: .string(limit: 64 << 10)
            )
            guard result.terminationStatus.isSuccess else {
                Terminal.printMessage(
                    "Graphviz failed (\(result.terminationStatus)): \(result.standardError.plainOutput)"
                )
                throw ExitCode.weFailed
            }
            Terminal.write(result.standardOutput, to: STDOUT_FILENO)
        } catch let error as SubprocessError where error.code == .executableNotFound {
            Terminal.printMessage("Graphviz is not installed; run 'apt-get install graphviz', or use '--format dot'")
            throw ExitCode.weFailed
        }
    }
}
