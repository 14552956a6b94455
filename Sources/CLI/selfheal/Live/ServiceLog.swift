// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import RunCore
import RunExecutor
import RunPorts
import RunReports
import RunVocabulary
import SelfhealConfiguration
import SelfhealDaemon
import Synchronization

extension LogSettings.Format: ExpressibleByArgument {}

/// Formats entries of the daemon's log.
struct LogText: Sendable {
    let format: LogSettings.Format
    let usesColour: Bool

    func line(for entry: LogEntry) -> String {
        switch self.format {
        case .json: return entry.json
        case .text:
            let label = entry.level == .trace || entry.level == .debug ? "\(entry.level.rawValue): " : ""
            let line = "\(CalendarText.utc(entry.at))  \(label)\(entry.message.printable)"
            guard self.usesColour, entry.level == .warning || entry.level == .error else {
                return line
            }
            return "\u{1B}[\(entry.level == .error ? 31 : 33)m\(line)\u{1B}[0m"
        }
    }
}

/// Writes the events of a run to the daemon's log.
///
/// They are formatted without blocking the run.
final class ServiceObserver: RunObserver {
    private let run: RunID
    private let log: LogBuffer
    private let timeline: Mutex<Timeline>

    init(run: RunID, log: LogBuffer) {
        self.run = run
        self.log = log
        self.timeline = Mutex(Timeline(of: run))
    }

    func happened(_ event: RunEvent, in run: RunID) {
        self.write { $0.lines(for: event) }
    }

    func decided(_ effect: RunEffect, at moment: Instant, in run: RunID) {
        self.write { $0.lines(for: effect, at: moment) }
    }

    /// Command output is not logged.
    ///
    /// It is in the journal (`selfheal show`).
    func printed(_ output: CommandOutput, in run: RunID) {}

    private func write(_ lines: @escaping @Sendable (inout Timeline) -> [Timeline.Line]) {
        self.log.add { [self] in
            self.timeline.withLock { lines(&$0) }.map { line in
                LogEntry(
                    at: line.at,
                    level: line.weight == .alarm ? .warning : .info,
                    event: "run",
                    message: "\(self.run)  \(line.text)",
                    about: [JSONMember("run", .string(self.run.text))]
                )
            }
        }
    }
}
