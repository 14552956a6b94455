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
            case "psql": self.sessionFunctions.first { name in arguments.contains { $0.contains(name + "(") } }
            default: self.fileChangers.contains(program) ? arguments.first(where: self.isLasting) : nil
            }
        return argument.map { (.changes, $0) }
    }

    /// Whether a word is an absolute path outside the places where a read keeps its own temporary files.
    private static func isLasting(_ word: String) -> Bool {
        word.hasPrefix("/") && !["/tmp", "/dev/", "/run/", ".tmp", ".lock", "scratch"].contains { word.contains($0) }
    }
}
