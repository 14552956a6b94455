// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

/// The number of nodes that a batch or a loop may take down at once.
enum BatchLimit {
    /// For brokers and the members of a quorum.
    case oneMember
    case allButOne(selection: String, size: Int)

    /// Returns a warning if the count that is written under `key` exceeds the limit.
    func warning(
        _ code: Diagnostic.Code,
        _ step: StepSyntax,
        _ effect: EffectClass,
        key: String,
        _ count: Spanned<CountSyntax>
    ) -> Diagnostic? {
        guard NodeTurn(during: effect).nextViolates(.fewAtOnce, inSameBatch: self.isExceeded(by: count.value.count))
        else {
            return nil
        }
        let (nodes, help) =
            switch self {
            case .oneMember: ("several members", "1; stopping several members at once can break the quorum")
            case .allButOne(let selection, let size):
                (
                    "\(size) of \(size) nodes of '\(selection)'",
                    "1 or a share such as 50%; if the outage is intended, write 'assume: { full_stop: [\(selection)] }'"
                )
            }
        let message = "'\(step.name.value)' takes \(nodes) down at the same time"
        return .advice(code, message, at: count.span, help: "write \(key): \(help)")
    }

    private func isExceeded(by count: TargetCount) -> Bool {
        switch self {
        // With enough nodes, any percentage exceeds one.
        case .oneMember: count.resolved(of: TargetCount.limit) > 1
        case .allButOne(_, let size): size > 1 && count.resolved(of: size) >= size
        }
    }
}
