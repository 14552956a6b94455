// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
package import RunVocabulary
import Synchronization

/// Keeps the newest masked output of a run's commands until their ends are journaled.
///
/// Readers take copies, so neither their number nor their speed affects the run or the memory.
package final class RecentOutput: Sendable {
    package struct Streams: Sendable {
        package let standardOutput: String
        package let standardError: String
        /// Whether earlier output has been dropped.
        package let isPartial: Bool
    }

    /// The size of each stream, unless the command keeps less.
    private static let limit = OutputLimit.standard

    private struct Entry {
        var streams: [[UInt8]] = [[], []]
        var isPartial = false
    }

    private let entries = Mutex<[EffectID: Entry]>([:])

    package init() {}

    package var all: [EffectID: Streams] {
        self.entries.withLock { $0 }.mapValues { entry in
            let texts = entry.streams.map { String(decoding: $0, as: UTF8.self) }
            return Streams(standardOutput: texts[0], standardError: texts[1], isPartial: entry.isPartial)
        }
    }

    func append(_ text: String, of act: Action, isError: Bool) {
        let (index, limit) = (isError ? 1 : 0, min(Self.limit, act.outputLimit))
        self.entries.withLock { entries in
            var entry = entries.removeValue(forKey: act.effect) ?? Entry()
            entry.streams[index] += text.utf8
            if entry.streams[index].count > limit {
                entry.streams[index] = Array(entry.streams[index].lastLines(within: limit))
                entry.isPartial = true
            }
            entries[act.effect] = entry
        }
    }

    func remove(_ effect: EffectID) {
        self.entries.withLock { $0[effect] = nil }
    }
}
