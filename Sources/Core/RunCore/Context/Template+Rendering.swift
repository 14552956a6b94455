// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan

/// The reason that a template has no exact text.
struct RenderingError: Error {
    let reason: String
}

extension Template {
    /// Returns the text with the value of each expression, inserted as the role requires.
    func render(
        as role: TextRole,
        isConfigured: (CELExpression) -> Bool,
        evaluate: (CELExpression) -> CELValue
    ) throws(RenderingError) -> String {
        var text = ""
        var pieces: [URLText.Piece] = []
        let isURL = role == .url || role == .path
        for part in self.cel.parts {
            switch part {
            case .literal(let literal) where isURL: pieces.append(.literal(literal))
            case .literal(let literal): text += literal
            case .expression(let interpolation):
                let value = evaluate(interpolation.expression)
                if let unknown = value.uncertainty {
                    throw RenderingError(reason: unknown.description)
                }
                if isURL {
                    pieces += URLText.pieces(of: interpolation.expression, value, isConfigured, evaluate)
                } else {
                    text += WebURL.inserting(
                        value.text,
                        after: text,
                        beforePort: role == .address && self.continuesWithPort
                    )
                }
            }
        }
        return isURL ? try URLText.joining(pieces, isPath: role == .path) : text
    }

    /// Whether a colon follows the first part, as in `${{ target.host }}:9093`.
    private var continuesWithPort: Bool {
        if case .literal(let text) = self.cel.parts.dropFirst().first { text.hasPrefix(":") } else { false }
    }
}
