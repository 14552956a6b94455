// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

/// Compiles `approve`, `confirm` and `notify`.
extension RunbookCompiler {
    mutating func approve(_ syntax: ApproveSyntax, _ scope: RegionScope) -> PlanAction? {
        let message = syntax.message.flatMap { self.template($0, in: scope.types, as: .display) }
        let sources = self.approverSources(syntax.from)
        let from = sources.map(\.approver)
        let needed = syntax.needed?.value ?? 1
        let hasRole = from.contains { if case .role = $0 { true } else { false } }
        let people = Set(from)
        if !hasRole, people.count < needed, from.count == syntax.from.count, let given = syntax.fromSpan {
            self.report(.tooFewApprovers(needed, have: people.count, at: syntax.needed?.span ?? given))
        }
        if syntax.timeout == nil, !syntax.isTimeoutMisspelt {
            self.report(.missingTimeout(of: "approve", at: syntax.span))
        }
        if let list = syntax.emptyChannels {
            self.report(.emptyChannelList("approve", at: list))
        }
        let inputs = syntax.inputs.compactMap { self.input($0, scope) }
        guard let onTimeout = self.silence(syntax), let message else {
            return nil
        }
        var action = ApproveAction(
            message: message,
            from: from,
            needed: needed,
            timeout: syntax.timeout?.value ?? .minutes(15),
            onTimeout: onTimeout,
            channels: syntax.channels.map(\.value)
        )
        action.inputs = inputs.isEmpty ? nil : inputs
        action.sources = sources.contains { $0.setting != nil } ? sources : nil
        return .approve(action)
    }

    mutating func confirm(_ syntax: ApproveSyntax, _ scope: RegionScope) -> PlanAction? {
        let message = syntax.message.flatMap { self.template($0, in: scope.types, as: .display) }
        let sources = self.approverSources(syntax.from)
        let from = sources.map(\.approver)
        if let list = syntax.emptyChannels {
            self.report(.emptyChannelList("confirm", at: list))
        }
        let inputs = syntax.inputs.compactMap { self.input($0, scope) }
        guard let message else {
            return nil
        }
        var action = ApproveAction(
            message: message,
            from: from,
            needed: 1,
            timeout: syntax.timeout?.value ?? .minutes(24 * 60),
            onTimeout: .timedOut,
            channels: syntax.channels.map(\.value)
        )
        action.inputs = inputs.isEmpty ? nil : inputs
        action.sources = sources.contains { $0.setting != nil } ? sources : nil
        return .confirm(action)
    }

    mutating func approvers(_ texts: [Spanned<String>]) -> [Approver] {
        texts.compactMap { text in
            guard let approver = Approver(text: text.value) else {
                self.report(.badApprover(text.value, at: text.span))
                return nil
            }
            return approver
        }
    }

    private mutating func silence(_ syntax: ApproveSyntax) -> ApproveAction.Silence? {
        guard let word = syntax.onTimeout else {
            self.report(.missingSilence(at: syntax.span))
            return nil
        }
        guard let silence = ApproveAction.Silence(rawValue: word.value) else {
            let words = ApproveAction.Silence.allCases.map(\.rawValue)
            self.report(.unknownWord(word.value, for: "on_timeout", at: word.span, known: words))
            return nil
        }
        return silence
    }

    mutating func notify(_ syntax: NotifySyntax, _ scope: RegionScope) -> PlanAction? {
        if let list = syntax.emptyChannels {
            self.report(.emptyChannelList("notify", at: list))
        }
        guard let message = syntax.message.flatMap({ self.template($0, in: scope.types, as: .display) }) else {
            return nil
        }
        return .notify(
            NotifyAction(
                channels: syntax.channels.map(\.value),
                severity: syntax.severity?.value ?? .info,
                message: message
            )
        )
    }
}
