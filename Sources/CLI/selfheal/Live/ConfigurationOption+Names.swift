// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ProjectFiles
import RunVocabulary
import RunbookSource
import SelfhealConfiguration

extension ConfigurationOption {
    /// Returns the file for an argument that is a runbook's file or name, or exits with status 2.
    func runbookPath(for argument: String) throws -> String {
        guard RunbookNames.isName(argument) else {
            return argument
        }
        var listed: [String] = []
        if TextFile.exists(self.resolvedPath) {
            // Without the list, another file with that name could be taken, so a broken configuration ends the command.
            let configuration = try self.loadForSocket() ?? self.loadForReading()
            listed = (configuration.watchedRunbooks + configuration.manualRunbooks).map(\.value)
        }
        do {
            let path = try RunbookNames.path(
                of: argument,
                listed: listed,
                project: TextFile.directory(of: self.resolvedPath)
            )
            Terminal.printMessage("using \(path.printable)")
            return path
        } catch {
            Terminal.printMessage(error.reason.printableLines)
            throw ExitCode.askedWrongly
        }
    }
}
