// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Failover

/// The parts of the questions that a failover or a planned move asks its approvers.
struct MoveQuestion {
    let found: Assessment
    let isPlanned: Bool
    let hasTestClient: Bool

    /// The words that follow the source's name.
    var situation: String {
        let target = self.found.direction.target
        if self.found.isHandedOver {
            return "was fenced by a move that stopped halfway"
        } else if self.isPlanned {
            return self.found.isMirrored ? "is mirrored to \(target)" : "has new records that \(target) lacks"
        }
        return self.found.isSourceServing ? "is serving" : "takes no writes from Selfheal"
    }

    var risks: [String] {
        (self.isPlanned || self.found.isMirrored ? [] : [self.found.direction.missingCopy])
            + self.found.risks.map(\.text)
    }

    var siteRisks: [String] {
        self.found.risks.filter { !$0.kind.concernsCopying }.map(\.text)
    }

    var notes: [String] {
        self.found.notes + [self.found.uncopied?.text(of: self.found.direction.target)].compactMap { $0 }
    }

    func findings(_ loss: Loss) -> String {
        let isLocked = self.found.lock != nil
        // Only the last question before the fence accepts skipped records.
        let skips = loss.skips.lines(withBounds: self.isPlanned ? isLocked : !self.found.isSourceServing)
        // A planned move waits for the copy, so only the faults of a mirror that should already run are news.
        let risks = self.isPlanned && (!self.found.isMirrored || isLocked) ? self.siteRisks : self.risks
        let bound = loss.allowance.map { " An approval accepts up to \($0) lost records." } ?? ""
        // The loss of a handover is past, and no answer changes it.
        let lost =
            self.found.isHandedOver
            ? [] : [self.found.isSourceServing ? loss.text : "Risk: \(loss.text.replacing("\n", with: " "))\(bound)"]
        let lines = (self.isPlanned ? [] : lost) + skips + risks.map { "Risk: \($0)" } + self.notes
        return lines.isEmpty ? "The checks found no problem." : lines.joined(separator: "\n")
    }

    var clientRisks: String {
        let bypass = "Clients inside \(self.found.direction.source) may bypass the fence and write to it."
        let fence =
            (self.isPlanned ? [] : [bypass]) + (self.hasTestClient ? [] : ["No test_client confirms the fence."])
        return (fence.isEmpty ? "" : "Risk: \(fence.joined(separator: " "))\n")
            + "Risk: Consumers may read some records twice."
    }
}
