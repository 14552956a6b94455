// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Glibc
import ProjectFiles
import RunPlan
import RunSimulator
import RunVocabulary
import RunbookLanguage
import RunbookSource
import RunbookTesting
import RunbookYAML
import SelfhealConfiguration

struct Incidents: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "incidents",
        abstract: "Simulate public incidents with unguarded automation and with Selfheal.",
        discussion: """
            Each incident is a scenario, NAME.scenario.yaml, and an unguarded runbook, NAME.yaml. The shipped \
            runbook of the same name is simulated with the same scenario and seed. No host is contacted, and the \
            output is deterministic.

            Exit status: 0 if the shipped runbooks did no harm, 1 if one did, 2 if a file is invalid.
            """
    )

    @Argument(
        help: ArgumentHelp("The directory of incidents. Defaults to the shipped ones.", valueName: "folder")
    )
    var incidentFolder: String?

    @Option(
        name: .customLong("runbooks"),
        help: ArgumentHelp("The directory of guarded runbooks. Defaults to the shipped ones.", valueName: "folder")
    )
    var runbookFolder: String?

    @Option(help: "Only incidents whose names contain this.")
    var only: String?

    @Option(parsing: .unconditional, help: "The random seed.")
    var seed: UInt64 = 1

    @Option(help: "The output format.")
    var format = OutputFormat.text

    private static let ending = ".scenario.yaml"

    /// The working directory's incidents take precedence over the embedded ones.
    private var directory: String {
        self.incidentFolder
            ?? (FileTree.names(in: "examples/incidents").isEmpty ? EmbeddedFiles.incidents : "examples/incidents")
    }

    /// Returns the path of a guarded runbook, which is the built-in one unless the user has a copy.
    private func guardedPath(_ name: String) -> String {
        let path = "\(self.runbookFolder ?? "runbooks")/\(name).yaml"
        return self.runbookFolder != nil || TextFile.exists(path) ? path : BuiltinPath.prefix + name
    }

    /// Returns the contents of an incident's two files, or `nil` if one is missing.
    private func contents(of name: String) -> [[UInt8]]? {
        let files = [Self.ending, ".yaml"].compactMap {
            try? TextFile.readStored("\(self.directory)/\(name)\($0)").get()
        }
        return files.count == 2 ? files : nil
    }

    func run() throws {
        let names = FileTree.names(in: self.directory).filter { $0.hasSuffix(Self.ending) }
            .map { String($0.dropLast(Self.ending.count)) }
        // A renamed incident keeps its old name as symbolic links, and must be simulated only once.
        var seen: Set<[[UInt8]]> = []
        let chosen = names.filter { name in self.only.map { name.contains($0) } ?? true }
            .filter { name in self.contents(of: name).map { seen.insert($0).inserted } ?? true }
        guard !chosen.isEmpty else {
            Terminal.printMessage(
                names.isEmpty
                    ? "there is no '*\(Self.ending)' in '\(self.directory)'"
                    : "no incident's name contains '\(self.only ?? "")'; available: \(names.joined(separator: ", "))"
            )
            throw ExitCode.askedWrongly
        }
        let incidents = try chosen.map { try self.incident($0) }
        switch self.format {
        case .text: Terminal.output(Incident.table(incidents))
        case .json: Terminal.output(Incident.json(incidents).prettyText)
        }
        guard incidents.allSatisfy({ $0.guarded.isHarmless }) else {
            throw ExitCode.negativeResult
        }
    }

    private func incident(_ name: String) throws -> Incident {
        let scenario = try self.scenario("\(self.directory)/\(name)\(Self.ending)")
        let unguarded = try self.account("\(self.directory)/\(name).yaml", in: scenario.withoutGuardRails)
        let guarded = try self.account(self.guardedPath(unguarded.runbook), in: scenario)
        return Incident(name: name, title: scenario.title ?? "", unguarded: unguarded, guarded: guarded)
    }

    private func account(_ path: String, in scenario: Scenario) throws -> Incident.Account {
        let runbook = RunbookFile.load(path)
        guard let plan = runbook.plan else {
            Terminal.write(Terminal.renderer(of: runbook.files).render(runbook.diagnostics), to: STDERR_FILENO)
            throw ExitCode.askedWrongly
        }
        let (result, diagnostics) = Simulation.run(plan, in: scenario, seed: self.seed, countsToll: true)
        guard let result else {
            Terminal.write(Terminal.renderer(of: []).render(diagnostics), to: STDERR_FILENO)
            throw ExitCode.askedWrongly
        }
        let codes = Set(runbook.diagnostics.map { "\($0.code)" }).sorted()
        return Incident.Account(runbook: plan.runbook, result: result, warnings: codes)
    }

    private func scenario(_ path: String) throws -> Scenario {
        switch TextFile.read(path) {
        case .failure(let problem):
            Terminal.printMessage("'\(path)' cannot be read: \(problem.reason)")
            throw ExitCode.askedWrongly
        case .success(let bytes):
            let document = YAMLDocument.parse(path: path, bytes: bytes)
            let (scenario, mistakes) = document.root.map { ScenarioReader.read($0) } ?? (nil, [])
            let diagnostics = (document.diagnostics + mistakes).inSourceOrder()
            guard let scenario, !diagnostics.hasErrors else {
                Terminal.write(Terminal.renderer(of: [document.file]).render(diagnostics), to: STDERR_FILENO)
                throw ExitCode.askedWrongly
            }
            return scenario
        }
    }
}
