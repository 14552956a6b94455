// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The `service` probe's sentence about a process that has exited, which is shortened only by whole lines of its log.
struct ServiceCause {
    private static let lead = "; its log ends: "

    let state: Substring
    /// The last errors and the end of the log, oldest first.
    private(set) var lines: [Substring] = []

    init(_ text: String) {
        let lead = text.firstRange(of: Self.lead)
        self.state = text[..<(lead?.lowerBound ?? text.endIndex)]
        self.lines = lead.map { text[$0.upperBound...].split(separator: " | ") } ?? []
    }

    var log: String { self.lines.joined(separator: " | ") }
    var text: String { self.lines.isEmpty ? String(self.state) : "\(self.state)\(Self.lead)\(self.log)" }

    /// Leaves out the lines that an earlier failure has logged.
    ///
    /// Only its time identifies a line, because a process that fails for the same reason repeats the words.
    mutating func removeLines(of earlier: Self) {
        self.lines.removeAll { earlier.lines.contains($0) && Self.hasTime($0) }
    }

    /// Leaves out the lines that are only information, as those of a clean shutdown.
    mutating func removeRoutineLines() {
        self.lines.removeAll { $0.contains(" INFO ") || $0.hasPrefix("INFO ") }
    }

    /// Leaves out routine lines and then the oldest, until it fits or one line remains.
    mutating func shorten(until fits: (Self) -> Bool) {
        if !fits(self) {
            self.removeRoutineLines()
        }
        while !fits(self), self.lines.count > 1 {
            self.lines.removeFirst()
        }
    }

    private static func hasTime(_ line: Substring) -> Bool {
        String(line.map { $0.isNumber ? "0" : $0 }).contains("00:00:00")
    }
}
