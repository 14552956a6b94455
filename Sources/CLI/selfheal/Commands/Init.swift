// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ProjectFiles

struct Init: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "init",
        abstract: "Create a project: a configuration, a runbook and its test.",
        discussion: """
            The project runs without a host. If one of its files exists, nothing is written.

            Exit status: 0 on success, 1 if a file exists or cannot be written.
            """
    )

    @Argument(help: "The project's directory, which is created if necessary.")
    var directory = "."

    func validate() throws {
        guard !self.directory.isEmpty else {
            throw ValidationError("the directory's name is empty")
        }
    }

    func run() throws {
        let prefix = self.directory == "." ? "" : self.directory + (self.directory.hasSuffix("/") ? "" : "/")
        let files = StarterProject.files.map { (path: prefix + $0.path, text: $0.text) }
        let existing = files.map(\.path).filter(NewFile.exists)
        guard existing.isEmpty else {
            Terminal.printMessage("nothing was written, because these files exist: \(existing.joined(separator: ", "))")
            Terminal.printMessage("help: name another directory, or add a runbook with 'selfheal new NAME'")
            throw ExitCode.negativeResult
        }
        for file in files {
            do throws(TextFile.Problem) {
                try NewFile.createDirectory(TextFile.directory(of: file.path))
                try NewFile.create(file.path, file.text)
            } catch {
                Terminal.printMessage("\(file.path) was not written: \(error.reason)")
                throw ExitCode.negativeResult
            }
            Terminal.output(file.path)
        }
        let place = prefix.isEmpty ? "" : "in \(self.directory), "
        Terminal.printMessage("next: \(place)run 'selfheal run runbooks/hello.yaml' and 'selfheal test'")
    }
}
