// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Glibc
import KeyTables
import LanguageServer
import ProjectFiles
import RunSimulator
import RunVocabulary
import RunbookEditor
import RunbookLanguage
import RunbookSource
import RunbookTesting
import RunbookYAML
import SelfhealConfiguration
import SelfhealEngine

struct LSP: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "lsp",
        abstract: "Run the language server on standard input and output.",
        discussion:
            "Editors start this command. For the setup, see docs/write-runbooks/editors.md in /usr/share/doc/selfheal or in the sources."
    )

    @Flag(help: "Ignored. Some editors pass it.")
    var stdio = false

    func run() throws {
        var server = LanguageServer(
            LanguageServer.Configuration(
                version: Selfheal.version,
                languages: Self.languages(),
                page: { verb in
                    SharedFiles.read("docs/language/\(verb).md").map { String(decoding: $0, as: UTF8.self) }
                },
                knowsZone: SystemZones.knows,
                read: { path in
                    guard case .success(let bytes) = TextFile.readStored(path) else {
                        return nil
                    }
                    return SourceFile(path: path, text: String(decoding: bytes, as: UTF8.self))
                }
            )
        )
        var framing = MessageFraming()
        var buffer = [UInt8](repeating: 0, count: 64 * 1024)
        while let count = Self.read(into: &buffer) {
            for frame in framing.feed(buffer[..<count]) {
                for message in server.handle(frame) {
                    Self.send(message)
                }
                if let status = server.exitStatus {
                    throw ExitCode(status)
                }
            }
            // Analyze a burst of keystrokes once, after all of it has arrived.
            guard !Self.hasMore else {
                continue
            }
            for message in server.publishDiagnostics() {
                Self.send(message)
            }
        }
        // The editor disconnected without sending `exit`.
        throw ExitCode.negativeResult
    }

    private static func languages() -> EditorLanguages {
        EditorLanguages(
            runbook: RunbookGrammar(.runbook),
            others: [
                .configuration: EditorLanguages.Other(
                    grammar: RunbookGrammar(.configuration),
                    features: .configuration,
                    check: { document in
                        // Errors in its other files are shown when those are opened.
                        let loaded = SelfhealConfiguration.load(
                            document,
                            from: .here,
                            baseDirectory: TextFile.directory(of: document.file.path),
                            leavingOutIncompleteChannels: true
                        )
                        // Opening a file must not send credentials to the servers that it names.
                        return loaded.diagnostics.filter {
                            $0.span.path == document.file.path && !loaded.isAboutExternalValue($0)
                        }
                    }
                ),
                .scenario: EditorLanguages.Other(
                    grammar: RunbookGrammar(.scenario),
                    features: .runbook,
                    check: { document in
                        let mistakes = document.root.map { ScenarioReader.read($0).diagnostics } ?? []
                        return (document.diagnostics + mistakes).inSourceOrder()
                    }
                ),
                // Only `selfheal check` validates test names against the runbook, because that needs to read files.
                .tests: EditorLanguages.Other(
                    grammar: RunbookGrammar(.test),
                    features: .runbook,
                    check: { document in
                        let mistakes = document.root.map { TestFileReader.read($0).diagnostics } ?? []
                        return (document.diagnostics + mistakes).inSourceOrder()
                    }
                ),
            ]
        )
    }

    private static func read(into buffer: inout [UInt8]) -> Int? {
        while true {
            let count = buffer.withUnsafeMutableBytes { Glibc.read(STDIN_FILENO, $0.baseAddress, $0.count) }
            if count < 0, errno == EINTR { continue }
            return count > 0 ? count : nil
        }
    }

    private static var hasMore: Bool {
        var input = pollfd(fd: STDIN_FILENO, events: Int16(POLLIN), revents: 0)
        return poll(&input, 1, 0) > 0 && input.revents & Int16(POLLIN) != 0
    }

    private static func send(_ message: JSON) {
        Terminal.write(MessageFraming.frame(message), to: STDOUT_FILENO)
    }
}
