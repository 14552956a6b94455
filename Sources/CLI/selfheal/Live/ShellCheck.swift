// Selfheal
// SPDX-License-Identifier: Apache-2.0

import FoundationEssentials
import ProjectFiles
import RunVocabulary
import RunbookLanguage
import RunbookSource
import Subprocess

/// Runs ShellCheck on a runbook's scripts, and places its findings at the runbook's lines.
enum ShellCheck {
    struct Failure: Error {
        let text: String
    }

    private struct Output: Decodable {
        let comments: [Comment]
    }

    private struct Comment: Decodable {
        let line: Int
        let column: Int
        let endLine: Int
        let endColumn: Int
        let code: Int
        let message: String
    }

    private static let outputLimit = 4 << 20

    static func diagnostics(of runbook: RunbookFile) async throws(Failure) -> [Diagnostic] {
        var found: [Diagnostic] = []
        for (script, shell) in runbook.shellScripts {
            found += try await self.comments(on: script.text, shell: shell).map { comment in
                let start = self.offset(comment.line, comment.column, in: script.text)
                let end = max(start, self.offset(comment.endLine, comment.endColumn, in: script.text))
                return Diagnostic(
                    code: Diagnostic.Code(475),
                    severity: .warning,
                    // A script from a file is placed at its path.
                    message: "SC\(comment.code), line \(comment.line) of the script: \(comment.message)",
                    span: script.span(of: start..<end),
                    help:
                        "see https://www.shellcheck.net/wiki/SC\(comment.code), or write '# shellcheck disable=SC\(comment.code)' above it"
                )
            }
        }
        return found
    }

    private static func comments(on script: String, shell: String) async throws(Failure) -> [Comment] {
        do {
            let result = try await Subprocess.run(
                .name("shellcheck"),
                // The variables of `env` and the files that a script sources are not in its text.
                arguments: ["--format=json1", "--shell=\(shell)", "--exclude=SC1090,SC1091,SC2153,SC2154", "-"],
                input: .string(script),
                output: .bytes(limit: self.outputLimit),
                error: .discarded
            )
            return try JSONDecoder().decode(Output.self, from: Data(result.standardOutput)).comments
        } catch let error as SubprocessError where error.code == .executableNotFound {
            throw Failure(text: "'shellcheck' is not on the PATH; install it, or leave out --shellcheck")
        } catch {
            throw Failure(text: "'shellcheck' gave no usable result; version 0.7 or later is needed")
        }
    }

    /// Returns the UTF-8 offset of a line and a column, both counted in characters from one.
    private static func offset(_ line: Int, _ column: Int, in text: String) -> Int {
        let lines = text.unicodeScalars.split(separator: "\n", omittingEmptySubsequences: false)
        let before = lines.prefix(max(line - 1, 0)).reduce(0) { $0 + String($1).utf8.count + 1 }
        let within = lines.dropFirst(max(line - 1, 0)).first.map { String($0.prefix(max(column - 1, 0))).utf8.count }
        return min(before + (within ?? 0), text.utf8.count)
    }
}
