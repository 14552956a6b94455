// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunCore
import RunVocabulary

/// Replays a recorded run through the same machine that live runs use.
///
/// A journal stores events and not decisions, but nearly every record results from a decision, such as a sent command
/// or an answered probe. If a record does not follow from the current decisions, this engine decides differently from
/// the one that recorded it.
package struct Replay: Sendable {
    /// A record at which the replay differs.
    package struct Difference: Hashable, Sendable {
        package let record: Int
        package let text: String
    }

    /// The number of differences to report.
    ///
    /// After a divergence all later records differ, so the first few are enough.
    private static let differenceLimit = 5

    package private(set) var steps: [ReplayStep] = []
    package private(set) var differences: [Difference] = []
    package private(set) var machine: RunMachine
    package let recording: Recording

    package init(_ recording: Recording) {
        self.recording = recording
        self.machine = RunMachine(binding: recording.binding)
        var open = PendingRequests()
        let mismatch = VoteMismatch.first(in: recording.events, of: recording.binding)
        for (index, event) in recording.events.enumerated() {
            let record = index + 1
            if let mismatch, mismatch.record == record {
                self.add(Difference(record: record, text: mismatch.message))
                return
            }
            if let complaint = open.complaint(about: event, wakeAt: self.machine.wakeAt) {
                self.add(Difference(record: record, text: complaint))
            }
            let effects: [RunEffect]
            do {
                effects = try self.machine.handle(event)
            } catch {
                self.add(Difference(record: record, text: error.message))
                return
            }
            open.take(event, effects)
            self.steps.append(
                ReplayStep(
                    record: record,
                    at: event.moment.elapsed(since: recording.start),
                    event: event,
                    decisions: effects.compactMap { Decision($0) }
                )
            )
        }
        self.compareEnds()
    }

    private mutating func compareEnds() {
        let now = self.machine.outcome?.rawValue
        guard now != self.recording.outcome else {
            return
        }
        let text = "the recorded outcome is \(self.recording.outcome ?? "none"), but the replay's is \(now ?? "none")"
        self.add(Difference(record: self.recording.events.count, text: text))
    }

    private mutating func add(_ difference: Difference) {
        if self.differences.count < Self.differenceLimit {
            self.differences.append(difference)
        }
    }

    /// Whether the record holds a whole run.
    package var isWhole: Bool {
        self.recording.outcome != nil
    }
}
