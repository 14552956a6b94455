// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

/// The number of nodes that a batch or a loop may take down at once.
enum BatchLimit {
    struct Role {
        let selection: String
        let size: Int
        /// Whether no configuration gives the size.
        let isAssumed: Bool
        /// Whether a filter may leave nodes out, so that even 100 % need not be all of them.
        let isFiltered: Bool
    }

    /// For brokers and the members of a quorum.
    case oneMember
    case allButOne(Role)

    /// Returns at most one warning, given the sizes of the batches in their order.
    func warnings(
        _ code: Diagnostic.Code,
        _ step: StepSyntax,
        key: String,
        _ sizes: [Spanned<CountSyntax>]
    ) -> [Diagnostic] {
        let excess = sizes.enumerated().reversed().first { index, size in
            self.isExceeded(by: size.value.count, isFirst: index == 0)
        }
        let message = "'\(step.name.value)' takes \(self.nodes) down at the same time"
        return excess.map { [.advice(code, message, at: $1.span, help: "write \(key): \(self.remedy)")] } ?? []
    }

    private func isExceeded(by count: TargetCount, isFirst: Bool) -> Bool {
        switch (self, count) {
        // With enough nodes, any percentage exceeds one.
        case (.oneMember, _): count.resolved(of: TargetCount.limit) > 1
        case (.allButOne(let role), .percent) where role.isFiltered: false
        case (.allButOne(let role), _): isFirst && TakedownRule.isTooMany(count.resolved(of: role.size), of: role.size)
        }
    }

    private var nodes: String {
        guard case .allButOne(let role) = self else {
            return "several members"
        }
        return "all \(role.size) \(role.isAssumed ? "assumed " : "")nodes of '\(role.selection)'"
    }

    private var remedy: String {
        guard case .allButOne(let role) = self else {
            return "1; stopping several members at once can break the quorum"
        }
        let larger = "; if there are more nodes, write 'assume: { nodes: { \(role.selection): N } }'"
        return "1 or a share such as 50%\(role.isAssumed ? larger : ""); if the outage is intended, write "
            + "'assume: { full_stop: [\(role.selection)] }'"
    }
}
