// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import KeyTables
import RunSimulator
import RunVocabulary
import RunbookLanguage
import RunbookTesting
import SelfhealConfiguration

struct SchemaCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "schema",
        abstract: "Print the JSON Schema of a file format.",
        discussion:
            "Editors use it to complete and validate YAML. See docs/write-runbooks/editors.md in /usr/share/doc/selfheal or in the sources."
    )

    enum Kind: String, CaseIterable, ExpressibleByArgument {
        case runbook
        case configuration
        case scenario
        case test
    }

    @Argument(help: "The file format.")
    var kind: Kind

    func run() {
        let format: FileFormat =
            switch self.kind {
            case .runbook: .runbook
            case .configuration: .configuration
            case .scenario: .scenario
            case .test: .test
            }
        Terminal.output(format.schema.prettyText)
    }
}
