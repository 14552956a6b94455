// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// Selects the lines of a log that explain why a server exited.
enum LogExcerpt {
    /// One of the first lines of each Kafka process.
    static let kafkaStart = "Registered signal handlers for"

    private static let errorLines = 3
    private static let lastLines = 2
    /// In Unicode scalars, because one character can have any number of them.
    private static let lineLength = 240
    private static let errorWords = [
        "ERROR", "FATAL", "CRITICAL", "PANIC", "Exception", "Error:", "[emerg]", "fatal:", "fatal error:", "panic:",
        "panicked at",
    ]
    private static let jobWords = ["Starting ", "Started ", "Stopping ", "Stopped ", "Failed to start "]

    /// Returns the last errors and the very end as one line, without stack frames and control characters.
    ///
    /// A server prints many lines while it shuts down, so the end alone seldom has the cause.
    static func text(of log: String) -> String {
        let lines = self.lines(of: log)
        // An error that repeats differs only in its time and its counters.
        var seen: Set<String> = []
        let kept = lines.indices.reversed().filter {
            !self.isError(lines[$0]) || seen.insert(String(lines[$0]).filter { !$0.isNumber }).inserted
        }
        let errors = kept.filter { self.isError(lines[$0]) }
        return Set(errors.prefix(self.errorLines)).union(kept.prefix(self.lastLines)).sorted()
            .map { self.shortened(lines[$0]) }.joined(separator: " | ")
    }

    /// Returns a log without the lines of the running process, if systemd has marked the end of the one before it.
    static func beforeLastStart(_ log: String) -> String {
        let lines = log.split(whereSeparator: \.isNewline)
        return lines.lastIndex(where: self.isEnd).map { lines[...$0].joined(separator: "\n") } ?? log
    }

    /// Returns the line that can explain a SIGKILL; the other errors of a killed process did not end it.
    static func causeOfKill(in log: String) -> String? {
        self.lines(of: log).last { $0.contains("OutOfMemoryError") }.map(self.shortened)
    }

    /// Returns the last error, or else the last line.
    static func cause(in log: String) -> String? {
        let lines = self.lines(of: log)
        return (lines.last(where: self.isError) ?? lines.last).map(self.shortened)
    }

    /// Returns whether the log has a line of the last process, and not only systemd's.
    static func hasOwnOutput(in log: String) -> Bool {
        self.lines(of: log).contains { !self.isOfSystemd($0) }
    }

    /// Returns whether systemd was asked to stop the last process, which logged no error, so that the log explains nothing.
    static func showsPlainStop(_ log: String) -> Bool {
        let job = log.split(whereSeparator: \.isNewline).last {
            self.jobWords.contains(where: $0.hasPrefix) && $0.hasSuffix(".")
        }
        return job?.hasPrefix("Stop") == true && !self.lines(of: log).contains(where: self.isError)
    }

    /// Returns the lines of the last process, without stack frames, and without systemd's own unless there are no others.
    private static func lines(of log: String) -> [Substring] {
        let all = log.plainOutput.split(whereSeparator: \.isNewline).filter { line in
            let words = line.drop(while: \.isWhitespace)
            let isFrame = line.first?.isWhitespace == true && (words.hasPrefix("at ") || words.hasPrefix("... "))
            return !words.isEmpty && !isFrame && !self.isAboutUnitFile(line)
        }
        guard let last = all.lastIndex(where: { !self.isOfSystemd($0) }) else {
            return all
        }
        let later = all[last...].drop { !self.isEnd($0) }.drop { !$0.hasPrefix("Start") }
        guard !later.contains(where: self.isEnd) else {
            // A later process has ended without any output.
            return Array(later)
        }
        let first = all[...last].lastIndex { self.isEnd($0) || $0.contains(self.kafkaStart) }
        return all[(first ?? 0)...last].filter { !self.isOfSystemd($0) }
    }

    private static func isEnd(_ line: Substring) -> Bool {
        self.isOfSystemd(line) && !line.hasPrefix("Start") && !line.hasPrefix("Stopping")
    }

    /// Whether systemd reports a change of a unit's state, as opposed to the reason that a program did not start.
    private static func isOfSystemd(_ line: Substring) -> Bool {
        let words = line.split(separator: " ", maxSplits: 4)
        return words[0].hasSuffix(".service:") && !line.contains("Failed to ") && !line.contains("Failed at step")
            || self.jobWords.contains { line.hasPrefix($0) } && line.hasSuffix(".")
    }

    /// Whether it is a remark on a line of the unit's file, which systemd repeats whenever it reads that file.
    private static func isAboutUnitFile(_ line: Substring) -> Bool {
        let place = line.prefix { $0 != " " }
        return place.hasPrefix("/") && place.contains("/systemd/") && place.hasSuffix(":")
            && place.dropLast().last?.isNumber == true
    }

    private static func isError(_ line: Substring) -> Bool {
        self.errorWords.contains { line.contains($0) }
    }

    private static func shortened(_ line: Substring) -> String {
        let scalars = String(line.map { $0 == "\t" ? " " : $0 }).maskingCredentials.printable.unicodeScalars
        let kept = String(String.UnicodeScalarView(scalars.prefix(self.lineLength)))
        return scalars.count > self.lineLength ? kept + "…" : kept
    }
}
