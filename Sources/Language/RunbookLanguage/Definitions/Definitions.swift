// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunbookSource
import RunbookYAML

/// The named expressions of one runbook, which are expanded while it is parsed.
///
/// The compiler, the lint rules and the engine therefore see each use as if it were written out.
final class Definitions {
    /// The longest chain of named expressions that use each other.
    static let depthLimit = 8
    /// The most bytes of one expression or text after expansion.
    static let lengthLimit = 16_384
    /// The most bytes that expansion may produce in one file.
    static let totalLimit = 4 << 20

    private struct Entry {
        let name: Spanned<String>
        /// The expression as written, or `nil` if it is invalid, which has been reported.
        let written: ExpressionSyntax?
        var expanded: ExpressionSyntax?
        var depth = 0
        var isResolved = false
        var isUsed = false
    }

    private var entries: [Entry] = []
    private var indices: [String: Int] = [:]
    private var total = 0

    var syntax: [DefinitionSyntax] {
        self.entries.map { DefinitionSyntax(name: $0.name, isUsed: $0.isUsed || $0.written == nil, value: $0.expanded) }
    }

    /// Adds the entries of `define`, which may use each other in any order.
    func add(_ all: [(name: Spanned<String>, value: ExpressionSyntax?)], _ sink: DiagnosticSink) {
        for (name, value) in all where self.indices[name.value] == nil {
            self.indices[name.value] = self.entries.count
            self.entries.append(Entry(name: name, written: value?.cel == nil ? nil : value))
        }
        for index in self.entries.indices {
            self.resolve(index, from: [], sink)
        }
    }

    /// Returns the expression with its named expressions expanded; it has no tree if one of them is invalid.
    func expanded(_ syntax: ExpressionSyntax, _ sink: DiagnosticSink) -> ExpressionSyntax {
        guard !self.entries.isEmpty, let cel = syntax.cel else {
            return syntax
        }
        let names = self.names(in: cel)
        self.markUsed(names.map(\.index))
        return self.expanded(syntax, names, sink)
    }

    func expanded(_ syntax: TemplateSyntax, _ sink: DiagnosticSink) -> TemplateSyntax {
        let parts = self.entries.isEmpty ? [] : syntax.cel?.interpolations ?? []
        let names = parts.flatMap { self.names(in: $0.expression, offset: $0.offset) }
        guard !names.isEmpty else {
            return syntax
        }
        self.markUsed(names.map(\.index))
        guard let expansion = self.expansion(of: syntax.scalar, names, sink) else {
            return TemplateSyntax(scalar: syntax.scalar, cel: nil)
        }
        let (cel, problems) = sink.parseTemplate(expansion.text)
        Self.report(problems, at: syntax.span, sink)
        return TemplateSyntax(scalar: syntax.scalar, cel: cel, expansion: expansion)
    }

    // MARK: Expanding

    private typealias Name = (index: Int, range: Range<Int>)

    private func names(in cel: CELExpression, offset: Int = 0) -> [Name] {
        cel.referencedPaths.compactMap { reference in
            let range = reference.rootRange.lowerBound + offset..<reference.rootRange.upperBound + offset
            return self.indices[reference.root].map { ($0, range) }
        }
        .sorted { $0.range.lowerBound < $1.range.lowerBound }
    }

    private func markUsed(_ indices: [Int]) {
        var waiting = indices
        while let index = waiting.popLast() {
            if !self.entries[index].isUsed {
                self.entries[index].isUsed = true
                waiting += self.entries[index].written?.cel.map { self.names(in: $0).map(\.index) } ?? []
            }
        }
    }

    private func expanded(_ syntax: ExpressionSyntax, _ names: [Name], _ sink: DiagnosticSink) -> ExpressionSyntax {
        guard !names.isEmpty else {
            return syntax
        }
        guard let expansion = self.expansion(of: syntax.scalar, names, sink) else {
            return ExpressionSyntax(scalar: syntax.scalar, cel: nil)
        }
        let (cel, problems) = sink.parseExpression(expansion.text)
        Self.report(problems, at: syntax.span, sink)
        return ExpressionSyntax(scalar: syntax.scalar, cel: cel, expansion: expansion)
    }

    /// Reports a limit of the parser that only the expanded text exceeds.
    private static func report(_ problems: [CELProblem], at span: SourceSpan, _ sink: DiagnosticSink) {
        if let problem = problems.first {
            sink.report(.badExpression(problem, at: span))
        }
    }

    private func expansion(of scalar: YAMLScalar, _ names: [Name], _ sink: DiagnosticSink) -> Expansion? {
        let uses = names.compactMap { index, range in
            self.entries[index].expanded.map {
                Expansion.Use(name: self.entries[index].name.value, written: range, definition: $0)
            }
        }
        guard uses.count == names.count, self.total <= Self.totalLimit else {
            return nil
        }
        let length = uses.reduce(scalar.text.utf8.count) { $0 + $1.definition.text.utf8.count - $1.written.count }
        guard length <= Self.lengthLimit else {
            sink.report(.expansionTooLong("this has", length, limit: Self.lengthLimit, at: scalar.span))
            return nil
        }
        self.total += length
        guard self.total <= Self.totalLimit else {
            sink.report(.expansionTooLong("the runbook has", self.total, limit: Self.totalLimit, at: scalar.span))
            return nil
        }
        return Expansion(of: scalar.text, uses)
    }

    /// Expands an entry after those that it uses; `path` holds the entries that wait for it.
    private func resolve(_ index: Int, from path: [Int], _ sink: DiagnosticSink) {
        let entry = self.entries[index]
        guard !entry.isResolved, let written = entry.written, let cel = written.cel else {
            return
        }
        if let start = path.firstIndex(of: index) {
            let cycle = (path[start...] + [index]).map { self.entries[$0].name.value }
            sink.report(.cyclicDefinition(cycle, at: entry.name.span))
            self.entries[index].isResolved = true
            return
        }
        defer { self.entries[index].isResolved = true }
        guard path.count < Self.depthLimit else {
            sink.report(.definitionTooDeep(self.entries[path[0]].name, limit: Self.depthLimit))
            return
        }
        let names = self.names(in: cel)
        for name in names {
            self.resolve(name.index, from: path + [index], sink)
        }
        let depth = 1 + (names.map { self.entries[$0.index].depth }.max() ?? 0)
        guard depth <= Self.depthLimit else {
            sink.report(.definitionTooDeep(entry.name, limit: Self.depthLimit))
            return
        }
        let expanded = self.expanded(written, names, sink)
        if expanded.cel != nil {
            (self.entries[index].expanded, self.entries[index].depth) = (expanded, depth)
        }
    }
}

extension Diagnostic {
    fileprivate static func cyclicDefinition(_ cycle: [String], at span: SourceSpan) -> Self {
        Self(
            code: Code(274),
            severity: .error,
            message: "'\(cycle[0])' is defined in terms of itself",
            span: span,
            help: "\(cycle.joined(separator: " uses ")); write one of them without the next"
        )
    }

    fileprivate static func definitionTooDeep(_ name: Spanned<String>, limit: Int) -> Self {
        Self(
            code: Code(275),
            severity: .error,
            message: "'\(name.value)' starts a chain of more than \(limit) named expressions",
            span: name.span,
            help: "write one of them out, or compute a value once in a 'set' step"
        )
    }

    fileprivate static func expansionTooLong(_ subject: String, _ length: Int, limit: Int, at span: SourceSpan) -> Self
    {
        Self(
            code: Code(275),
            severity: .error,
            message:
                "with its named expressions written out, \(subject) \(length) bytes of expressions; the limit is \(limit)",
            span: span,
            help: "compute a value that is used often once, in a 'set' step"
        )
    }
}
