// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Selects the readings and choices with which a retry compares its own.
///
/// Those that no change followed are left out: the retry simply makes them again.
extension RetryPlan {
    func trace(before commands: [EarlierWork.Command], adding addedSteps: [String]) -> EarlierWork.Trace {
        let inherited = self.journal.binding.retry?.trace ?? EarlierWork.Trace()
        let changes = commands.filter { $0.state != .repeated }
        func kept(_ own: [String: [String]], _ older: [String: [String]]) -> [String: [String]] {
            older.merging(own) { first, _ in first }.filter { !self.changes(changes, after: $0.key).isEmpty }
        }
        var trace = EarlierWork.Trace()
        trace.guards = kept(self.log.guards, inherited.guards)
        trace.choices = kept(self.log.choices, inherited.choices)
        let entered = Set(inherited.entered).union(self.log.entered.keys)
        trace.entered = entered.filter { !$0.isInside(anyOf: self.finished) }.sorted()
        trace.ended = self.ended
        trace.inputs = inherited.inputs.merging(self.log.finished) { $1 }.filter { self.finished.contains($0.key) }
        trace.confirmed = inherited.confirmed.merging(self.log.confirmed) { $1 }
        trace.addedSteps = Set(inherited.addedSteps + addedSteps).sorted()
        let namesRun = commands.contains { $0.hasRunID == true && $0.state.isCompleted }
        trace.runID = namesRun ? self.log.runID : nil

        let compared = self.journal.binding.plan.comparedSteps
        for place in Set(inherited.readings.keys).union(self.log.readings.keys) {
            // The oldest reading counts for as long as a change of its run is in effect.
            let readings = [inherited.readings[place], self.log.readings[place]].compactMap { reading in
                reading.flatMap {
                    self.assess($0, among: changes, isCompared: compared.contains(StepKey(place).stepName))
                }
            }
            trace.readings[place] =
                self.reusedSecrets(of: self.log.readings[place] ?? inherited.readings[place])
                ?? readings.first(where: \.mayBeAltered) ?? readings.last
        }
        return trace
    }

    /// Returns a reading that has made a secret, marked so that the retry takes it and makes no second one.
    ///
    /// Returns `nil` for any other reading. The mark is removed if the operator has asked to repeat the step.
    private func reusedSecrets(of reading: EarlierWork.Reading?) -> EarlierWork.Reading? {
        guard var reading, reading.results.contains(where: { $0.output?.hidden != nil }) else {
            return nil
        }
        let isRepeated = self.log.entered[reading.place, default: 0] >= self.repeatsFrom
        for (index, result) in reading.results.enumerated() {
            reading.results[index].isBaseline = result.hasSucceeded && !isRepeated
        }
        return reading
    }

    /// The iterations and calls that ran to their end, except those inside one that is skipped whole.
    var ended: [String] {
        self.finished.union(self.journal.binding.retry?.trace?.ended ?? []).union(self.log.finished.keys)
            .filter { !$0.isInside(anyOf: self.finished) }.sorted()
    }

    /// Returns the commands of a step and of the later ones that depend on it; none for a step in a finished block.
    private func changes(_ all: [EarlierWork.Command], after place: String) -> some Collection<EarlierWork.Command> {
        let (time, lane) = (self.log.entered[place] ?? 0, WorkLog.Lane(place: place, target: nil))
        return (place.isInside(anyOf: self.finished) ? [] : all).lazy.filter {
            self.time(of: $0) > time && self.dependence.links(lane, $0.lane)
        }
    }

    /// Returns `nil` if no change followed the reading.
    private func assess(
        _ reading: EarlierWork.Reading,
        among changes: [EarlierWork.Command],
        isCompared: Bool
    ) -> EarlierWork.Reading? {
        let later = Array(self.changes(changes, after: reading.place))
        // The outputs of a call are compared only if the retry enters it and has nothing to send there.
        guard !later.isEmpty, !self.finished.contains(reading.place),
            !self.commands.contains(where: { $0.place.isWithin(reading.place) && !$0.state.isCompleted })
        else {
            return nil
        }
        var reading = reading
        reading.mayBeAltered = later.contains {
            $0.run == reading.run && ($0.state.isCompleted || $0.place.isInside(anyOf: self.finished))
        }
        for (index, result) in reading.results.enumerated() where isCompared {
            // A change that is sent again must be verified against a fresh reading.
            let own = later.filter { result.target == nil || $0.target ?? result.target == result.target }
            let awaited = own.first { $0.effect == .restarts } ?? own.last(where: \.state.isCompleted)
            reading.results[index].isBaseline =
                awaited.map { awaited in
                    !changes.contains {
                        self.endsPrefix($0) && self.time(of: $0) <= self.time(of: awaited)
                            && self.dependence.links($0.lane, awaited.lane)
                    }
                } ?? false
        }
        return reading
    }
}
