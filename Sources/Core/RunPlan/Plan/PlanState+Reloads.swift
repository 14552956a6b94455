// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

extension PlanState {
    /// Whether its command makes a running service read its files again: a restart, a reload or a SIGHUP.
    package var reloads: Bool {
        guard case .run(let action) = self.action, action.file == nil, action.effect.isMutating else {
            return false
        }
        let text: String =
            switch action.command {
            case .service(_, let verb): verb.rawValue
            case .command(let words): words.map(\.text).joined(separator: " ")
            case .script(let text, _): text
            }
        return action.fullEffect == .restarts || ReloadForms.occur(in: text)
    }

    /// Whether it starts, drains or returns a node, which is as safe outside a stop or a drain as inside.
    package var isSafeInService: Bool {
        self.action.effect == .starts || self.drains != nil || self.returns != nil
    }
}

/// The usual ways to write a reload.
private enum ReloadForms {
    private static let verbs: Set<Substring> = [
        "reload", "--reload", "force-reload", "reload-or-restart", "try-reload-or-restart", "reload-or-try-restart",
        "restart", "try-restart", "condrestart", "reconfigure", "pg_reload_conf", "HUP", "-HUP", "SIGHUP", "-SIGHUP",
    ]
    /// The arguments that mean a reload only to some programs.
    private static let arguments: [(programs: Set<Substring>, words: Set<Substring>)] = [
        (["kill", "pkill", "killall"], ["-1", "-hup", "USR2", "-USR2", "SIGUSR2", "-SIGUSR2"]),
        (["apachectl", "apache2ctl", "apache2", "httpd"], ["graceful"]),
        (["haproxy"], ["-sf"]),
        (["rndc"], ["reconfig"]),
        (["supervisorctl"], ["update"]),
    ]

    static func occur(in script: String) -> Bool {
        script.split(whereSeparator: \.isNewline).contains { line in
            let code = line.split(whereSeparator: \.isWhitespace).prefix { !$0.hasPrefix("#") }.joined(separator: " ")
            return code.split { ";&".contains($0) }.contains(where: self.isReload)
        }
    }

    private static func isReload(_ command: Substring) -> Bool {
        let words = command.replacing("--signal=", with: "").split { " |()'\"".contains($0) }
        let names = words.map { $0.split(separator: "/").last ?? $0 }
        guard let program = names.first(where: { !["sudo", "sh", "bash"].contains($0) && !$0.hasPrefix("-") }) else {
            return false
        }
        // Text is a command only if it is piped into a program, such as HAProxy's socket.
        guard !["echo", "printf", "logger"].contains(program) || command.contains("|") else {
            return false
        }
        let isScript = !program.contains("=") && program.split { "-_.".contains($0) }.contains("reload")
        return isScript || words.contains { self.verbs.contains($0) || $0.hasSuffix("/reload") }
            || self.arguments.contains { !$0.programs.isDisjoint(with: names) && !$0.words.isDisjoint(with: words) }
    }
}
