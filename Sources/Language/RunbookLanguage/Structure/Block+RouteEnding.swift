// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource

/// Reads how the steps of a failure route end.
extension [Block] {
    /// Removes `next: continue` from the last step, since it names no step, and returns whether it was there.
    mutating func removeFinalContinue() -> Bool {
        switch self.last {
        case .step(var step)?:
            let isInBranch = [step.then.removeFinalContinue(), step.otherwise.removeFinalContinue()].contains(true)
            let isOwn = step.own.next?.value == "continue"
            step.own.next = isOwn ? nil : step.own.next
            self[self.count - 1] = .step(step)
            return isOwn || isInBranch
        case .group(let title, var blocks, let defaults)?:
            defer { self[self.count - 1] = .group(title: title, blocks, defaults) }
            return blocks.removeFinalContinue()
        case nil: return false
        }
    }

    /// Whether the last step ends the run, jumps, decides whether to go on, or keeps a value for later steps.
    var statesEnding: Bool {
        switch self.last {
        case .step(let step)?:
            switch step.verb?.value {
            case .choose? where !step.then.isEmpty: step.then.statesEnding || step.otherwise.statesEnding
            case .finish?, .choose?, .approve?, .confirm?, .set?: true
            default: step.own.next != nil
            }
        case .group(_, let blocks, _)?: blocks.statesEnding
        case nil: false
        }
    }
}
