// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

extension RunMachine {
    /// The nodes that the run waits for, and that an operator may accept as they are.
    package var acceptableNodes: [NodeName] {
        guard self.outcome == nil, self.pause == nil, let obligations = self.knowledge.obligations?.value else {
            return []
        }
        return obligations.awaitedNodes(self.knowledge)
    }

    /// Whether the run only watches, sleeps or waits for an operator, so that it can yield a lock.
    ///
    /// It cannot while a command may be running. Nor can it while it keeps a node stopped or drained, because it would then
    /// have to wait for another run before it could bring that node back.
    package var isOnlyWaiting: Bool {
        let context = self.knowledge
        var isWaiting = context.isPaused || self.awaitsReturns
        var isBusy = context.ledger.all(.held).contains { $0.absences.contains(where: \.isInForce) }
        self.eachStep { step in
            switch step.phase {
            case .watching, .asking, .pausing: isWaiting = true
            case .commanding(let command):
                for lane in command.lanes {
                    switch lane.phase {
                    case .acting, .undecided: isBusy = true
                    case .verifying(let proof, _), .betweenProofs(let proof, _):
                        (isWaiting, isBusy) = (true, isBusy || proof.doubt != nil)
                    case .resting: isWaiting = true
                    case .idle, .queued, .paused, .awaitingClearance, .confirmingStop, .checking, .over, .skippedByHalt:
                        break
                    }
                }
            case .paused, .guarding, .preparing, .probing, .notifying, .looping, .branching, .calling, .over: break
            }
        }
        return isWaiting && !isBusy && self.doubts.isEmpty && context.leftInDoubt.isEmpty
    }
}
