// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// The stored form of a command as it was rendered, with its secrets as references.
///
/// The inputs of the guard rails are left out, because they matter only until the command is sent.
extension Action {
    func stored(as kind: String) -> JSON {
        let setting = self.setting
        let hasOwnSummary =
            if case .arguments(let words) = self.command {
                self.summary != ActionRendering.summary(of: words)
            } else {
                true
            }
        let file = setting.file.map {
            JSON(fields: ["operation": $0.operation, "copy": $0.copy, "has_secret": $0.hasSecret])
        }
        return JSON(fields: [
            "do": kind, "effect": self.effect, "step": self.step, "target": self.target, "attempt": self.attempt,
            "command": self.command.stored, "summary": hasOwnSummary ? self.summary : nil, "class": self.effectClass,
            "repeat": self.repeating, "timeout": self.timeout,
            "check_time": self.checkTime == self.timeout ? nil : self.checkTime, "become": setting.become,
            "environment": setting.environment.map(\.stored), "directory": setting.directory,
            "input": setting.input?.stored, "file": file, "tools": setting.toolSite, "script_file": setting.scriptFile,
            "output_limit": self.outputLimit, "expected": self.expected, "at": self.requestedAt,
            "affects_machine": self.affectsMachine, "deleted_paths": self.deletedPaths, "has_verify": self.hasVerify,
            "subjects": self.subjects, "drains": self.traffic.drained, "returns": self.traffic.returned,
            "hidden_outputs": self.hiddenOutputs,
        ])
    }

    init(stored reader: RecordReader) throws(ReplayError) {
        let command = try Command(stored: RecordReader(body: reader.value("command"), kind: "command"))
        var setting = Setting(
            become: try reader.optional("become"),
            environment: try reader.objects("environment", Variable.init(stored:)),
            directory: reader.optionalText("directory"),
            input: try reader.object("input", Variable.init(stored:))
        )
        (setting.toolSite, setting.scriptFile) = (try reader.optional("tools"), try reader.optional("script_file"))
        if let stored = try reader.object("file", { $0 }) {
            setting.file = File(try stored.value("operation", as: FileOperation.self), command)
            setting.file?.copy = try stored.text("copy")
            setting.file?.hasSecret = stored.flag("has_secret")
        }
        let words: [String] = if case .arguments(let words) = command { words } else { [] }
        self.init(
            effect: try reader.value("effect"),
            step: try reader.value("step"),
            target: try reader.optional("target"),
            attempt: try reader.number("attempt"),
            command: command,
            summary: reader.optionalText("summary") ?? ActionRendering.summary(of: words),
            effectClass: try reader.value("class"),
            repeating: try reader.value("repeat"),
            timeout: try reader.value("timeout"),
            setting: setting,
            outputLimit: try reader.number("output_limit"),
            expected: try reader.optional("expected"),
            requestedAt: try reader.value("at")
        )
        self.checkTime = try reader.optional("check_time") ?? self.timeout
        (self.affectsMachine, self.hasVerify) = (reader.flag("affects_machine"), reader.flag("has_verify"))
        (self.deletedPaths, self.subjects) = (try reader.values("deleted_paths"), try reader.values("subjects"))
        self.hiddenOutputs = try reader.values("hidden_outputs")
        self.traffic = Traffic(drained: try reader.values("drains"), returned: try reader.values("returns"))
    }
}

extension Action.Command {
    fileprivate var stored: JSON {
        switch self {
        case .arguments(let words): JSON(fields: ["words": words])
        case .script(let text, let environment):
            JSON(fields: ["script": text, "environment": environment.map(\.stored)])
        case .request(let request):
            JSON(fields: [
                "method": request.method, "url": request.url, "headers": request.headers.map(\.stored),
                "body": request.body?.stored, "expected": request.expected,
            ])
        }
    }

    fileprivate init(stored reader: RecordReader) throws(ReplayError) {
        if let text = reader.optionalText("script") {
            self = .script(text: text, environment: try reader.objects("environment", Action.Variable.init(stored:)))
        } else if let method = reader.optionalText("method") {
            self = .request(
                Action.Request(
                    method: method,
                    url: try reader.text("url"),
                    headers: try reader.objects("headers", Action.Variable.init(stored:)),
                    body: try reader.object("body", Action.Variable.init(stored:)),
                    expected: try reader.values("expected")
                )
            )
        } else {
            self = .arguments(try reader.values("words"))
        }
    }
}

extension Action.Variable {
    fileprivate var stored: JSON {
        let pieces = self.pieces.map {
            switch $0 {
            case .literal(let text): JSON(fields: ["text": text])
            case .secret(let name): JSON(fields: ["secret": name])
            }
        }
        return JSON(fields: ["name": self.name, "value": self.value, "pieces": pieces])
    }

    fileprivate init(stored reader: RecordReader) throws(ReplayError) {
        self.init(
            name: try reader.text("name"),
            value: try reader.text("value"),
            pieces: try reader.objects("pieces") { piece throws(ReplayError) in
                if let name = piece.optionalText("secret") {
                    .secret(name: name)
                } else {
                    .literal(try piece.text("text"))
                }
            }
        )
    }
}
