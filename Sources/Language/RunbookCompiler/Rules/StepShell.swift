// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookLanguage
import RunbookSource
import RunbookYAML
import ShellSyntax

/// The shell program of a step: its script, or the text that its command passes to `sh -c`.
struct StepShell {
    let text: String
    let script: ShellScript
    /// The options with which the shell starts.
    let options: ShellOptions
    /// Whether it is the text of `script`.
    let isInline: Bool
    let span: (Range<Int>) -> SourceSpan

    /// Returns `nil` if the step has no shell.
    init?(_ run: RunSyntax) {
        switch run.command {
        case .script(let script):
            guard let interpreter = script.interpreter else {
                return nil
            }
            let map = script.scalar.map
            (self.text, self.options, self.isInline) = (script.text, interpreter.options, script.path == nil)
            self.span = { map.span(ofUTF8Range: $0) }
        case .command(let words):
            guard let (program, options) = Self.program(in: words) else {
                return nil
            }
            (self.text, self.options, self.isInline) = (program.text, options, false)
            self.span = { program.span(of: $0) }
        case nil, .service: return nil
        }
        self.script = ShellScript(self.text)
    }

    /// Returns the word that a command passes to a shell with `-c`, also through a program such as `docker exec`.
    static func program(in words: [TemplateSyntax]) -> (program: TemplateSyntax, options: ShellOptions)? {
        for start in words.indices where ShellCall.startsShell(words[start].text) {
            // A shell that an option names is not started, as in `useradd -s /bin/sh -c COMMENT`.
            if start == 0 || !["-s", "--shell"].contains(words[start - 1].text),
                let (index, options) = ShellCall(arguments: words[start...].map(\.text)).shellProgram
            {
                return (words[start + index], options)
            }
        }
        return nil
    }

    /// All pipelines, each with the options that the commands above it have left.
    var pipelines: [(pipeline: ShellPipeline, options: ShellOptions)] {
        var options = self.options
        return self.script.allPipelines.map { pipeline in
            options.apply(pipeline.commands[0])
            return (pipeline, options)
        }
    }
}

extension ScriptSyntax {
    /// Its shell, or `nil` if it is in another language.
    var interpreter: ShellInterpreter? {
        ShellInterpreter(of: self.text, otherwise: self.path == nil ? .strict : .plain)
    }

    /// The text for the plan, in which an inline script without `#!` stops at an error or an unset variable.
    ///
    /// The options are part of the text, so previews show them and a stored plan keeps its own. They share the first
    /// line, so the shell's messages have the author's line numbers.
    var plannedText: String {
        guard self.path == nil, !ShellInterpreter.isNamed(in: self.text) else {
            return self.text
        }
        // A script that begins by choosing both options overrides them anyway.
        var (fromPlain, fromStrict) = (ShellOptions.plain, ShellOptions.strict)
        if let first = ShellScript(self.text).pipelines.first, first.commands.count == 1, first.separator == .sequence {
            fromPlain.apply(first.commands[0])
            fromStrict.apply(first.commands[0])
        }
        return fromPlain == fromStrict ? self.text : "set -eu; " + self.text
    }
}
