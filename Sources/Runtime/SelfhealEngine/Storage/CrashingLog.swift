// Selfheal
// SPDX-License-Identifier: Apache-2.0

#if DEBUG
import Glibc
import RunCore
import RunPorts
import RunVocabulary

/// Kills this process right after a given record is durable, before any of its effects start.
///
/// The crash tests select the record with ``variable``. Release builds do not contain this type.
struct CrashingLog: RunLog {
    static let variable = "SELFHEAL_CRASH_AFTER_RECORD"

    private let log: any RunLog
    private let record: Int64

    /// Returns `log` unchanged, unless the environment requests a crash.
    static func around(_ log: any RunLog) -> any RunLog {
        guard let text = getenv(Self.variable), let record = Int64(String(cString: text)) else {
            return log
        }
        return CrashingLog(log: log, record: record)
    }

    func append(_ events: [RunEvent], to run: RunID, from sequence: Int64, update: RunStatus?) async throws {
        try await self.append(events, causing: events.map { _ in [] }, to: run, from: sequence, update: update)
    }

    func append(
        _ events: [RunEvent],
        causing effects: [[RunEffect]],
        to run: RunID,
        from sequence: Int64,
        update: RunStatus?
    ) async throws {
        try await self.log.append(events, causing: effects, to: run, from: sequence, update: update)
        if (sequence..<sequence + Int64(events.count)).contains(self.record) {
            kill(getpid(), SIGKILL)
        }
    }
}
#endif
