// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunbookYAML

/// Caches a file's parsed expressions and templates by their text.
///
/// A long runbook may repeat `targets: brokers` a thousand times, which is parsed once and shared.
final class ExpressionCache {
    private var expressions: [String: CELExpression] = [:]
    private var templates: [String: CELTemplate] = [:]

    /// The maximum number of entries and the maximum text length.
    ///
    /// Longer texts are unlikely to repeat.
    private static let limit = 4_096
    private static let longest = 256

    func expression(_ text: String) -> (CELExpression?, [CELProblem]) {
        guard text.utf8.count <= Self.longest else {
            return CELExpression.parse(text)
        }
        if let known = self.expressions[text] {
            return (known, [])
        }
        let (expression, problems) = CELExpression.parse(text)
        if let expression, self.expressions.count < Self.limit {
            self.expressions[text] = expression
        }
        return (expression, problems)
    }

    func template(_ text: String) -> (CELTemplate?, [CELProblem]) {
        guard text.utf8.count <= Self.longest else {
            return CELTemplate.parse(text)
        }
        if let known = self.templates[text] {
            return (known, [])
        }
        let (template, problems) = CELTemplate.parse(text)
        if let template, self.templates.count < Self.limit {
            self.templates[text] = template
        }
        return (template, problems)
    }
}

extension DiagnosticSink {
    /// Parses an expression, or returns the cached result.
    func parseExpression(_ text: String) -> (CELExpression?, [CELProblem]) {
        self.runbook?.expressions.expression(text) ?? CELExpression.parse(text)
    }

    func parseTemplate(_ text: String) -> (CELTemplate?, [CELProblem]) {
        self.runbook?.expressions.template(text) ?? CELTemplate.parse(text)
    }
}
