// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunCore
import RunVocabulary

/// Replays a recorded run through the same machine that live runs use.
///
/// It reports where today's rules differ from the stored decisions, and each record that does not follow from its own.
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
        self.machine = recording.newMachine
        var open = PendingRequests()

        for (index, event) in recording.events.enumerated() {
            let record = index + 1
            if let difference = recording.difference, difference.record == record {
                self.add(Difference(record: record, text: difference.text))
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
