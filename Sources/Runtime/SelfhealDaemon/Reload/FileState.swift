// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Detects changes to watched files, so that each edit is read once.
///
/// A state has one line per file, with its path, a tab and its change marker.
struct FileState {
    private var read: String
    /// A new state that may be incomplete, because editors write a file in several steps.
    private var seen: String?

    init(_ read: String) {
        self.read = read
    }

    /// Returns whether the state has changed and has been stable for two checks.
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

    /// Updates the set of watched files after a reload, without treating that as a change.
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
