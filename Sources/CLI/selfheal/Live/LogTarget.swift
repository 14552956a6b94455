// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
import ProjectFiles
import RunVocabulary
import SelfhealConfiguration
import SelfhealDaemon
import SelfhealEngine
import Synchronization
import SystemIO

/// The log destination: standard output, or a file that may be moved at any time.
///
/// After an external tool rotates the file, the next line creates a new one with the same name, so no signal is needed.
/// If a size limit is set, this class rotates the file itself.
final class LogTarget: Sendable {
    struct Failure: Error {
        let text: String
    }

    /// The settings, locked separately from the file so that changing them never blocks on a disk or a pipe.
    private let settings = Mutex(LogSettings())
    private let file = Mutex<Int32?>(nil)
    private let controls = Mutex<DebugControls?>(nil)
    /// While a rotated file is being compressed, the next rotation waits.
    private let isCompressing = Atomic(false)

    /// Checks that a log can be written with these settings by creating its file.
    static func prepare(_ settings: LogSettings) throws(Failure) {
        guard let path = settings.file else {
            return
        }
        mkdir(TextFile.directory(of: path), 0o750)
        guard let file = self.open(path) else {
            throw Failure(text: "the log cannot be written to '\(path)': \(String(cString: strerror(errno)))")
        }
        close(file)
    }

    func adopt(_ settings: LogSettings) {
        self.settings.withLock { $0 = settings }
    }

    /// Takes the level from an engine's controls, which include changes at run time.
    func follow(_ controls: DebugControls) {
        self.controls.withLock { $0 = controls }
    }

    func write(_ entries: [LogEntry]) {
        let settings = self.settings.withLock { $0 }
        let formatter = LogText(
            format: settings.format,
            usesColour: settings.file == nil && Terminal.usesColour(on: STDOUT_FILENO)
        )
        let level = self.controls.withLock { $0 }?.level ?? settings.level
        let text = entries.filter { level.admits($0.level) }.map { formatter.line(for: $0) + "\n" }.joined()
        guard let path = settings.file else {
            Terminal.write(text, to: STDOUT_FILENO)
            return
        }
        self.file.withLock { file in
            let hasRotated = !self.isCompressing.load(ordering: .acquiring) && Self.rotate(path, settings)
            // Keep writing to the old file until a new one can be opened.
            if !Self.isSame(path, file), let fresh = Self.open(path) {
                _ = file.map(close)
                file = fresh
                if hasRotated, settings.compresses {
                    self.compress("\(path).1")
                }
            }
            Terminal.write(text, to: file ?? STDOUT_FILENO)
        }
    }

    /// Replaces a file with `PATH.gz` in the background.
    private func compress(_ path: String) {
        self.isCompressing.store(true, ordering: .releasing)
        Task {
            if let problem = await SystemProgram.run("gzip", ["-f", path.absolutePath]) {
                let text = "'\(path)' stays uncompressed: \(problem)"
                self.write([LogEntry(at: SystemWallClock().now, level: .warning, event: "log_rotation", message: text)])
            }
            self.isCompressing.store(false, ordering: .releasing)
        }
    }

    /// Rotates a full file to `PATH.1`, moves `PATH.1` to `PATH.2` and so on, and deletes the oldest.
    ///
    /// - Returns: Whether the file was rotated.
    private static func rotate(_ path: String, _ settings: LogSettings) -> Bool {
        var status = stat()
        guard let limit = settings.limitBytes, stat(path, &status) == 0, status.st_size >= limit else {
            return false
        }
        for suffix in ["", ".gz"] {
            unlink("\(path).\(settings.backups)\(suffix)")
            for number in (1..<settings.backups).reversed() {
                rename("\(path).\(number)\(suffix)", "\(path).\(number + 1)\(suffix)")
            }
        }
        return rename(path, "\(path).1") == 0
    }

    private static func open(_ path: String) -> Int32? {
        let file = Glibc.open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0o640)
        return file < 0 ? nil : file
    }

    private static func isSame(_ path: String, _ file: Int32?) -> Bool {
        var (named, open) = (stat(), stat())
        guard let file, stat(path, &named) == 0, fstat(file, &open) == 0 else {
            return false
        }
        return named.st_ino == open.st_ino && named.st_dev == open.st_dev
    }
}

extension LogSettings.Level {
    fileprivate func admits(_ level: LogEntry.Level) -> Bool {
        switch self {
        // Debug and trace entries are created only while their level is on.
        case .trace, .debug, .info: true
        case .warning: level == .warning || level == .error
        case .error: level == .error
        }
    }
}
