// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The syntax tree of a program for `sh` or `bash`.
///
/// Reading expands nothing and never fails: an operator or a keyword that is out of place is skipped. Its time is linear
/// in the length of the text.
package struct ShellScript {
    package enum Problem: Hashable, Sendable {
        /// The UTF-8 offset of a quote that is still open at the end.
        case unclosedQuote(Int)
        /// The UTF-8 offset at which ``ShellScript/depthLimit`` is exceeded. The rest of the text is not read.
        case tooDeep(Int)
    }

    /// The most levels of compound commands, expansions and programs that are passed to another shell.
    package static let depthLimit = 32

    package let pipelines: [ShellPipeline]
    package let problem: Problem?

    package init(_ text: String) {
        self.init(text, depth: 0)
    }

    init(_ text: String, depth: Int) {
        var reader = ShellReader(bytes: Array(text.utf8), offset: 0, depth: depth)
        self.pipelines = reader.readList(closedBy: nil)
        self.problem = reader.problem
    }

    /// All pipelines, each before those that are nested in it.
    package var allPipelines: [ShellPipeline] {
        var all: [ShellPipeline] = []
        func add(_ pipeline: ShellPipeline) {
            all.append(pipeline)
            for inner in pipeline.commands.lazy.flatMap(\.nested) {
                add(inner)
            }
        }
        for pipeline in self.pipelines {
            add(pipeline)
        }
        return all
    }
}

/// One command, or several that are joined by `|`.
package struct ShellPipeline {
    package enum Separator: Sendable {
        /// A `;`, a line break, or the end of the list.
        case sequence
        case and
        case or
        case background
    }

    /// Never empty.
    package let commands: [ShellCommand]
    package var isNegated = false
    /// Whether it stands between `if`, `elif`, `while` or `until` and the body.
    package var isCondition = false
    /// Whether a keyword such as `else`, or the `;;` of `case`, follows it.
    package var endsBranch = false
    /// The operator that follows it.
    package var separator = Separator.sequence

    package var range: Range<Int> {
        self.commands[0].range.lowerBound..<self.commands[self.commands.count - 1].range.upperBound
    }
}

/// A simple or a compound command.
package struct ShellCommand {
    package enum Kind: Sendable {
        case simple
        /// A `for` or `select` loop, whose words are its head, such as `for name in a b`.
        case loop
        /// A branch, another loop, a group, a subshell, arithmetic, or the definition of a function.
        case compound
    }

    package var kind = Kind.simple
    /// The assignments, the program and its arguments.
    package var words: [ShellWord] = []
    package var redirections: [ShellRedirection] = []
    /// The lists of a compound command, one after the other.
    package var body: [ShellPipeline] = []
    /// The UTF-8 offsets in the script.
    package var range = 0..<0
    /// The commands of `$(…)`, backquotes and `<(…)` in its words.
    var substitutions: [ShellPipeline] = []

    /// The pipelines of its substitutions, also in here-documents, and of its body.
    package var nested: [ShellPipeline] {
        self.substitutions + self.redirections.flatMap(\.operand.substitutions) + self.body
    }
}

package struct ShellRedirection {
    package enum Kind: Sendable {
        case read
        /// Empties the file before the command starts.
        case overwrite
        case append
        case duplicate
        /// A here-document or a here-string.
        case text
    }

    /// A reference, because the text of a here-document follows only after the line of its command.
    final class Operand {
        var word: ShellWord
        var substitutions: [ShellPipeline] = []

        init(_ word: ShellWord) {
            self.word = word
        }
    }

    package let kind: Kind
    package let descriptor: Int
    let operand: Operand

    /// The file, the other descriptor, or the text.
    package var target: ShellWord { self.operand.word }

    package var writes: Bool { self.kind == .overwrite || self.kind == .append }
}
