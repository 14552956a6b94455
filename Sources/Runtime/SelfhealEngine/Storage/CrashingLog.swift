// Selfheal
// SPDX-License-Identifier: Apache-2.0

#if DEBUG
import Glibc
import RunCore
import RunExecutor
import RunVocabulary

/// Kills this process at a given record, or at every step, for the crash tests.
///
/// Release builds do not contain this type.
struct CrashingLog: RunLog {
    /// Names a record; the process dies when that record is durable, before any of its effects start.
    static let variable = "SELFHEAL_CRASH_AFTER_RECORD"
    /// Names a directory; the process dies once after each step starts, and once before its result is journaled.
    ///
    /// Each crash leaves a file there, so that the next process gets past it.
    static let stepsVariable = "SELFHEAL_CRASH_AT_EVERY_STEP"

    private let log: any RunLog
    private let record: Int64?
    private let directory: String?

    /// Returns `log` unchanged, unless the environment requests a crash.
    static func around(_ log: any RunLog) -> any RunLog {
        let record = getenv(Self.variable).flatMap { Int64(String(cString: $0)) }
        let directory = getenv(Self.stepsVariable).map { String(cString: $0) }
        guard record != nil || directory != nil else {
            return log
        }
        return CrashingLog(log: log, record: record, directory: directory)
    }

    func append(_ entries: [JournalEntry], to run: RunID, from sequence: Int64, update: RunStatus?) async throws {
        var (started, ended): ([String], [String]) = ([], [])
        for effect in entries.flatMap(\.effects) {
            switch effect {
            case .note(.entered(let step, _, _)): started.append("start \(step)")
            case .note(.left(let step, _, _)): ended.append("end \(step)")
            default: break
            }
        }
        self.crashOnce(at: ended)
        try await self.log.append(entries, to: run, from: sequence, update: update)
        self.crashOnce(at: started)
        if let record = self.record, (sequence..<sequence + Int64(entries.count)).contains(record) {
            kill(getpid(), SIGKILL)
        }
    }

    /// Kills this process, unless earlier ones have died at all these points.
    private func crashOnce(at points: [String]) {
        guard let directory = self.directory else {
            return
        }
        let files = points.map { point in
            open("\(directory)/\(String(point.map { $0 == "/" ? "." : $0 }))", O_CREAT | O_EXCL | O_WRONLY, 0o600)
        }
        if files.contains(where: { $0 >= 0 }) {
            kill(getpid(), SIGKILL)
        }
    }
}
#endif
