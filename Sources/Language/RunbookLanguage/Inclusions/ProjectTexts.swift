// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import RunbookSource
import RunbookYAML

/// Reads the files that `script_file`, `files` and `content_file` name, so that the plan holds their texts.
struct ProjectTexts {
    /// The size limit of one file, and of a script's neighbours together, in bytes.
    static let limit = 1 << 20

    let loader: RunbookLoader
    /// The path of the runbook.
    let path: String
    private(set) var diagnostics: [Diagnostic] = []
    /// The texts of the scripts and their neighbours, by their normalized paths from the runbook.
    private(set) var scripts: [String: String] = [:]

    init(loader: RunbookLoader, path: String) {
        (self.loader, self.path) = (loader, path)
    }

    /// Reads a step's files, and returns it with `content` in place of `content_file`, or `nil` if it has none.
    mutating func inlined(_ step: YAMLNode) -> YAMLNode? {
        self.warnOfPath(asScript: step["run"]?["script"]?.scalar)
        if let script = step["run"]?["script_file"]?.scalar, !script.isNull {
            self.read(script, with: step["run"]?["files"].map { $0.sequence ?? [$0] } ?? [])
        }
        guard let body = step["file"], body["content"] == nil, let source = body.pair("content_file"),
            let name = source.value.scalar, !name.isNull
        else {
            return nil
        }
        let text = YAMLScalar(text: self.text(of: name) ?? ":", style: .literal, span: name.span)
        let pair = YAMLPair("content", YAMLNode(kind: .scalar(text), span: name.span), at: source.key.span)
        return step.setting("file", to: body.without([source.key.text]).adding([pair]))
    }

    private mutating func read(_ script: YAMLScalar, with neighbours: [YAMLNode]) {
        let path = RunbookLoader.normal(script.text)
        self.scripts[path] = self.text(of: script)
        var size = 0
        for name in neighbours.compactMap(\.scalar) where !name.isNull {
            let text = self.text(of: name, besideScript: path)
            self.scripts[Self.path(of: name.text, beside: path)] = text
            size += text?.utf8.count ?? 0
            guard size <= Self.limit else {
                let problem = "the step's 'files' are larger than \(Self.limit >> 20) MiB together"
                return self.refuse(name, because: problem, help: "let a command download it on the host")
            }
        }
    }

    static func path(of name: String, beside file: String) -> String {
        let directory = file.split(separator: "/", omittingEmptySubsequences: false).dropLast()
        return RunbookLoader.normal((directory + [name[...]]).joined(separator: "/"))
    }

    private func path(of name: String) -> String {
        Self.path(of: name, beside: self.path)
    }

    private mutating func text(of name: YAMLScalar, besideScript script: String? = nil) -> String? {
        let path = Self.path(of: name.text, beside: script.map(self.path(of:)) ?? self.path)
        let origin = "the directory of the \(script == nil ? "runbook" : "script")"
        var (problem, help) = ("it does not exist, or cannot be read", "expected it at '\(path)', from \(origin)")
        if name.text.hasPrefix("/") || name.text.contains("${{") {
            (problem, help) = ("it is not a fixed, relative path", "write its path from \(origin)")
        } else if let refusal = self.loader.refusal(path, self.path) {
            (problem, help) = (refusal, "move the file into the project, beside or below its selfheal.yaml")
        } else if let text = self.loader.file(path)?.text {
            if text.utf8.count > Self.limit {
                (problem, help) = ("it is larger than \(Self.limit >> 20) MiB", "let a command download it on the host")
            } else if text.unicodeScalars.contains(where: { $0 == "\u{FFFD}" || $0 == "\0" }) {
                (problem, help) = ("it is not UTF-8 text", "let a command download it on the host")
            } else {
                self.refuseOwnEnvironment(name, at: path)
                return text
            }
        }
        self.refuse(name, because: problem, help: help)
        return nil
    }

    private mutating func refuse(_ name: YAMLScalar, because problem: String, help: String) {
        let message = "the file '\(name.text.printable)' cannot be used: \(problem)"
        self.diagnostics.append(
            Diagnostic(code: Diagnostic.Code(280), severity: .error, message: message, span: name.span, help: help)
        )
    }

    private mutating func refuseOwnEnvironment(_ name: YAMLScalar, at path: String) {
        guard self.loader.isOwnEnvironment(path, self.path) else {
            return
        }
        self.diagnostics.append(
            .waivableError(
                Diagnostic.Code(477),
                "the step sends '\(name.text.printable)', which holds Selfheal's own environment and secrets",
                at: name.span,
                help: "give the host a file of its own, and pass a secret with a setting or a secret parameter"
            )
        )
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

extension String {
    /// The script without a byte order mark, and with the line ends of Windows and classic Mac OS converted.
    var withUnixLineEnds: String {
        let text = String(self.unicodeScalars.drop { $0 == "\u{FEFF}" })
        guard text.utf8.contains(UInt8(ascii: "\r")) else {
            return text
        }
        return text.replacing(text.utf8.contains(UInt8(ascii: "\n")) ? "\r\n" : "\r", with: "\n")
    }
}
