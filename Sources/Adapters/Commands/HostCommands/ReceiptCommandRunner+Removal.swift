// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CommandReceipts
package import RunActions
package import RunPlan
import RunVocabulary

extension ReceiptCommandRunner {
    /// Removes the output of a command that has ended from its receipt, and returns whether the host has confirmed that.
    ///
    /// It tries for as long as it would to stop a command.
    package func removeOutput(of act: Action, on node: Node?) async -> Bool {
        guard act.repeating != .never, (try? await self.wasSentWithoutReceipt(act)) != true else {
            return true
        }
        guard let place = try? self.place(of: node) else {
            return false
        }
        var act = act
        act.holdsSecrets = true
        let (end, silence) = (ContinuousClock.now + self.timeLimit.stop, LiveStreams(of: act.effect) { _ in })
        var pause = Backoff(longest: .seconds(5))
        repeat {
            let answer = await self.askOnce(act, at: place, attaching: false, until: .seconds(10), showing: silence)
            if case .report(let report) = answer, !report.isUndecided {
                switch report.answer {
                case .done, .never, .doubt(.restarted), .doubt(.endNotRecorded): return true
                default: return false
                }
            }
        } while await pause.rest() && ContinuousClock.now < end
        return false
    }
}
