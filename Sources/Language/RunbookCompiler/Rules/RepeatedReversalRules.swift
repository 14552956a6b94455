// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunVocabulary
import RunbookLanguage
import RunbookSource
import ShellSyntax

/// Warns about an undo or a cleanup that is a copy of its step, where a repetition reverses nothing.
///
/// A reload, a restart or a program of the site can be its own undo, so only known kinds of commands count.
enum RepeatedReversalRules {
    private static let setters: Set<String> = [
        "ln", "mv", "touch", "mkdir", "chmod", "chown", "rm", "iptables", "mount", "umount",
    ]
    private static let switches: Set<String> = ["stop", "start", "enable", "disable", "mask", "unmask"]

    static func check(_ region: RuleRegion) -> [Diagnostic] {
        region.steps.filter { $0.undoKey != nil || $0.cleanupKey != nil }.flatMap { step in
            let reversals = [("undo", step.undo.first), ("cleanup", step.cleanup.first)]
            return reversals.compactMap { kind, reversal -> Diagnostic? in
                guard let reversal, self.repeats(reversal.verb, step.verb), kind == "undo" || !self.removes(step.verb)
                else {
                    return nil
                }
                return .waivableError(
                    Diagnostic.Code(492),
                    "the \(kind) of '\(step.name.value)' repeats the step instead of reversing it",
                    at: reversal.verbSpan,
                    help: "write the opposite command, or the value from before the step"
                )
            }
        }
    }

    /// Whether it is an `rm`, which may clear a work directory both before and after its use.
    private static func removes(_ verb: VerbSyntax) -> Bool {
        if case .run(let run) = verb { run.commands.first?.program == "rm" } else { false }
    }

    private static func repeats(_ reversal: VerbSyntax, _ verb: VerbSyntax) -> Bool {
        switch (verb, reversal) {
        case (.request(let own), .request(let other)):
            let isSetting =
                own.traffic?.drains != nil || own.body != nil && ["PUT", "PATCH"].contains(own.method?.value)
            return isSetting && self.texts(of: own) == self.texts(of: other)
        case (.run(let own), .run(let other)):
            let hasSameTargets = other.targets == nil || other.targets?.nodes?.text == own.targets?.nodes?.text
            return hasSameTargets && self.setsState(own) && self.texts(of: own) == self.texts(of: other)
        default: return false
        }
    }

    private static func setsState(_ run: RunSyntax) -> Bool {
        if case .service(_, let verb)? = run.command {
            return self.switches.contains(verb.value)
        }
        let commands = run.commands
        guard run.traffic?.drains == nil, commands.count == 1, let program = commands[0].program else {
            return run.traffic?.drains != nil
        }
        let words = commands[0].bare.dropFirst().flatMap { $0.text.lowercased().split(separator: " ") }
        return switch program {
        case "systemctl": words.contains { self.switches.contains(String($0)) }
        case "psql", "mysql", "mariadb", "redis-cli": words.contains("set")
        case "sysctl": words.contains { $0.contains("=") }
        default: self.setters.contains(program) && !words.contains { $0.contains("reload") || $0.contains("restart") }
        }
    }

    private static func texts(of request: RequestSyntax) -> [String?] {
        [request.method?.value, request.url?.text, request.body?.text] + request.headers.map(\.value.text)
    }

    private static func texts(of run: RunSyntax) -> [String?] {
        let service: String? =
            if case .service(let name, let verb)? = run.command { name.value + verb.value } else { nil }
        let variables: [String?] = run.environment.map { "\($0.name.value)=\($0.value.text)" }
        return [service, run.text, run.directory?.text, run.input?.text, run.file?.path?.text] + variables
    }
}
