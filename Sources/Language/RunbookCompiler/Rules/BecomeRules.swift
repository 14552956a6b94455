// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunVocabulary
import RunbookLanguage
import RunbookSource
import ShellSyntax

/// Warns about a missing `become`, where the runbook itself shows that the default user is not the right one.
enum BecomeRules {
    /// Database clients that log in with the name of their Unix user, unless they are given another.
    private static let peerClients: Set<String> = [
        "psql", "pg_dump", "pg_dumpall", "pg_restore", "vacuumdb", "reindexdb", "createdb", "dropdb",
    ]
    /// Clients whose rights come from their server, and not from the Unix user.
    private static let networkClients: Set<String> = [
        "redis-cli", "valkey-cli", "keydb-cli", "mongosh", "mongo", "cqlsh", "etcdctl", "consul", "vault", "curl",
        "zkCli", "zookeeper-shell", "nsupdate",
    ]
    /// Programs that change the user or the host themselves.
    private static let switchers: Set<String> = ["sudo", "doas", "su", "runuser", "pkexec", "ssh"]

    /// `defaultUsers` run the commands that have no `become`; it is empty without a configuration.
    static func check(_ regions: [RuleRegion], defaultUsers: Set<String>) -> [Diagnostic] {
        let ofClients = regions.flatMap { self.unlikeOtherClients($0, defaultUsers) }
        return defaultUsers.contains("root") ? ofClients : ofClients + self.missingRoot(regions)
    }

    /// Warns about a database client without the `become` that the same program has in another step.
    private static func unlikeOtherClients(_ region: RuleRegion, _ defaultUsers: Set<String>) -> [Diagnostic] {
        guard region.acts.contains(where: { $0.syntax.become != nil }) else {
            return []
        }
        let clients = region.acts.compactMap { act in self.peerClient(in: act).map { (act: act, command: $0) } }
        return clients.compactMap { act, command in
            guard act.syntax.become == nil, act.syntax.local?.value != true, !self.switchesUser(act.syntax),
                let witness = clients.first(where: {
                    $0.act.syntax.user != nil && $0.act.nodes?.cel?.text == act.nodes?.cel?.text
                })?.act, let user = witness.syntax.user, !defaultUsers.contains(user)
            else {
                return nil
            }
            return self.missing(
                "'\(command.program ?? "")' logs in as its Unix user, but the step lacks the 'become' that '\(witness.step.name.value)' has",
                at: command.span,
                user: user
            )
        }
    }

    /// Returns the commands that run as the step's user, unlike those after `docker exec` or `$SUDO`.
    private static func ownCommands(of act: RuleRegion.Action) -> [RuleRegion.Command] {
        act.commands.filter { !$0.call.isRemote && !$0.call.hasUnknownPrefix }
    }

    private static func peerClient(in act: RuleRegion.Action) -> RuleRegion.Command? {
        guard let command = self.ownCommands(of: act).first(where: { self.peerClients.contains($0.program ?? "") })
        else {
            return nil
        }
        let marks: [StaticString] = [" -U", " -h", "--user", "--host", "://", "user=", "service=", "PG"]
        let text = act.typed + act.syntax.environment.map(\.name.value).joined()
        return marks.contains { text.holds($0) } ? nil : command
    }

    private static func missingRoot(_ regions: [RuleRegion]) -> [Diagnostic] {
        regions.flatMap { region in
            let asRoot = region.acts.filter { $0.syntax.becomesRoot }
            let witnesses = Dictionary(asRoot.compactMap { act in act.nodes?.cel.map { ($0.text, act.step) } }) {
                first,
                _ in first
            }
            return region.acts.compactMap { act in
                self.unlikeItsReversal(act) ?? (witnesses.isEmpty ? nil : self.privilegedProgram(act, witnesses))
            }
        }
    }

    /// Warns if only one of a change and its undo or cleanup runs as root, on the same targets.
    private static func unlikeItsReversal(_ act: RuleRegion.Action) -> Diagnostic? {
        for (kind, steps) in [("undo", act.step.undo), ("cleanup", act.step.cleanup)] {
            guard let step = steps.first, case .run(let reversal) = step.verb, reversal.targets == nil else {
                continue
            }
            let name = act.step.name.value
            if reversal.becomesRoot, self.runsAsDefaultUser(act.syntax), !self.onlyAsksServer(act.syntax) {
                return self.missing("'\(name)' has no 'become', but its \(kind) runs as root", at: act.step.verbSpan)
            }
            if act.syntax.becomesRoot, self.runsAsDefaultUser(reversal), !self.onlyAsksServer(reversal) {
                return self.missing("'\(name)' runs as root, but its \(kind) has no 'become'", at: step.verbSpan)
            }
        }
        return nil
    }

    /// Warns about a program that needs root; `witnesses` has a step that becomes root for each list of targets.
    private static func privilegedProgram(_ act: RuleRegion.Action, _ witnesses: [String: StepSyntax]) -> Diagnostic? {
        guard let witness = act.nodes?.cel.flatMap({ witnesses[$0.text] }), self.runsAsDefaultUser(act.syntax) else {
            return nil
        }
        for command in self.ownCommands(of: act) {
            if let program = command.program, PrivilegedPrograms.needsRoot(program, command.bare.map(\.text)) {
                return self.missing(
                    "'\(program)' needs root, but the step lacks the 'become' that '\(witness.name.value)' has",
                    at: command.span
                )
            }
        }
        return nil
    }

    /// Whether a command changes something on its targets without choosing a user; a service has its own `sudo`.
    private static func runsAsDefaultUser(_ run: RunSyntax) -> Bool {
        guard run.become == nil, run.local?.value != true, run.effect?.value.isMutating == true else {
            return false
        }
        return !run.commands.isEmpty && !self.switchesUser(run)
    }

    /// Whether it runs only network clients, and names no file or socket that may need root.
    private static func onlyAsksServer(_ run: RunSyntax) -> Bool {
        let commands = run.commands.filter { $0.program != "set" && !$0.call.isRemote }
        return !commands.isEmpty
            && commands.allSatisfy { command in
                self.networkClients.contains(command.program ?? "")
                    && !command.bare.dropFirst().contains { $0.text.hasPrefix("/") }
                    && !command.call.redirections.contains(where: \.writes)
            }
    }

    private static func switchesUser(_ run: RunSyntax) -> Bool {
        run.commands.flatMap(\.words).contains { self.switchers.contains(ShellCall.program($0.text)) }
    }

    private static func missing(_ message: String, at span: SourceSpan, user: String = "root") -> Diagnostic {
        .advice(
            Diagnostic.Code(489),
            message,
            at: span,
            help:
                "add 'become: \(user)', or 'become: none' if the login user may run it; if that user is \(user), give 'check' the configuration too"
        )
    }
}

extension RunSyntax {
    /// The user of its `become`.
    var user: String? {
        if case .user(let name, _)? = self.become?.value { name } else { nil }
    }

    fileprivate var becomesRoot: Bool { self.user == "root" }
}
