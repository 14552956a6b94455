// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import ShellSyntax

extension PlanState {
    /// Whether its command makes a running service read its files again: a restart, a reload or a SIGHUP.
    package var reloads: Bool {
        guard case .run(let action) = self.action, action.file == nil, action.effect.isMutating else {
            return false
        }
        guard action.fullEffect != .restarts else {
            return true
        }
        return switch action.command {
        case .service(_, let verb): verb == .reload
        case .command(let words): ReloadForms.occur(in: ShellCall(arguments: words.map(\.text)))
        case .script(let text, _): ReloadForms.occur(in: ShellScript(text))
        }
    }

    /// Whether it starts, drains or returns a node, which is as safe outside a stop or a drain as inside.
    package var isSafeInService: Bool {
        self.action.effect == .starts || self.drains != nil || self.returns != nil
    }
}

/// The usual ways to write a reload.
private enum ReloadForms {
    private static let verbs: Set<String> = [
        "reload", "--reload", "force-reload", "reload-or-restart", "try-reload-or-restart", "reload-or-try-restart",
        "restart", "try-restart", "condrestart", "reconfigure", "HUP", "-HUP", "SIGHUP", "-SIGHUP",
    ]
    /// The arguments that mean a reload only to some programs.
    private static let arguments: [(programs: Set<String>, words: Set<String>)] = [
        (["kill", "pkill", "killall"], ["-1", "-hup", "USR2", "-USR2", "SIGUSR2", "-SIGUSR2"]),
        (["apachectl", "apache2ctl", "apache2", "httpd"], ["graceful"]),
        (["haproxy"], ["-sf"]),
        (["rndc"], ["reconfig"]),
        (["supervisorctl"], ["update"]),
    ]

    private static let printers: Set<String> = ["echo", "printf", "logger"]

    static func occur(in script: ShellScript) -> Bool {
        script.calls.contains(where: self.isReload) || self.isPiped(in: script)
    }

    static func occur(in call: ShellCall) -> Bool {
        call.shellProgram.map { self.occur(in: ShellScript(call.written[$0.index].text)) }
            ?? call.withNested.contains(where: self.isReload)
    }

    /// Text is a command only if it is piped into a program, such as HAProxy's socket.
    private static func isPiped(in script: ShellScript) -> Bool {
        script.allPipelines.flatMap { $0.commands.dropLast().map(ShellCall.init) }.contains { call in
            call.program.map(self.printers.contains) == true
                && call.arguments.flatMap { $0.split(separator: " ") }.contains { self.verbs.contains(String($0)) }
        }
    }

    private static func isReload(_ call: ShellCall) -> Bool {
        guard let program = call.program, !self.printers.contains(program) else {
            return false
        }
        let words = call.arguments.map { String($0.trimmingPrefix("--signal=")) }
        let file = call.isShell && call.shellProgram == nil ? words.first { !$0.hasPrefix("-") } : nil
        let names = ([program] + words).map(ShellCall.program)
        return (file.map(ShellCall.program) ?? program).split { "-_.".contains($0) }.contains("reload")
            || words.contains { self.verbs.contains($0) || $0.hasSuffix("/reload") }
            || call.shellProgram == nil && words.contains { $0.firstRange(of: "pg_reload_conf(") != nil }
            || self.arguments.contains { !$0.programs.isDisjoint(with: names) && !$0.words.isDisjoint(with: words) }
    }
}
