// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ProjectFiles
import RunPlan
import RunVocabulary
import RunbookSource

extension RunbookFile {
    /// The exit status of a command that needs a plan and has none.
    var failure: ExitCode {
        self.isUnreadable ? .askedWrongly : .negativeResult
    }

    /// Loads a plan, or prints the diagnostics and exits with status 1.
    ///
    /// They go to standard error, or are the JSON output.
    static func loadOrExit(_ path: String, _ format: OutputFormat = .text) throws -> Plan {
        try self.load(path).planOrExit(format)
    }

    func planOrExit(_ format: OutputFormat = .text) throws -> Plan {
        guard let plan = self.plan else {
            switch format {
            case .text: Terminal.printDiagnostics(self.diagnostics, in: self.files)
            case .json:
                let diagnostics = JSONMember("diagnostics", .array(self.diagnostics.map(\.json)))
                Terminal.output(JSON.object([JSONMember("proved", .bool(false)), diagnostics]).prettyText)
            }
            throw self.failure
        }
        return plan
    }
}
