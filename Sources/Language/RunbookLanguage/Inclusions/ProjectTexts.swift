// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import RunbookSource
import RunbookYAML

/// Replaces `script_file` and `content_file` with the texts of those files, so that the plan holds them.
struct ProjectTexts {
    /// The size limit of one file, in bytes.
    static let limit = 1 << 20

    let loader: RunbookLoader
    /// The path of the runbook.
    let path: String
    private(set) var diagnostics: [Diagnostic] = []

    init(loader: RunbookLoader, path: String) {
        (self.loader, self.path) = (loader, path)
    }

    /// Returns the step with the text of its file, or `nil` if it names none.
    mutating func inlined(_ step: YAMLNode) -> YAMLNode? {
        self.warnOfPath(asScript: step["run"]?["script"]?.scalar)
        for (verb, key) in [("run", "script"), ("file", "content")] {
            guard let body = step[verb], body[key] == nil, let source = body.pair("\(key)_file"),
                let name = source.value.scalar, !name.isNull
            else {
                continue
            }
            let content = self.text(of: name) ?? ":"
            let text = YAMLScalar(
                text: key == "script" ? Self.forUnix(content) : content,
                style: .literal,
                span: name.span
            )
            let pair = YAMLPair(key, YAMLNode(kind: .scalar(text), span: name.span), at: source.key.span)
            return step.setting(verb, to: body.without([source.key.text]).adding([pair]))
        }
        return nil
    }

    /// Removes the byte order mark and the carriage returns of a script that was saved on Windows, as YAML does.
    private static func forUnix(_ script: String) -> String {
        String(String.UnicodeScalarView(script.unicodeScalars.drop { $0 == "\u{FEFF}" })).replacing("\r\n", with: "\n")
    }

    private func path(of name: String) -> String {
        let directory = self.path.split(separator: "/", omittingEmptySubsequences: false).dropLast()
        return RunbookLoader.normal((directory + [name[...]]).joined(separator: "/"))
    }

    private mutating func text(of name: YAMLScalar) -> String? {
        let path = self.path(of: name.text)
        var (problem, help) = ("it does not exist, or cannot be read", "expected it at '\(path)'")
        if name.text.hasPrefix("/") || name.text.contains("${{") {
            (problem, help) = ("it is not a fixed, relative path", "write its path from the directory of the runbook")
        } else if let refusal = self.loader.refusal(path, self.path) {
            (problem, help) = (refusal, "move the file into the project, beside or below its selfheal.yaml")
        } else if let text = self.loader.file(path)?.text {
            if text.utf8.count > Self.limit {
                (problem, help) = ("it is larger than \(Self.limit >> 20) MiB", "let a command download it on the host")
            } else if text.unicodeScalars.contains(where: { $0 == "\u{FFFD}" || $0 == "\0" }) {
                (problem, help) = ("it is not UTF-8 text", "let a command download it on the host")
            } else {
                return text
            }
        }
        let message = "the file '\(name.text.printable)' cannot be used: \(problem)"
        self.diagnostics.append(
            Diagnostic(code: Diagnostic.Code(280), severity: .error, message: message, span: name.span, help: help)
        )
        return nil
    }

    /// Warns about a script that is only the path of a file in the project, which the host does not have.
    private mutating func warnOfPath(asScript script: YAMLScalar?) {
        guard let script, script.style == .plain, !script.text.hasPrefix("/"), script.text.utf8.count < 200,
            script.text.contains("/") || script.text.hasSuffix(".sh"),
            script.text.allSatisfy({ $0.isLetter || $0.isNumber || "./_-".contains($0) }),
            [script.text, "../\(script.text)"].contains(where: { self.loader.file(self.path(of: $0)) != nil })
        else {
            return
        }
        self.diagnostics.append(
            Diagnostic(
                code: Diagnostic.Code(476),
                severity: .warning,
                message: "the host looks for '\(script.text)' in its own working directory",
                span: script.span,
                help: "to send the project's file, write 'script_file' with its path from the directory of the runbook"
            )
        )
    }
}
