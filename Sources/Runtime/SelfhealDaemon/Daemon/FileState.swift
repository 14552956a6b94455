// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// How files were when they were last read, so that one edit is read once.
///
/// A state has a line for each file: its path, a tab, and what changes with the file.
struct FileState {
    private var read: String
    /// Another state that may still be in the making: editors write a file in several steps.
    private var seen: String?

    init(_ read: String) {
        self.read = read
    }

    /// Says whether something is different, and has been for two looks.
    mutating func hasSettled(_ state: String) -> Bool {
        guard state != self.read else {
            self.seen = nil
            return false
        }
        guard state == self.seen else {
            self.seen = state
            return false
        }
        self.seen = nil
        self.read = state
        return true
    }

    /// After reading there may be other files to wait for, which is no change of any of them.
    mutating func adopt(_ state: String) {
        let before = Self.marks(of: self.read)
        if Self.marks(of: state).allSatisfy({ path, mark in before[path].map { $0 == mark } ?? true }) {
            self.read = state
        }
    }

    private static func marks(of state: String) -> [Substring: Substring] {
        var marks: [Substring: Substring] = [:]
        for line in state.split(separator: "\n") {
            let tab = line.firstIndex(of: "\t") ?? line.startIndex
            marks[line[..<tab]] = line[tab...]
        }
        return marks
    }
}
