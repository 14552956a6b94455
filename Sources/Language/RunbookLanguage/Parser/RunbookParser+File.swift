// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML

/// Parses the `file` verb, as a command whose input is the content.
extension RunbookParser {
    func file(_ reader: inout MappingReader) -> RunSyntax {
        var run = RunSyntax()
        run.targets = self.targets(&reader)
        let hasTargets = run.targets != nil
        run.local = reader.bool("local") ?? reader.keySpan("local").map { Spanned(!hasTargets, at: $0) }
        let path = reader.require("path", because: "name the file: path: /etc/app.conf")
        run.file = FileSyntax(
            path: path.flatMap { reader.template($0, "path") }.flatMap(self.checkedPath),
            mode: reader.text("mode").flatMap(self.mode),
            owner: reader.template("owner"),
            group: reader.template("group"),
            validation: reader.template("validate")
        )
        // ``ProjectTexts`` has replaced the key, unless the document has errors.
        let source = reader.text("content_file")
        if let source, reader.pair("content") != nil {
            self.sink.report(
                .badValue("content_file", "used together with 'content'", at: source.span, help: "remove one of them")
            )
        }
        let content =
            source != nil
            ? reader.take("content")
            : reader.require(
                "content",
                because: "add the whole text of the file; content: \"\" is an empty file"
            )
        run.input = content.flatMap { reader.template($0, "content") }
        run.effect = Spanned(.changes, at: reader.span)
        run.batch = reader.take("batch").flatMap(self.batch)
        run.become = reader.take("become").flatMap { self.become($0, reader) }
        return run
    }

    /// Checks the literal parts of a path; the rest is checked before the command is sent.
    private func checkedPath(_ path: TemplateSyntax) -> TemplateSyntax? {
        guard let parts = path.cel?.parts else {
            return path
        }
        let sample = parts.enumerated().map { index, part in
            if case .literal(let text) = part { text } else { index == 0 ? "/name" : "name" }
        }
        guard let problem = FileOperation.problem(withPath: sample.joined()) else {
            return path
        }
        let help = "write the full path of the file, such as /etc/app.conf"
        self.sink.report(.badValue("path", "used, because it \(problem)", at: path.span, help: help))
        return nil
    }

    private func mode(_ text: Spanned<String>) -> Spanned<String>? {
        let digits = text.value.utf8
        guard (3...4).contains(digits.count),
            digits.allSatisfy({ (UInt8(ascii: "0")...UInt8(ascii: "7")).contains($0) })
        else {
            let help = "write three or four octal digits, such as \"0640\""
            self.sink.report(.badValue("mode", "'\(text.value.prefix(40))'", at: text.span, help: help))
            return nil
        }
        return Spanned(digits.count == 3 ? "0" + text.value : text.value, at: text.span)
    }
}
