// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import Testing

@Suite struct StepKeyTests {
    private let key = StepKey("undo/roll[12]/repair/start#2#retry1")

    @Test func `a key has parts`() {
        #expect(self.key.parts.map(\.name) == ["undo", "roll", "repair", "start"])
        #expect(self.key.parts.map(\.index) == [nil, 12, nil, nil])
        #expect(self.key.stepName == StepName("start") && self.key.list == "undo/roll[12]/repair/")
        #expect(
            self.key.iteration == StepKey("undo/roll[12]") && self.key.iteration?.withoutTurn == StepKey("undo/roll")
        )
        #expect(self.key.isUndo && self.key.withoutUndo.firstAttempt == StepKey("roll[12]/repair/start#2"))
    }

    @Test func `a step is not part of another whose name it begins with`() {
        #expect(StepKey("roll[1]/stop").isPart(of: StepKey("roll")) && !StepKey("rolled").isPart(of: StepKey("roll")))
        #expect(!StepKey("roll#2").isPart(of: StepKey("roll")) && StepKey("roll#2").isWithin(StepKey("roll")))
    }

    @Test func `iterations are ordered by their numbers`() {
        let (ninth, tenth) = (StepKey("roll[9]/start"), StepKey("roll[10]/stop"))
        #expect(ninth.isInIteration(before: tenth) && !tenth.isInIteration(before: ninth))
        #expect(
            !ninth.isInIteration(before: StepKey("roll[9]/stop"))
                && !ninth.isInIteration(before: StepKey("other[10]/stop"))
        )
    }
}
