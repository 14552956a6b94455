// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunbookLanguage
import RunbookSource

/// The reader of a template's text, which decides how a list may be inserted.
enum TemplateUse {
    /// A message or a name, which people read.
    case display
    /// A text that a program reads.
    case data
    /// A word of a command after the program's name.
    case argument
}

/// Checks the lists that templates insert.
extension RunbookCompiler {
    mutating func templates(ofCommand words: [TemplateSyntax], in scope: TypeScope) -> [Template] {
        words.indices.compactMap { self.template(words[$0], in: scope, as: $0 == 0 ? .data : .argument) }
    }

    mutating func checkLists(
        _ part: CELTemplate.Interpolation,
        of type: CELType,
        in syntax: TemplateSyntax,
        as use: TemplateUse
    ) {
        let isWholeArgument = use == .argument && syntax.cel?.soleExpression != nil
        if part.isSpread, !isWholeArgument {
            self.report(.misplacedSpread(at: syntax.span(of: part.range)))
        } else if part.isSpread, !type.canBeSpread {
            self.report(.spread(of: type, at: syntax.span(of: part.range)))
        } else if !part.isSpread, use != .display, let collection = type.collection {
            let span = syntax.span(of: part.range)
            self.report(.displayText(of: collection, part.expression, isWholeArgument: isWholeArgument, at: span))
        }
    }
}

extension CELType {
    /// The list or map type, also of an optional value; `nil` for a single value.
    fileprivate var collection: CELType? {
        switch self {
        case .list, .map: self
        case .optional(let type): type.collection
        default: nil
        }
    }

    fileprivate var canBeSpread: Bool {
        switch self {
        case .list(.list), .list(.map), .list(.optional), .list(.bytes), .list(.null), .list(.type): false
        case .list(.record(let record)): record.name == ResultTypes.node.name
        case .list, .dyn, .error: true
        default: false
        }
    }
}

extension Diagnostic {
    fileprivate static func displayText(
        of type: CELType,
        _ expression: CELExpression,
        isWholeArgument: Bool,
        at span: SourceSpan
    ) -> Self {
        let (noun, form) = if case .map = type { ("map", "{a: b}") } else { ("list", "[a, b]") }
        let text = expression.text.split(whereSeparator: \.isWhitespace).joined(separator: " ")
        let value = text.contains(" ") ? noun.uppercased() : text
        var fixes = ["${{ toJSON(\(value)) }} for JSON"]
        if type == .list(.string) {
            fixes.insert("${{ \(value).join(',') }} for one text", at: 0)
        }
        if isWholeArgument, type.canBeSpread {
            fixes.insert("${{ ...\(value) }} for separate arguments", at: 0)
        }
        return .waivableError(
            Code(480),
            "this \(noun) is inserted as the single text '\(form)', which is meant for people",
            at: span,
            help: "write \(fixes.joined(separator: ", or "))"
        )
    }

    fileprivate static func misplacedSpread(at span: SourceSpan) -> Self {
        Self(
            code: Code(481),
            severity: .error,
            message: "'${{ ...LIST }}' must be a whole argument of a 'command', after the program",
            span: span,
            help:
                "for one text, write ${{ LIST.join(',') }}; to prefix each argument, ${{ ...LIST.map(x, '--name=' + x) }}"
        )
    }

    fileprivate static func spread(of type: CELType, at span: SourceSpan) -> Self {
        Self(
            code: Code(481),
            severity: .error,
            message: "'...' needs a list of single values, such as texts, numbers or nodes, but the type is \(type)",
            span: span,
            help: "remove the '...' before a single value, or build the list with split(), map() or flatten()"
        )
    }
}
