// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunVocabulary
import RunbookLanguage
import RunbookSource

/// Warns about a request whose body is declared as JSON and is not.
enum JSONBodyRules {
    static func check(_ regions: [RuleRegion]) -> [Diagnostic] {
        regions.flatMap(\.requests).compactMap { self.check($0.syntax) }
    }

    private static func check(_ request: RequestSyntax) -> Diagnostic? {
        let type = request.headers.first { $0.name.value.lowercased() == "content-type" }?.value.text.lowercased()
        guard type?.prefix(while: { $0 != ";" }) == "application/json", let body = request.body,
            let text = self.sample(of: body), !text.isEmpty, let problem = self.problem(in: text),
            // Bulk interfaces take one document on each line.
            text.split(separator: "\n").contains(where: { self.problem(in: String($0)) != nil })
        else {
            return nil
        }
        return .waivableError(
            Diagnostic.Code(491),
            "the body is not valid JSON: \(problem)",
            at: body.span,
            help: "look for a missing quote, comma or brace; names and texts need double quotes"
        )
    }

    private static func problem(in text: String) -> String? {
        do throws(JSONError) {
            _ = try JSON(parsing: text)
            return nil
        } catch {
            return error.message
        }
    }

    /// Returns the body with a number for each value, or `nil` if a value may hold more than one JSON value.
    private static func sample(of body: TemplateSyntax) -> String? {
        var text = ""
        for (index, part) in (body.cel?.parts ?? []).enumerated() {
            if case .literal(let literal) = part {
                text += literal
                continue
            }
            let isInText = !text.replacing("\\\"", with: "").count(where: { $0 == "\"" }).isMultiple(of: 2)
            guard isInText || text.last(where: { !$0.isWhitespace }) == ":" else {
                return nil
            }
            text += String(index + 1)
        }
        return text
    }
}
