// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// The known effects of everyday commands on files, logs and database sessions.
///
/// Each counts only as a change, so that it cannot pass for a reading, which a dry run may send.
enum EverydayChanges {
    private static let fileChangers: Set<String> = ["rm", "unlink", "rmdir", "truncate", "mv", "chmod", "chown"]
    private static let sessionFunctions = ["pg_terminate_backend", "pg_cancel_backend", "pg_promote"]

    static let programs = fileChangers.union(["journalctl", "psql"])

    static func effect(of program: String, _ arguments: [String]) -> (effect: EffectClass, argument: String?)? {
        let argument: String? =
            switch program {
            case "journalctl": arguments.first { $0.hasPrefix("--vacuum-") }
            case "psql":
                arguments.lazy.map(self.code(inSQL:)).compactMap { code in
                    self.sessionFunctions.first { code.contains($0 + "(") }
                }.first
            default: self.fileChangers.contains(program) ? arguments.first(where: self.isLasting) : nil
            }
        return argument.map { (.changes, $0) }
    }

    static func changesFiles(_ program: String, _ paths: [String]) -> Bool {
        self.fileChangers.contains(program) && paths.contains(where: self.isLasting)
    }

    private static let temporaryDirectories: [[Substring]] = [
        ["tmp"], ["dev"], ["run"], ["var", "tmp"], ["var", "run"], ["var", "lock"],
    ]

    /// Whether a path lies in one of the places where programs keep their temporary files.
    static func isTemporary(_ path: String) -> Bool {
        let parts = path.split(separator: "/")
        let isInside =
            self.temporaryDirectories.contains { parts.starts(with: $0) } || parts.contains("scratch")
            || parts.contains { $0.hasSuffix(".tmp") || $0.hasSuffix(".lock") || $0.contains(".tmp.") }
        return isInside && !parts.contains("..")
    }

    private static func isLasting(_ word: String) -> Bool {
        word.hasPrefix("/") && !self.isTemporary(word)
    }

    /// The words with which SQL runs a string.
    private static let stringRunners: Set<Substring> = ["do", "execute", "dblink", "dblink_exec"]

    /// Returns SQL in lowercase, without its blanks, and without its strings and comments if these are only data.
    private static func code(inSQL text: String) -> String {
        let whole = text.lowercased()
        var (code, rest) = ("", whole[...])
        // Escapes and dollar quotes move the end of a string.
        var isCertain = !whole.contains("\\") && !whole.contains("$$") && !whole.contains("/*")
        while let next = rest.popFirst() {
            if next == "'" || next == "\"" {
                let quoted = rest.prefix { $0 != next }
                isCertain = isCertain && quoted.endIndex < rest.endIndex
                code += next == "'" ? " " : quoted
                rest = rest[quoted.endIndex...].dropFirst()
            } else if next == "-", rest.first == "-", !code.isEmpty {
                // At the start, the dashes are those of `--command=`.
                rest = rest.drop { !$0.isNewline }
            } else {
                code.append(next)
            }
        }
        let runsStrings = code.split { !$0.isLetter && $0 != "_" }.contains(where: self.stringRunners.contains)
        return (isCertain && !runsStrings ? code : whole).filter { !$0.isWhitespace }
    }
}
