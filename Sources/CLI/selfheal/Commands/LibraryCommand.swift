// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ControlAPI
import ControlService
import Glibc
import ProjectFiles
import RunPlan
import RunReports
import RunVocabulary
import SelfhealConfiguration

struct LibraryCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "library",
        abstract: "List, print and copy the built-in runbooks.",
        discussion: """
            A built-in runbook needs no file. Write builtin:NAME wherever a runbook's path is expected: as the argument \
            of a command, under 'watch:' and in 'call:'. Copy a runbook to change it, or to keep it across upgrades.
            """,
        subcommands: [LibraryList.self, LibraryShow.self, LibraryCopy.self]
    )
}

struct LibraryList: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list",
        abstract: "List the built-in runbooks, or those of your project.",
        discussion:
            "The daemon can watch a runbook that has triggers. The others are started manually."
    )

    @Flag(help: "List the runbooks under 'watch' instead, with their last result and next run.")
    var project = false

    @Option(help: ArgumentHelp("Only runbooks with these words in their name, title or group.", valueName: "text"))
    var search: String?

    @OptionGroup var configuration: ConfigurationOption

    @OptionGroup var remote: ServerOption

    @OptionGroup var cluster: ClusterFilter

    @Option(help: "The output format.")
    var format = OutputFormat.text

    func run() async throws {
        guard self.project else {
            return self.listBuiltIn()
        }
        let (query, isJSON) = (CatalogueQuery(search: self.search, cluster: self.cluster.name), self.format == .json)
        if let client = try self.remote.client() {
            let entries: [RunbookEntry] = try await client.get(
                ["runbooks"],
                query: ["search": query.search, "cluster": query.cluster]
            )
            return Terminal.output(try entries.text(isJSON: isJSON).printableLines)
        }
        let site = try self.configuration.loadForOperator()
        let entries = site.catalogue(in: query.cluster)
        guard FileTree.exists(site.storeDirectory) || site.storePostgres != nil else {
            let cluster = try query.cluster.map { try site.selectingOrExit($0).inventory.clusterName }
            return Terminal.output(try entries.matching(query.search, in: cluster).text(isJSON: isJSON))
        }
        try await self.configuration.read(.catalogue(entries, query, isJSON: isJSON)).print(isJSON: isJSON)
    }

    private func listBuiltIn() {
        let words = (self.search ?? "").lowercased().split(separator: " ")
        let entries = RunbookLibrary.entries.filter { entry in
            words.allSatisfy { "\(entry.name) \(entry.title)".lowercased().contains($0) }
        }
        switch self.format {
        case .text:
            var table = TextTable(["NAME", "TRIGGERS", "TITLE"])
            for entry in entries {
                table.add([entry.name, entry.hasTriggers ? "yes" : "no", entry.title])
            }
            Terminal.output(table.text(width: Terminal.wrapWidth(of: STDOUT_FILENO)))
        case .json:
            let objects = entries.map { entry in
                JSON.object([
                    JSONMember("name", .string(entry.name)), JSONMember("title", .string(entry.title)),
                    JSONMember("has_triggers", .bool(entry.hasTriggers)),
                ])
            }
            Terminal.output(JSON.array(objects).prettyText)
        }
    }
}

struct LibraryShow: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "show",
        abstract: "Print a built-in runbook.",
        discussion: "Exit status: 0 on success, 2 if there is no such runbook."
    )

    @Argument(help: "The runbook's name.", completion: .list(EmbeddedFiles.runbookNames))
    var name: String

    func run() throws {
        do {
            Terminal.write(
                try RunbookLibrary.bytes(of: self.name),
                to: STDOUT_FILENO
            )
        } catch {
            throw error.report(about: self.name)
        }
    }
}

struct LibraryCopy: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "copy",
        abstract: "Copy a built-in runbook, the runbooks that it calls, and their tests.",
        discussion: """
            It prints the paths of the new files and overwrites nothing. If one of the files exists with other \
            contents, no file is written.

            Exit status: 0 on success, 1 if a file exists or cannot be written, 2 if there is no such runbook.
            """
    )

    @Argument(help: "The runbook's name.", completion: .list(EmbeddedFiles.runbookNames))
    var name: String

    @Option(name: .customLong("folder"), help: "The directory for the files.", completion: .directory)
    var directory = "runbooks"

    func validate() throws {
        guard !self.directory.isEmpty else {
            throw ValidationError("--folder is empty; use '.' for the current directory")
        }
    }

    func run() throws {
        do {
            for file in try RunbookLibrary.copy(self.name, to: self.directory) {
                if file.isNew {
                    Terminal.output(file.path)
                } else {
                    Terminal.printMessage("\(file.path) already exists with the same contents")
                }
            }
        } catch {
            throw error.report(about: self.name)
        }
    }
}

extension RunbookLibrary.Failure {
    /// Prints the failure and returns its exit status.
    fileprivate func report(about name: String) -> ExitCode {
        switch self {
        case .unknownName(let reason):
            Terminal.printMessage("'\(name)': \(reason)")
            return .askedWrongly
        case .conflict(let paths):
            for path in paths {
                Terminal.printMessage("\(path) already exists with other contents")
            }
            Terminal.printMessage("no file was written; move these away, or choose another directory with --folder")
            return .negativeResult
        case .notWritten(let path, let reason):
            Terminal.printMessage("\(path) was not written: \(reason)")
            return .negativeResult
        }
    }
}
