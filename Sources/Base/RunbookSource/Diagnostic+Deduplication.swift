// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension Sequence<Diagnostic> {
    /// Merges repeated and follow-up diagnostics into notes of the first, so that one mistake gives one message.
    ///
    /// For example, a renamed step that is unknown in ten places yields one message that lists all ten.
    package func withoutFollowUps() -> [Diagnostic] {
        let all = Array(self)
        // Lint warnings are never merged.
        guard all.indices.contains(where: { all[$0].code.number < 400 }) else {
            return all
        }
        var kept: [Diagnostic] = []
        var first: [DuplicateKey: Int] = [:]
        let crowded = all.filter { $0.code.number == 113 }
        let syntax = all.filter { $0.code.number < 100 }
        let lost = UnusableNames(all)
        var consequences: [Diagnostic] = []
        var last: Diagnostic?
        for diagnostic in all {
            defer { last = diagnostic }
            if diagnostic.continues(from: last) { continue }
            if lost.explains(diagnostic) {
                consequences.append(diagnostic)
                continue
            }
            // A value with a syntax error needs no shape error.
            if diagnostic.code.number == 101,
                syntax.contains(where: { diagnostic.span.contains($0.span) || diagnostic.span.begins(behind: $0.span) })
            {
                continue
            }
            // A key that a failed YAML merge would have supplied is not missing.
            if [103, 112].contains(diagnostic.code.number),
                syntax.contains(where: { $0.code.number == 16 && diagnostic.span.contains($0.span) })
            {
                continue
            }
            // 'steps.check-first' parses as a subtraction.
            if diagnostic.code.number == 303, let last, lost.explains(last), last.missesStep,
                diagnostic.span.start.offset == last.span.end.offset + 1
            {
                continue
            }
            // Two steps that run together also have duplicate titles.
            if diagnostic.code.number == 13, crowded.contains(where: { diagnostic.isCrowded(by: $0) }) {
                continue
            }
            guard let echo = DuplicateKey(diagnostic) else {
                kept.append(diagnostic)
                continue
            }
            guard let index = first[echo] else {
                first[echo] = kept.count
                kept.append(diagnostic)
                continue
            }
            if kept[index].notes.count < DuplicateKey.noteLimit, !diagnostic.span.isWholeFile {
                kept[index].notes.append(Diagnostic.Note(message: "and here", span: diagnostic.span))
            }
        }
        return lost.noting(consequences, in: kept)
    }
}

/// Tracks names whose definitions are invalid, so that references to them are not reported as further mistakes.
private struct UnusableNames {
    private let areStepsLost: Bool
    private let areVariablesLost: Bool

    init(_ all: [Diagnostic]) {
        func count(_ isAbout: (Diagnostic) -> Bool) -> Int { all.count(where: isAbout) }
        let steps = count { $0.hasNamelessStep }
        let variables = count { $0.hasNamelessVariable }
        // If more names are unknown than were lost, some of them are separate mistakes.
        self.areStepsLost = steps > 0 && Set(all.filter(\.missesStep).compactMap(DuplicateKey.init)).count <= steps
        self.areVariablesLost =
            variables > 0 && Set(all.filter(\.missesVariable).compactMap(DuplicateKey.init)).count <= variables
    }

    func explains(_ diagnostic: Diagnostic) -> Bool {
        self.areStepsLost && diagnostic.missesStep || self.areVariablesLost && diagnostic.missesVariable
    }

    /// Attaches the unresolved references as notes to the first error that may have caused them.
    func noting(_ consequences: [Diagnostic], in diagnostics: [Diagnostic]) -> [Diagnostic] {
        var noted = diagnostics
        for consequence in consequences {
            let isCause = { (cause: Diagnostic) in
                consequence.missesStep ? cause.hasNamelessStep : cause.hasNamelessVariable
            }
            if let cause = noted.firstIndex(where: isCause), noted[cause].notes.count < DuplicateKey.noteLimit {
                noted[cause].notes.append(Diagnostic.Note(message: consequence.message, span: consequence.span))
            }
        }
        return noted
    }
}

extension SourceSpan {
    /// Whether it starts right after `other`, where an unparsable text leaves an empty value.
    fileprivate func begins(behind other: SourceSpan) -> Bool {
        self.isInFile(of: other) && self.start.offset == other.end.offset
    }
}

extension Diagnostic {
    fileprivate var hasNamelessStep: Bool {
        switch self.code.number {
        case 102: self.typo?.meant == "id"

        case 108: self.cause == .badStepName
        default: self.indicatesMergedEntries
        }
    }

    /// Whether the first line of a step or parameter is missing, so that it merged with the one above.
    private var indicatesMergedEntries: Bool { self.code.number == 13 || self.code.number == 113 }

    fileprivate var hasNamelessVariable: Bool {
        self.code.number == 206 || self.cause == .badVariableName || self.indicatesMergedEntries
    }

    fileprivate var missesStep: Bool {
        switch self.cause {
        case .unknownStep, .unknownField(_, record: "steps"): true
        default: false
        }
    }

    fileprivate var missesVariable: Bool {
        if case .unknownField(_, record: "parameters") = self.cause { true } else { self.code.number == 303 }
    }

    /// Whether it reports a duplicate key on the line after one that `other` reports.
    fileprivate func continues(from other: Diagnostic?) -> Bool {
        guard let other, self.code.number == 13, other.code.number == 13 else { return false }
        return self.span.isInFile(of: other.span) && self.span.start.line <= other.span.end.line + 1
    }
}

/// The identity of an unknown name, by which diagnostics are merged.
private struct DuplicateKey: Hashable {
    private let what: String

    static let noteLimit = 8

    init?(_ diagnostic: Diagnostic) {
        var path: String { diagnostic.span.path }
        switch diagnostic.cause {
        case .unknownStep(let name), .unknownField(let name, record: "steps"): self.what = "\(path) step \(name)"
        case .unknownName(let name): self.what = "\(path) name \(name)"
        case _ where [304, 305, 307].contains(diagnostic.code.number):
            self.what = "\(path) \(diagnostic.code) \(diagnostic.message)"
        default: return nil
        }
    }
}

extension Diagnostic {
    /// Whether a duplicate key surrounds a step's second verb, in the same column.
    fileprivate func isCrowded(by other: Diagnostic) -> Bool {
        guard let own = self.notes.first?.span, let others = other.notes.first?.span, self.span.isInFile(of: other.span)
        else {
            return false
        }
        return self.span.start.column == other.span.start.column && own.start <= other.span.start
            && others.start <= self.span.start
    }
}
