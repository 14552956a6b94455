// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Reads the commands of a shell script, by recursive descent and without backtracking.
struct ShellReader {
    private struct HereDocument {
        let operand: ShellRedirection.Operand
        let stripsTabs: Bool
    }

    let bytes: [UInt8]
    /// The position of the bytes in the whole script.
    let offset: Int
    var depth: Int
    var position = 0
    var problem: ShellScript.Problem?
    /// The substitutions of the command that is being read.
    var substitutions: [ShellPipeline] = []
    /// The here-documents whose text begins on the next line.
    private var pending: [HereDocument] = []

    init(bytes: [UInt8], offset: Int, depth: Int) {
        (self.bytes, self.offset, self.depth) = (bytes, offset, depth)
    }

    // MARK: Lists

    private static let dividers: Set<String> = ["then", "else", "elif", "do", "fi", "done", "esac", "}"]
    private static let closers = [
        "if": "fi", "while": "done", "until": "done", "for": "done", "select": "done", "case": "esac", "{": "}",
    ]

    mutating func readList(closedBy closer: String?, startsWithCondition: Bool = false) -> [ShellPipeline] {
        guard self.descend() else {
            return []
        }
        defer { self.depth -= 1 }
        var (list, isCondition) = ([ShellPipeline](), startsWithCondition)
        func endBranch() {
            if !list.isEmpty { list[list.count - 1].endsBranch = true }
        }
        if closer == "esac" {
            self.skipPatterns()
        }
        while self.skipBlankLines() {
            if self.take(")") {
                if closer == ")" { break }
            } else if self.take(";;&") || self.take(";;") || self.take(";&") {
                endBranch()
                if closer == "esac" { self.skipPatterns() }
            } else if let word = self.shortWord, Self.dividers.contains(word) {
                self.position += word.utf8.count
                endBranch()
                if word == closer { break }
                isCondition = word == "elif"
            } else {
                let start = self.position
                if var pipeline = self.readPipeline() {
                    pipeline.isCondition = isCondition
                    list.append(pipeline)
                }
                self.position = max(self.position, start + 1)
            }
        }
        return list
    }

    private mutating func readPipeline() -> ShellPipeline? {
        var isNegated = false
        while let word = self.shortWord, word == "!" || word == "time" && self.timesCompoundCommand {
            isNegated = isNegated != (word == "!")
            self.position += word.utf8.count
            self.skipBlanks()
        }
        var commands: [ShellCommand] = []
        while let command = self.readCommand() {
            commands.append(command)
            guard !self.isAt("||"), self.take("|&") || self.take("|"), self.skipBlankLines() else {
                break
            }
        }
        guard !commands.isEmpty else {
            return nil
        }
        var pipeline = ShellPipeline(commands: commands, isNegated: isNegated)
        if self.take("&&") {
            pipeline.separator = .and
        } else if self.take("||") {
            pipeline.separator = .or
        } else if self.take("&") {
            pipeline.separator = .background
        }
        return pipeline
    }

    /// Whether the `time` at the position is the keyword of `bash`, which no program can stand in for.
    private var timesCompoundCommand: Bool {
        self.shortWord(at: self.position + "time ".utf8.count).map { Self.closers[$0] != nil || $0 == "!" } == true
    }

    /// Skips the patterns of a branch of `case`, which are no commands.
    private mutating func skipPatterns() {
        guard self.skipBlankLines(), self.shortWord != "esac" else {
            return
        }
        _ = self.take("(")
        repeat {
            self.skipBlanks()
        } while self.take("|") || self.readWord() != nil
        _ = self.take(")")
    }

    // MARK: Commands

    private mutating func readCommand() -> ShellCommand? {
        var outer: [ShellPipeline] = []
        swap(&outer, &self.substitutions)
        defer { swap(&outer, &self.substitutions) }
        let start = self.position
        var command = self.readCompoundCommand() ?? ShellCommand()
        var end = self.position
        while true {
            self.skipBlanks()
            if let redirection = self.readRedirection() {
                command.redirections.append(redirection)
            } else if command.kind == .simple, let word = self.readWord() {
                command.words.append(word)
            } else if command.kind == .simple, command.words.count == 1, self.takeEmptyParentheses() {
                command = self.readFunctionBody()
            } else {
                break
            }
            end = self.position
        }
        command.range = self.range(start, end)
        command.substitutions = self.substitutions
        return end > start ? command : nil
    }

    private mutating func readCompoundCommand() -> ShellCommand? {
        if self.skipArithmetic() {
            return ShellCommand(kind: .compound)
        }
        if self.take("(") {
            return ShellCommand(kind: .compound, body: self.readList(closedBy: ")"))
        }
        guard let keyword = self.shortWord else {
            return nil
        }
        var command = ShellCommand(kind: .compound)
        switch keyword {
        case "[[": return self.readTest()
        case "function":
            _ = self.readWords(limit: 2)
            _ = self.takeEmptyParentheses()
            return self.readFunctionBody()
        case "for", "select":
            (command.kind, command.words) = (.loop, self.readWords(limit: 2))
            command.words += self.shortWord == "in" ? self.readWords(limit: .max) : []
        case "case":
            _ = self.readWords(limit: 2)
            _ = self.skipBlankLines()
            _ = self.readWords(limit: 1)
        case "if", "while", "until", "{": self.position += keyword.utf8.count
        default: return nil
        }
        let startsWithCondition = ["if", "while", "until"].contains(keyword)
        command.body = self.readList(closedBy: Self.closers[keyword], startsWithCondition: startsWithCondition)
        return command
    }

    private mutating func readWords(limit: Int) -> [ShellWord] {
        var words: [ShellWord] = []
        while words.count < limit, let word = self.readWord() {
            words.append(word)
            self.skipBlanks()
        }
        return words
    }

    /// Reads `[[ … ]]`, in which operators neither redirect nor separate.
    private mutating func readTest() -> ShellCommand {
        var command = ShellCommand()
        while command.words.last?.text != "]]", self.skipBlankLines(), !self.isAt(";") {
            if let word = self.readWord() {
                command.words.append(word)
            } else {
                self.position += 1
            }
        }
        return command
    }

    private mutating func takeEmptyParentheses() -> Bool {
        self.take("()") || self.take("( )")
    }

    private mutating func readFunctionBody() -> ShellCommand {
        var function = ShellCommand(kind: .compound)
        if self.skipBlankLines(), self.descend() {
            function.body = self.readCommand().map { [ShellPipeline(commands: [$0])] } ?? []
            self.depth -= 1
        }
        return function
    }

    // MARK: Redirections

    private static let operators: [(sign: StaticString, kind: ShellRedirection.Kind)] = [
        ("<<<", .text), ("<<-", .text), ("<<", .text), ("<&", .duplicate), ("<>", .read), ("<", .read),
        (">>", .append), (">&", .duplicate), (">|", .overwrite), (">", .overwrite), ("&>>", .append),
        ("&>", .overwrite),
    ]

    private mutating func readRedirection() -> ShellRedirection? {
        let start = self.position
        self.skip(while: \.isDigit)
        let number = start..<self.position
        let (isInput, isHereDocument) = (self.isAt("<"), self.isAt("<<") && !self.isAt("<<<"))
        let stripsTabs = self.isAt("<<-")
        guard isInput || self.isAt(">") || number.isEmpty && self.isAt("&>"), !self.isAtProcessSubstitution,
            let (sign, kind) = Self.operators.first(where: { self.isAt($0.sign) })
        else {
            self.position = start
            return nil
        }
        self.position += sign.utf8CodeUnitCount
        self.skipBlanks()
        let operand = ShellRedirection.Operand(self.readWord() ?? ShellWord(argument: ""))
        if isHereDocument {
            self.pending.append(HereDocument(operand: operand, stripsTabs: stripsTabs))
        }
        return ShellRedirection(kind: kind, descriptor: Int(self.text(number)) ?? (isInput ? 0 : 1), operand: operand)
    }

    private mutating func readText(of document: HereDocument) {
        let (delimiter, start) = (document.operand.word, self.position)
        var end = self.bytes.count
        while self.current != nil {
            let lineStart = self.position
            self.skip { document.stripsTabs && $0 == UInt8(ascii: "\t") }
            let textStart = self.position
            self.skip { $0 != UInt8(ascii: "\n") }
            let isLast = self.bytes[textStart..<self.position].elementsEqual(delimiter.text.utf8)
            _ = self.take("\n")
            if isLast {
                end = lineStart
                break
            }
        }
        // Any quote in the delimiter turns the expansions off.
        guard delimiter.range.count == delimiter.text.utf8.count else {
            document.operand.word = ShellWord(argument: self.text(start..<end))
            return
        }
        var inner = ShellReader(bytes: Array(self.bytes[start..<end]), offset: self.offset + start, depth: self.depth)
        document.operand.word = inner.readExpandedText()
        document.operand.substitutions = inner.substitutions
        self.adoptLimit(of: inner)
    }

    // MARK: Bytes

    var current: Unicode.Scalar? {
        self.position < self.bytes.count ? Unicode.Scalar(self.bytes[self.position]) : nil
    }

    func isAt(_ sign: StaticString) -> Bool {
        sign.withUTF8Buffer { wanted in
            var index = 0
            while index < wanted.count, self.position + index < self.bytes.count,
                self.bytes[self.position + index] == wanted[index]
            {
                index += 1
            }
            return index == wanted.count
        }
    }

    mutating func take(_ sign: StaticString) -> Bool {
        let isFound = self.isAt(sign)
        self.position += isFound ? sign.utf8CodeUnitCount : 0
        return isFound
    }

    mutating func skip(while matches: (UInt8) -> Bool) {
        while self.position < self.bytes.count, matches(self.bytes[self.position]) {
            self.position += 1
        }
    }

    func text(_ range: Range<Int>) -> String {
        String(decoding: self.bytes[range], as: UTF8.self)
    }

    func range(_ start: Int, _ end: Int) -> Range<Int> {
        self.offset + start..<self.offset + end
    }

    /// The bytes up to the end of the word, if they are few enough for a keyword.
    private var shortWord: String? { self.shortWord(at: self.position) }

    private func shortWord(at start: Int) -> String? {
        let limit = start + "function".utf8.count
        var end = start
        while end < self.bytes.count, end <= limit, !Self.endsWord(self.bytes[end]) {
            end += 1
        }
        return end > start && end <= limit ? self.text(start..<end) : nil
    }

    /// Skips blanks, continued lines and a comment.
    private mutating func skipBlanks() {
        repeat {
            self.skip { $0 == UInt8(ascii: " ") || $0 == UInt8(ascii: "\t") || $0 == UInt8(ascii: "\r") }
        } while self.take("\\\n")
        if self.current == "#" {
            self.skip { $0 != UInt8(ascii: "\n") }
        }
    }

    /// Also skips line breaks with their here-documents, and returns whether any text is left.
    mutating func skipBlankLines() -> Bool {
        self.skipBlanks()
        while self.take("\n") {
            for document in self.pending {
                self.readText(of: document)
            }
            self.pending = []
            self.skipBlanks()
        }
        return self.current != nil
    }

    /// Enters a level, or ends the reading at the limit.
    mutating func descend() -> Bool {
        guard self.depth <= ShellScript.depthLimit else {
            self.stop(.tooDeep(self.offset + self.position))
            return false
        }
        self.depth += 1
        return true
    }

    mutating func stop(_ problem: ShellScript.Problem) {
        self.problem = self.problem ?? problem
        self.position = self.bytes.count
    }

    mutating func adoptLimit(of inner: ShellReader) {
        if case .tooDeep(let offset)? = inner.problem {
            self.stop(.tooDeep(offset))
        }
    }
}
