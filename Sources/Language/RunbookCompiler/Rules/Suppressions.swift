// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunbookSource
package import RunbookYAML

/// Applies suppression comments, such as `# selfheal: allow RB0412 because the lab has one node`.
///
/// The comment goes at the end of the warning's line, or on its own lines directly above. It must give a reason, and an
/// unused one is reported. Inside a script it applies to that script's lines. Inside any other string it is not a
/// comment, so a comment for the first line of a string covers all its lines.
package enum Suppressions {
    private static let marker = "# selfheal:"

    /// Returns the remaining diagnostics in source order.
    ///
    /// Only warnings and waivable errors are suppressed. The YAML root is used to distinguish comments from strings.
    package static func apply(
        to diagnostics: [Diagnostic],
        in file: SourceFile,
        _ root: YAMLNode?
    ) -> [Diagnostic] {
        let found = self.find(in: file, root)
        guard !found.silences.isEmpty || !found.mistakes.isEmpty else {
            return diagnostics
        }
        let (left, used) = self.apply(found.silences, to: diagnostics, in: file, root)
        // Do not report unused suppressions if errors prevented some checks, or for warnings that need another file.
        let unused = found.silences.filter { silence in
            !diagnostics.hasFatalErrors && !used.contains(silence.span) && !self.mismatches.contains(silence.code)
                && !silence.mayApplyToVerification
        }
        return (left + found.mistakes + unused.map { .idleSilence($0.code, at: $0.span) }).inSourceOrder()
    }

    /// Applies the suppressions to the diagnostics from a later check against a configuration, or from a caller.
    package static func applyAgain(
        to diagnostics: [Diagnostic],
        in file: SourceFile,
        _ root: YAMLNode?
    ) -> [Diagnostic] {
        diagnostics.isEmpty ? [] : self.apply(self.find(in: file, root).silences, to: diagnostics, in: file, root).left
    }

    /// Returns each allowed warning with the line to which its comment applies.
    static func allowed(in file: SourceFile, _ root: YAMLNode?) -> [(code: Diagnostic.Code, line: Int)] {
        self.find(in: file, root).silences.map { ($0.code, $0.line) }
    }

    /// The warnings that appear only when the runbook is compared with a configuration.
    private static let mismatches = [Diagnostic.Code(530), Diagnostic.Code(592)]

    private static func apply(
        _ silences: [Silence],
        to diagnostics: [Diagnostic],
        in file: SourceFile,
        _ root: YAMLNode?
    ) -> (left: [Diagnostic], used: Set<SourceSpan>) {
        var used: Set<SourceSpan> = []
        var left: [Diagnostic] = []
        let byLine = Dictionary(grouping: silences, by: \.line)
        let codes = Set(silences.map(\.code))
        for diagnostic in diagnostics {
            func covering(_ line: Int) -> Silence? { byLine[line]?.first { $0.code == diagnostic.code } }
            // The comments of a file do not waive the errors of a runbook that it calls.
            let isAllowable =
                diagnostic.severity == .warning || diagnostic.isWaivableError && diagnostic.span.path == file.path
            if isAllowable, codes.contains(diagnostic.code),
                let silence = covering(diagnostic.span.start.line)
                    ?? root?.text(at: diagnostic.span.start.offset).flatMap({ covering($0.span.start.line) })
            {
                used.insert(silence.span)
            } else {
                left.append(diagnostic)
            }
        }
        return (left, used)
    }

    private struct Silence {
        let code: Diagnostic.Code
        /// The position of the code in the comment.
        let span: SourceSpan
        /// The line whose warnings it suppresses, or 0 if no line follows it.
        let line: Int

        /// Whether it waives a shared rule, of which `verify` finds more violations than `check`.
        var mayApplyToVerification: Bool {
            self.line > 0 && SharedRule.allCases.contains { $0.codes.contains(self.code.number) }
        }
    }

    private static func find(in file: SourceFile, _ root: YAMLNode?) -> (silences: [Silence], mistakes: [Diagnostic]) {
        // Most long files have no comment at all.
        guard file.holds("#"), file.text.holds("# selfheal:") else {
            return ([], [])
        }
        var silences: [Silence] = []
        var mistakes: [Diagnostic] = []
        // A comment on its own line applies to the next code line. In a script, it applies only up to the script's end.
        var waiting: [(code: Diagnostic.Code, span: SourceSpan, end: Int)] = []
        var offset = 0
        for (index, line) in file.text.split(separator: "\n", omittingEmptySubsequences: false).enumerated() {
            defer { offset += line.utf8.count + 1 }
            let content = line.drop { $0 == " " || $0 == "\t" || $0 == "-" }
            if let marker = self.marker(in: line, offset: offset, root) {
                let comment = SuppressionComment(
                    line[marker.range.upperBound...],
                    offset: marker.start + self.marker.utf8.count
                )
                let codes = comment.codes.map { (code: $0.code, span: file.span(utf8Range: $0.range), marker.end) }
                if let mistake = comment.mistake {
                    let whole = marker.start..<offset + line.utf8.count
                    mistakes.append(.badSilence(mistake, at: file.span(utf8Range: mistake.range ?? whole)))
                } else if content.hasPrefix("#") {
                    waiting += codes
                    continue
                } else {
                    silences += codes.map { Silence(code: $0.code, span: $0.span, line: index + 1) }
                }
            }
            if !content.isEmpty, !content.hasPrefix("#") {
                silences += waiting.map { Silence(code: $0.code, span: $0.span, line: offset < $0.end ? index + 1 : 0) }
                waiting = []
            }
        }
        silences += waiting.map { Silence(code: $0.code, span: $0.span, line: 0) }
        return (silences, mistakes)
    }

    /// Finds a suppression comment in a line, and the end of the text that it can apply to.
    private static func marker(
        in line: Substring,
        offset: Int,
        _ root: YAMLNode?
    ) -> (range: Range<Substring.Index>, start: Int, end: Int)? {
        for range in line.ranges(of: self.marker) {
            let start = offset + line.utf8.distance(from: line.startIndex, to: range.lowerBound)
            guard let text = root?.text(at: start) else {
                return (range, start, .max)
            }
            if text.isScript {
                return (range, start, text.span.end.offset)
            }
        }
        return nil
    }
}

extension YAMLNode {
    /// Returns the string that contains a file offset, or `nil` if the offset is in a comment.
    fileprivate func text(at offset: Int, isScript: Bool = false) -> (isScript: Bool, span: SourceSpan)? {
        guard self.span.utf8Range.contains(offset) else {
            return nil
        }
        switch self.kind {
        case .scalar: return (isScript, self.span)
        case .sequence(let elements): return elements.lazy.compactMap { $0.text(at: offset) }.first
        case .mapping(let pairs):
            return pairs.lazy.compactMap { pair in
                pair.key.span.utf8Range.contains(offset)
                    ? (false, pair.key.span)
                    : pair.value.text(at: offset, isScript: pair.key.text == "script")
            }.first
        }
    }
}

/// The parsed text after the marker, such as `allow RB0412, RB0413 because …`.
private struct SuppressionComment {
    private(set) var codes: [(code: Diagnostic.Code, range: Range<Int>)] = []
    private(set) var mistake: ParseError?

    struct ParseError {
        let message: String
        /// The range of the offending word, or `nil` for the whole comment.
        var range: Range<Int>?
        var typo: Diagnostic.Typo?
    }

    init(_ text: Substring, offset: Int) {
        var words: [(text: Substring, offset: Int)] = []
        var position = offset
        for word in text.split(separator: " ", omittingEmptySubsequences: false) {
            if !word.isEmpty {
                words.append((word, position))
            }
            position += word.utf8.count + 1
        }
        guard words.first?.text == "allow" else {
            self.mistake = ParseError(message: "the only directive is 'allow'")
            return
        }
        var rest = words.dropFirst()
        while let word = rest.first, word.text != "because" {
            rest = rest.dropFirst()
            let name = word.text.last == "," ? word.text.dropLast() : word.text
            let range = word.offset..<(word.offset + name.utf8.count)
            let code = Diagnostic.Code(String(name))
            switch code.flatMap({ DiagnosticRegistry.severity(of: $0) }) {
            case .warning: code.map { self.codes.append(($0, range)) }
            case .error:
                self.mistake = ParseError(
                    message: "'\(name)' is an error that cannot be allowed",
                    range: range
                )
                return
            case nil:
                let known = DiagnosticRegistry.codes(.warning).lazy.map(\.description)
                let typo = DidYouMean.typo(for: String(name), among: known)
                self.mistake = ParseError(message: "'\(name)' is not a diagnostic code", range: range, typo: typo)
                return
            }
        }
        if self.codes.isEmpty {
            self.mistake = ParseError(message: "it names no code")
        } else if rest.count < 2 {
            self.mistake = ParseError(message: "it gives no reason")
        }
    }
}

extension Diagnostic {
    fileprivate static func badSilence(_ mistake: SuppressionComment.ParseError, at span: SourceSpan) -> Self {
        Self(
            code: Code(458),
            severity: .warning,
            message: "the comment suppresses nothing: \(mistake.message)",
            span: span,
            help: "write # selfheal: allow RB0412 because …",
            typo: mistake.typo
        )
    }

    fileprivate static func idleSilence(_ code: Code, at span: SourceSpan) -> Self {
        .advice(
            Code(459),
            "there is no \(code) to suppress here",
            at: span,
            help: "remove the comment, or put it directly above the line that is reported"
        )
    }
}
