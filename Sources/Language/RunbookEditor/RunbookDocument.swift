// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookCompiler
package import RunbookLanguage
package import RunbookSource
import RunbookYAML

/// A Selfheal file that is open in an editor, with its current text and its latest analysis.
package struct RunbookDocument {
    package private(set) var file: SourceFile
    /// The detected kind, or `nil` if it is not a Selfheal file.
    package private(set) var kind: DocumentKind?
    /// The diagnostics in source order.
    package private(set) var diagnostics: [Diagnostic] = []
    /// The index of the current text once it is prepared, or `nil` while the text is not valid YAML.
    package private(set) var index: RunbookIndex?
    /// The called runbooks, with the positions of their names.
    package private(set) var calls: [Call] = []
    /// Whether the text has changed since the last analysis.
    package private(set) var isStale = false
    /// The index of the last parsable text, for completion.
    private(set) var lastIndex: RunbookIndex?
    private(set) var lastNames: NameScopes?
    /// The latest tree without an index, and whether it matches the current text.
    private var unread: (root: YAMLNode, isCurrent: Bool)?

    let languages: EditorLanguages

    package struct Call: Hashable, Sendable {
        package let path: String
        package let span: SourceSpan
    }

    package init(path: String, text: String, grammar: RunbookGrammar) {
        self.init(SourceFile(path: path, text: text), languages: EditorLanguages(runbook: grammar))
        self.analyze()
        self.prepare()
    }

    /// Creates a document that has not been analyzed.
    package init(_ file: SourceFile, languages: EditorLanguages) {
        self.file = file
        self.languages = languages
        self.edit(file)
    }

    package mutating func replace(text: String) {
        self.edit(SourceFile(path: self.file.path, text: text))
        self.analyze()
        self.prepare()
    }

    /// Replaces the text.
    ///
    /// ``analyze(loader:)`` runs later, on demand, and not after every keystroke.
    package mutating func edit(_ file: SourceFile) {
        self.file = file
        self.isStale = true
    }

    /// Builds the index, which position queries need and diagnostics do not.
    package mutating func prepare() {
        guard let (root, isCurrent) = self.unread else {
            return
        }
        self.unread = nil
        self.lastIndex = RunbookIndex(of: root, grammar: self.grammar)
        self.index = isCurrent ? self.lastIndex : nil
    }

    /// Checks the text and the runbooks that it calls.
    package mutating func analyze(loader: RunbookLoader = .none) {
        self.isStale = false
        self.index = nil
        self.diagnostics = []
        self.calls = []
        self.unread?.isCurrent = false
        self.kind = DocumentKind(of: self.file)
        guard let kind = self.kind else {
            return
        }
        guard kind == .runbook else {
            self.analyze(as: kind)
            return
        }
        let checked = CheckedRunbook(self.file, loader: loader, keepsNames: true)
        self.unread = checked.root.map { ($0, true) } ?? self.unread
        self.lastNames = checked.names ?? self.lastNames
        self.calls = (checked.syntax?.calledRunbooks ?? []).map { name in
            Call(path: RunbookLoader.path(of: name.value, from: self.file.path), span: name.span)
        }
        self.diagnostics = self.atCalls(checked.diagnostics)
    }

    /// Checks a file that is not a runbook, using only its schema's keys and values.
    private mutating func analyze(as kind: DocumentKind) {
        self.lastNames = nil
        guard let language = self.languages.others[kind] else {
            return
        }
        let document = YAMLDocument.parse(self.file, features: language.features)
        self.unread = document.root.map { ($0, true) } ?? self.unread
        self.diagnostics = language.check(document)
    }

    var grammar: RunbookGrammar {
        self.languages.grammar(of: self.kind)
    }

    /// Moves the errors of called runbooks to their call sites, because an editor shows diagnostics per file.
    private func atCalls(_ diagnostics: [Diagnostic]) -> [Diagnostic] {
        var own: [Diagnostic] = []
        var others: [String: [Diagnostic]] = [:]
        for diagnostic in diagnostics {
            if diagnostic.span.path == self.file.path {
                own.append(diagnostic)
            } else {
                others[diagnostic.span.path, default: []].append(diagnostic)
            }
        }
        for (path, mistakes) in others.sorted(by: { $0.key < $1.key }) {
            // An indirectly called runbook is attributed to the first call.
            let call = self.calls.first { $0.path == path } ?? self.calls.first
            own.append(.mistakesInCalled(mistakes, path: path, at: call?.span ?? .wholeFile(self.file.path)))
        }
        return own.inSourceOrder()
    }

    /// The names in scope at each step, as far as they are known.
    var names: NameScopes? {
        self.lastNames
    }
}

/// A change of a text.
package struct TextEdit: Hashable, Sendable {
    package let span: SourceSpan
    package let text: String
}

// MARK: Names

extension RunbookDocument {
    package func definition(at offset: Int) -> RunbookIndex.Mention? {
        self.index.flatMap { index in index.mention(at: offset).flatMap { index.definition(of: $0.symbol) } }
    }

    package func references(at offset: Int) -> [RunbookIndex.Mention] {
        self.index.flatMap { index in index.mention(at: offset).map { index.mentions(of: $0.symbol) } } ?? []
    }

    /// The reason that a name cannot be renamed.
    package struct RenameProblem: Error, Hashable, Sendable {
        package let message: String
    }

    package func rename(at offset: Int, to name: String) throws(RenameProblem) -> [TextEdit] {
        guard let index = self.index, let mention = index.mention(at: offset) else {
            throw RenameProblem(message: "there is no step, parameter, selection, named expression or variable here")
        }
        guard index.definition(of: mention.symbol) != nil else {
            throw RenameProblem(message: "'\(mention.symbol.name)' is not defined in this file")
        }
        guard !Naming.expressionKeywords.contains(name) else {
            throw RenameProblem(message: "'\(name)' is reserved in expressions")
        }
        guard Naming.isName(name) else {
            throw RenameProblem(message: "'\(name)' is not a valid name: start with a-z, then use a-z, 0-9 and '_'")
        }
        let taken = RunbookIndex.Symbol(kind: mention.symbol.kind, name: name)
        if let other = index.definition(of: taken), name != mention.symbol.name {
            throw RenameProblem(message: "'\(name)' is already defined on line \(other.span.start.line)")
        }
        let edits = index.mentions(of: mention.symbol).map { mention in
            TextEdit(span: mention.span, text: self.keepingQuotes(name, at: mention.span))
        }
        if let mistake = self.mistake(after: edits) {
            throw RenameProblem(message: "renaming to '\(name)' would cause an error: \(mistake.message)")
        }
        return edits
    }

    /// Returns the first error that the edits would introduce, such as a name clash.
    private func mistake(after edits: [TextEdit]) -> Diagnostic? {
        guard self.kind == .runbook else {
            return nil
        }
        var bytes = self.file.utf8
        for edit in edits.sorted(by: { $0.span.start > $1.span.start }) {
            bytes.replaceSubrange(edit.span.utf8Range, with: edit.text.utf8)
        }
        // Check both versions without a loader, because the called runbooks are not available here.
        func errors(_ file: SourceFile) -> [Diagnostic] {
            CheckedRunbook(file).diagnostics.filter { $0.severity == .error }
        }
        var known = errors(self.file).map(\.code)
        let changed = SourceFile(path: self.file.path, text: String(decoding: bytes, as: UTF8.self))
        return errors(changed).first { mistake in
            guard let index = known.firstIndex(of: mistake.code) else {
                return true
            }
            known.remove(at: index)
            return false
        }
    }

    /// `steps['look']` keeps its quotes.
    private func keepingQuotes(_ name: String, at span: SourceSpan) -> String {
        let text = self.file.text(of: span)
        guard let first = text.first, first == "'" || first == "\"", text.last == first else {
            return name
        }
        return "\(first)\(name)\(first)"
    }
}

// MARK: Quick fixes

/// An edit that fixes a diagnostic.
package struct QuickFix: Hashable, Sendable {
    package let title: String
    package let diagnostic: Diagnostic
    package let edits: [TextEdit]
}

extension RunbookDocument {
    /// Returns the quick fixes for the diagnostics in a range.
    package func fixes(in range: Range<Int>) -> [QuickFix] {
        self.diagnostics.filter { diagnostic in
            !diagnostic.span.isWholeFile && diagnostic.span.start.offset <= range.upperBound
                && range.lowerBound <= diagnostic.span.end.offset
        }
        .flatMap(self.fixes)
    }

    private func fixes(for diagnostic: Diagnostic) -> [QuickFix] {
        if let word = diagnostic.typo?.meant, let span = self.wrongWord(of: diagnostic) {
            let edit = TextEdit(span: span, text: self.keepingQuotes(word, at: span))
            return [QuickFix(title: "Change to '\(word)'", diagnostic: diagnostic, edits: [edit])]
        }
        let text = self.file.text(of: diagnostic.span)
        guard self.kind == .runbook else {
            return []
        }
        switch diagnostic.code.number {
        case 101:
            guard case .wrongShape(_, needed: .expression, _) = diagnostic.cause, !text.contains("\n") else {
                return []
            }
            // A selection is a list already.
            let inside = String(text.dropFirst().dropLast())
            let isSelection = self.index?.mentions.contains { $0.symbol == .init(kind: .selection, name: inside) }
            guard let quote = ["\"", "'"].first(where: { !text.contains($0 as String) }) else {
                return []
            }
            let edit = TextEdit(span: diagnostic.span, text: isSelection == true ? inside : quote + text + quote)
            return [QuickFix(title: "Write \(edit.text)", diagnostic: diagnostic, edits: [edit])]
        case 105 where !text.isEmpty && text.allSatisfy(\.isNumber):
            return ["s", "m", "h"].map { unit in
                QuickFix(
                    title: "Write \(text)\(unit)",
                    diagnostic: diagnostic,
                    edits: [TextEdit(span: diagnostic.span, text: text + unit)]
                )
            }
        case 204: return self.fix(adding: "max_visits: 3", to: diagnostic.notes.first?.span, diagnostic)
        // A gate's timeout goes inside the `approve` mapping.
        case 222 where diagnostic.cause == .missingTimeout(verb: "wait"):
            return self.fix(adding: "timeout: 5m", to: self.step(around: diagnostic.span), diagnostic)
        case 222 where diagnostic.cause == .missingTimeout(verb: "approve"):
            return [self.fix(adding: "timeout: 15m", inside: diagnostic)]
        case 223: return [self.fix(adding: "on_timeout: refused", inside: diagnostic)]
        case 248:
            let edit = TextEdit(span: diagnostic.span, text: "\"${{ \(text) }}\"")
            return [QuickFix(title: "Write \(edit.text)", diagnostic: diagnostic, edits: [edit])]
        default: return []
        }
    }

    /// Returns the part of a diagnostic's range that the suggestion replaces.
    private func wrongWord(of diagnostic: Diagnostic) -> SourceSpan? {
        let text = self.file.text(of: diagnostic.span)
        guard text != diagnostic.typo?.written else {
            return diagnostic.span
        }
        let isOneWord = text.unicodeScalars.allSatisfy {
            $0.isASCII
                && ($0.properties.isAlphabetic || $0.properties.numericType != nil || "_-'\".".contains(Character($0)))
        }
        return isOneWord && !text.isEmpty ? diagnostic.span : nil
    }

    /// Returns the position of the name of the step that contains `span`.
    private func step(around span: SourceSpan) -> SourceSpan? {
        self.index?.mentions.filter { $0.isDefinition && $0.symbol.kind == .step && $0.whole.contains(span) }
            .max { $0.span.start < $1.span.start }?.span
    }

    /// Inserts a key at the start of the mapping that a diagnostic points at.
    private func fix(adding key: String, inside diagnostic: Diagnostic) -> QuickFix {
        let start = diagnostic.span.start
        let isFlow = self.file.text(of: diagnostic.span).hasPrefix("{")
        let place = isFlow ? start.offset + 1 : start.offset
        let indent = String(repeating: " ", count: start.column - 1)
        let edit = TextEdit(
            span: self.file.span(utf8Range: place..<place),
            text: isFlow ? " \(key)," : "\(key)\n\(indent)"
        )
        return QuickFix(title: "Add '\(key)'", diagnostic: diagnostic, edits: [edit])
    }

    /// Inserts a key below a step's `id`, if that is on its own line.
    private func fix(adding key: String, to name: SourceSpan?, _ diagnostic: Diagnostic) -> [QuickFix] {
        guard let name, !name.isWholeFile else {
            return []
        }
        let line = self.file.line(name.start.line)
        guard let position = line.range(ofWord: "id:"), !line.contains("{") else {
            return []
        }
        let indent = String(repeating: " ", count: position)
        let end = self.file.utf8Range(ofLine: name.start.line).upperBound
        let edit = TextEdit(span: self.file.span(utf8Range: end..<end), text: "\n\(indent)\(key)")
        return [QuickFix(title: "Add '\(key)'", diagnostic: diagnostic, edits: [edit])]
    }
}

extension String {
    /// The column at which a word begins.
    fileprivate func range(ofWord word: String) -> Int? {
        let (text, wanted) = (Array(self.utf8), Array(word.utf8))
        guard text.count >= wanted.count else {
            return nil
        }
        return (0...(text.count - wanted.count)).first { Array(text[$0..<$0 + wanted.count]) == wanted }
    }
}

extension Diagnostic {
    fileprivate static func mistakesInCalled(_ mistakes: [Diagnostic], path: String, at span: SourceSpan) -> Self {
        let count = mistakes.count == 1 ? "an error" : "\(mistakes.count) errors"
        return Self(
            code: mistakes[0].code,
            severity: .error,
            message: "the called runbook '\(path)' has \(count): \(mistakes[0].message)",
            span: span,
            notes: mistakes.prefix(8).map { Note(message: $0.message, span: $0.span) },
            help: "fix that file; 'selfheal check' shows the lines"
        )
    }
}
