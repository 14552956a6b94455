// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunVocabulary
import RunbookSource
import RunbookYAML

/// Reads runbook-specific values: durations, target counts, expressions and templates.
extension MappingReader {
    /// Reads a duration.
    ///
    /// An invalid one is reported and read as one second, so that it is not also reported as missing.
    mutating func duration(_ key: String) -> Spanned<Milliseconds>? {
        guard let node = self.take(key) else {
            return nil
        }
        guard let text = node.spannedText else {
            let help = "write it with its unit, such as '\(key): 30s'"
            self.sink.report(.wrongShape(key, needed: "a duration", found: node, help: help))
            return Spanned(.seconds(1), at: node.span)
        }
        guard let duration = Milliseconds(text: text.value) else {
            self.sink.report(.badDuration(text.value, at: text.span))
            return Spanned(.seconds(1), at: text.span)
        }
        return Spanned(duration, at: text.span)
    }

    /// Reads a positive duration.
    ///
    /// A zero interval would poll without pause, and a zero timeout would allow nothing.
    mutating func interval(_ key: String) -> Spanned<Milliseconds>? {
        guard let duration = self.duration(key) else {
            return nil
        }
        guard duration.value > .zero else {
            self.sink.report(.noInterval(key, at: duration.span))
            return Spanned(.seconds(1), at: duration.span)
        }
        return duration
    }

    /// `3` or `25%`.
    mutating func count(_ key: String, least: Int) -> Spanned<CountSyntax>? {
        self.text(key).flatMap { self.count($0, key, least: least) }
    }

    mutating func counts(_ key: String, least: Int) -> [Spanned<CountSyntax>] {
        (self.texts(key) ?? []).compactMap { self.count($0, key, least: least) }
    }

    private func count(_ text: Spanned<String>, _ key: String, least: Int) -> Spanned<CountSyntax>? {
        if let number = Int(text.value), number >= least, number <= 100_000 {
            return Spanned(.number(number), at: text.span)
        }
        if text.value.hasSuffix("%"), let percent = Int(text.value.dropLast()), (least...100).contains(percent) {
            return Spanned(.percent(percent), at: text.span)
        }
        self.sink.report(.badCount(text.value, for: key, least: least, at: text.span))
        return nil
    }

    mutating func expression(_ key: String) -> ExpressionSyntax? {
        self.take(key).flatMap { self.expression($0, key) }
    }

    mutating func requiredExpression(_ key: String, because help: String? = nil) -> ExpressionSyntax? {
        self.require(key, because: help).flatMap { self.expression($0, key) }
    }

    func expression(_ node: YAMLNode, _ key: String) -> ExpressionSyntax? {
        guard let scalar = node.scalar, !scalar.isNull else {
            let help = "in YAML, quote an expression that begins with a bracket, a brace or '!'"
            self.sink.report(.wrongShape(key, needed: "an expression", shape: .expression, found: node, help: help))
            return nil
        }
        let (cel, problems) = self.sink.parseExpression(scalar.text)
        if !problems.isEmpty, let expression = Self.withoutMarks(scalar.text) {
            self.sink.report(.markedExpression(expression, at: scalar.span))
            return nil
        }
        self.report(problems, in: scalar)
        let syntax = ExpressionSyntax(scalar: scalar, cel: cel)
        return self.sink.runbook?.definitions.expanded(syntax, self.sink) ?? syntax
    }

    /// Reports the problems of an expression or template.
    private func report(_ problems: [CELProblem], in scalar: YAMLScalar) {
        guard !problems.isEmpty, let end = problems.lazy.compactMap({ Self.lineBreak(ending: $0, in: scalar) }).first
        else {
            for problem in problems {
                self.sink.report(.badExpression(problem, at: scalar.span(ofUTF8Range: problem.range)))
            }
            return
        }
        // The later quotes then pair up wrongly, so all further problems are follow-up errors.
        self.sink.report(.brokenByEscape(at: scalar.span(ofUTF8Range: end..<end + 1)))
    }

    /// Finds a `\n` in a double-quoted YAML scalar that became a line break inside a CEL string.
    private static func lineBreak(ending problem: CELProblem, in scalar: YAMLScalar) -> Int? {
        let bytes = Array(scalar.text.utf8)
        let (start, end) = (problem.range.lowerBound, problem.range.upperBound)
        guard scalar.style == .doubleQuoted, problem.kind == .syntax, end < bytes.count, bytes[end] == 0x0A,
            bytes[start] == UInt8(ascii: "'") || bytes[start] == UInt8(ascii: "\"")
        else {
            return nil
        }
        return end
    }

    /// Returns the content of `${{ … }}` or `{{ … }}` if that is the whole text.
    private static func withoutMarks(_ text: String) -> String? {
        let opened = text.drop { $0 == "$" }
        guard opened.hasPrefix("{{"), opened.hasSuffix("}}") else {
            return nil
        }
        let inner = opened.dropFirst(2).dropLast(2)
        return String(inner.drop { $0 == " " }.reversed().drop { $0 == " " }.reversed())
    }

    /// Reads a text that is not interpolated, and reports any attempt at interpolation.
    mutating func plainText(_ key: String) -> Spanned<String>? {
        self.plain(self.text(key), key)
    }

    func plain(_ text: Spanned<String>?, _ key: String) -> Spanned<String>? {
        if let text, text.value.holds("${{") {
            self.sink.report(.nothingPutIn(key, at: text.span))
        }
        return text
    }

    mutating func template(_ key: String) -> TemplateSyntax? {
        self.take(key).flatMap { self.template($0, key) }
    }

    func template(_ node: YAMLNode, _ key: String) -> TemplateSyntax? {
        guard let scalar = node.scalar, !scalar.isNull else {
            let isHome = node.scalar?.text == "~" && ["command", "args", "directory", "path"].contains(key)
            let help = "YAML reads '~' as an empty value, and no shell would expand it; write an absolute path"
            self.sink.report(.wrongShape(key, needed: "text", found: node, help: isHome ? help : nil))
            return nil
        }
        let (cel, problems) = self.sink.parseTemplate(scalar.text)
        self.report(problems, in: scalar)
        let syntax = TemplateSyntax(scalar: scalar, cel: cel)
        return self.sink.runbook?.definitions.expanded(syntax, self.sink) ?? syntax
    }

    /// A list of texts; a single one is a list of one.
    mutating func someTemplates(_ key: String) -> [TemplateSyntax]? {
        self.take(key).map { node in
            (node.sequence ?? [node]).compactMap { self.template($0, key) }
        }
    }

    mutating func templates(_ key: String) -> [TemplateSyntax]? {
        guard let node = self.take(key) else {
            return nil
        }
        guard case .sequence(let elements) = node.kind else {
            let help = "write [systemctl, restart, kafka]; each element is passed unchanged, without a shell"
            self.sink.report(.wrongShape(key, needed: "a list of words", shape: .list, found: node, help: help))
            // Still treat it as a command, so that its other errors are reported too.
            return node.isNull ? nil : self.template(node, key).map { [$0] }
        }
        var templates: [TemplateSyntax] = []
        templates.reserveCapacity(elements.count)
        for element in elements {
            if let template = self.template(element, key) {
                templates.append(template)
            }
        }
        return templates
    }
}
