// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// Renders templates for messages and for commands.
extension RunContext {
    /// Renders a template for a message.
    ///
    /// Unknown values are described in place, because a message must always be sent.
    func text(of template: Template, with extra: NamedValues = [:]) -> String {
        var text = ""
        text.reserveCapacity(template.text.utf8.count)
        for part in template.cel.parts {
            switch part {
            case .literal(let literal): text += literal
            case .expression(let interpolation):
                var value = self.sentValue(of: interpolation.expression, with: extra)
                if self.binding.triggerFacts != nil, value.innerUncertainty != nil, let seen = self.withTriggerFacts {
                    value = seen.sentValue(of: interpolation.expression, with: extra)
                }
                guard !self.isUndecided(value) else {
                    text += interpolation.expression.placeholder
                    continue
                }
                let clean = self.cleaner(for: interpolation.expression)
                text +=
                    self.partialValue(of: interpolation.expression, insteadOf: value, with: extra)
                    .map { "\($0.text(cleanedBy: clean)) (incomplete output)" }
                    ?? value.uncertainty.map { clean("(unknown: \($0))") } ?? value.text(cleanedBy: clean)
            }
        }
        return text
    }

    /// Returns the function that cleans an expression's text for a message.
    ///
    /// A parameter must not hide a part of itself from an approver. In a text that may contain one, the control characters
    /// that the requester has typed therefore stay, and only the text between them is cleaned.
    private func cleaner(for expression: CELExpression) -> (String) -> String {
        { text in
            let plain = text.plainOutput
            guard plain != text else {
                return text
            }
            let typed = self.binding.parameters.values.map(\.text).filter { $0 != $0.plainOutput }
            guard !self.readsOnlyResults(expression) || typed.contains(where: { text.utf8.contains($0.utf8) }) else {
                return plain
            }
            let kept = Set(typed.flatMap(\.unicodeScalars).filter { $0 != "\n" && "\($0)".printable != "\($0)" })
            let parts = text.unicodeScalars.split(omittingEmptySubsequences: false, whereSeparator: kept.contains)
            return parts.map { Substring($0).plainOutput + String(text.unicodeScalars[$0.endIndex...].prefix(1)) }
                .joined()
        }
    }

    /// Whether a value comes only from the results of steps and the configuration, directly or through `set`.
    private func readsOnlyResults(_ expression: CELExpression, followsVariables: Bool = true) -> Bool {
        // The outputs of a call may be computed from a parameter.
        !expression.root.reads([DeclaredFields.outputs])
            && expression.readsOnly { name in
                let assigned = followsVariables ? self.expressions(assignedTo: name) : []
                return name == "steps"
                    || !assigned.isEmpty && assigned.allSatisfy { self.readsOnlyResults($0, followsVariables: false) }
            }
    }

    /// Returns the kept part of a value that is unknown only because it reads incomplete output.
    private func partialValue(
        of expression: CELExpression,
        insteadOf value: CELValue,
        with extra: NamedValues
    ) -> CELValue? {
        guard let unknown = value.innerUncertainty, unknown == CutList.omission || PartialText.mayBeRead(by: expression)
        else {
            return nil
        }
        let variables = self.variables(of: expression, with: extra).mapValues(PartialText.revealed)
        let partial = self.evaluate(expression, among: variables)
        return partial.uncertainty == nil && partial.text != value.text ? partial : nil
    }

    /// Renders a template for a command, a request or a probe.
    ///
    /// Returns `nil` if any value is unknown, because a guessed command must not run.
    func exactText(of template: Template, with extra: NamedValues = [:], as role: TextRole = .plain) -> String? {
        try? self.render(template, extra, as: role)
    }

    /// Returns the reason that ``exactText(of:with:as:)`` is `nil`.
    func problem(with template: Template, _ extra: NamedValues, as role: TextRole) -> String? {
        do {
            _ = try self.render(template, extra, as: role)
            return nil
        } catch {
            return error.reason
        }
    }

    /// Returns the reason that a value cannot be sent: it or an element is unknown, or masking has changed it.
    func uncertainty(of value: CELValue) -> CELUnknown? {
        let advice = "pass the text in a file on the host, or send it on purpose with replace('<secret>', '…')"
        return value.innerUncertainty
            ?? (value.isMasked ? CELUnknown("a secret in the text was masked; \(advice)") : nil)
    }

    private func render(_ template: Template, _ extra: NamedValues, as role: TextRole) throws(RenderingError) -> String
    {
        let isArgument = role == .argument
        if self.guesser != nil, role == .url, self.hasOpaqueAddress(template, extra) {
            return "http://not-simulated.invalid/"
        }
        return try template.render(as: role, isConfigured: self.isConfigured) { expression in
            let value = self.sentValue(of: expression, with: extra)
            return self.uncertainty(of: value).map { .unknown($0) }
                ?? (isArgument ? self.trimmingOutputs(in: value, of: expression, with: extra) : value)
        }
    }

    /// Whether a value comes only from the runbook's text and the configuration, directly or through `set`.
    func isConfigured(_ expression: CELExpression) -> Bool {
        expression.readsOnly { name in
            let assigned = self.expressions(assignedTo: name)
            return !assigned.isEmpty && assigned.allSatisfy { $0.readsOnly { _ in false } }
        }
    }

    /// Returns the expressions of all `set` steps for a variable.
    func expressions(assignedTo name: String) -> [CELExpression] {
        var assigned: [CELExpression] = []
        for case .set(let values) in self.plan.regions.flatMap(\.states).map(\.action) {
            assigned += values.filter { $0.name == name }.map(\.value.cel)
        }
        return assigned
    }
}

extension CELExpression {
    /// Whether its possible values are made of literals, of the configuration and of the variables that qualify.
    fileprivate func readsOnly(configurationOr qualifies: (String) -> Bool) -> Bool {
        if case .conditional(_, let yes, let no) = self.root.kind {
            return [yes, no].allSatisfy { self.part($0).readsOnly(configurationOr: qualifies) }
        }
        return self.freeNames.allSatisfy {
            ["settings", "cluster", "clusters", "target"].contains($0) || qualifies($0)
        }
    }
}

extension CELValue {
    /// Returns the text, cleaning each element of a list separately, so that a progress bar erases no other element.
    fileprivate func text(cleanedBy clean: (String) -> String) -> String {
        guard case .list(let elements) = self else {
            return clean(self.text)
        }
        return CELValue.list(elements.map { .string($0.text(cleanedBy: clean)) }).text
    }

    /// Whether a text in it has the placeholder that replaces a secret in output.
    fileprivate var isMasked: Bool {
        switch self {
        case .string(let text): text.utf8.contains(UInt8(ascii: "<")) && text.utf8.contains("<secret>".utf8)
        case .list(let elements): elements.contains(where: \.isMasked)
        case .map(let map): map.entries.contains(where: \.value.isMasked)
        case .optional(let value): value?.isMasked ?? false
        default: false
        }
    }

    /// The reason that the value, or an element of it, is uncertain.
    var innerUncertainty: CELUnknown? {
        switch self {
        case .list(let elements): elements.compactMap(\.innerUncertainty).first
        case .map(let map): map.entries.compactMap(\.value.innerUncertainty).first
        case .optional(let value): value?.innerUncertainty
        default: self.uncertainty
        }
    }
}
