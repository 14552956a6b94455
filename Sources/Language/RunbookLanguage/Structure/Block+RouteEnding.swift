// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource

/// Reads how the steps of a failure route end.
extension [Block] {
    /// Marks the last step of each branch that says how it ends, and removes `next: continue`, which names no step.
    ///
    /// A step says so if it ends the run, jumps, decides whether to go on, or keeps a value for later steps.
    mutating func markEndings(readsContinue: Bool) -> (areAllStated: Bool, continues: Bool) {
        switch self.last {
        case .step(var step)?:
            defer { self[self.count - 1] = .step(step) }
            let branches = [
                step.then.markEndings(readsContinue: readsContinue),
                step.otherwise.markEndings(readsContinue: readsContinue),
            ]
            let isOwn = readsContinue && step.own.next?.value == "continue"
            step.endsRoute =
                switch step.verb?.value {
                case .choose? where !step.then.isEmpty: isOwn || branches.allSatisfy(\.areAllStated)
                case .finish?, .choose?, .approve?, .confirm?, .set?: true
                default: step.own.next != nil
                }
            step.own.next = isOwn ? nil : step.own.next
            return (step.endsRoute, isOwn || branches.contains(where: \.continues))
        case .group(let title, var blocks, let defaults)?:
            defer { self[self.count - 1] = .group(title: title, blocks, defaults) }
            return blocks.markEndings(readsContinue: readsContinue)
        case nil: return (false, false)
        }
    }
}
