// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunVocabulary
import RunbookLanguage
import RunbookSource

/// Warns about a missing `become`, where the runbook itself shows that the default user is not root.
enum BecomeRules {
    /// Programs that need root, with the subcommands that do; an empty list stands for any use.
    private static let privileged: [String: [String]] = [
        "apt-get": packageVerbs, "apt": packageVerbs, "dnf": packageVerbs, "yum": packageVerbs,
        "systemctl": ["start", "stop", "restart", "reload", "enable", "disable", "mask", "unmask", "daemon-reload"],
        "useradd": [], "usermod": [], "userdel": [], "iptables": [], "nft": [], "modprobe": [], "swapoff": [],
        "swapon": [], "reboot": [],
    ]
    private static let packageVerbs = ["install", "remove", "purge", "upgrade", "dist-upgrade", "autoremove"]
    /// Programs that change the user or the host themselves.
    private static let switchers: Set<String> = ["sudo", "doas", "su", "runuser", "pkexec", "ssh"]

    static func check(_ regions: [RuleRegion]) -> [Diagnostic] {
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
            if reversal.becomesRoot, self.runsAsDefaultUser(act.syntax) {
                return self.missing("'\(name)' has no 'become', but its \(kind) runs as root", at: act.step.verbSpan)
            }
            if act.syntax.becomesRoot, self.runsAsDefaultUser(reversal) {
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
        for command in act.commands {
            let words = command.bare.map(\.text)
            if let program = command.program, let verbs = self.privileged[program], !words.contains("--user"),
                verbs.isEmpty || words.contains(where: verbs.contains)
            {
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
        let words = run.commands.flatMap(\.words)
        return !words.isEmpty && !words.contains { self.switchers.contains(KnownCommand.program($0.text)) }
    }

    private static func missing(_ message: String, at span: SourceSpan) -> Diagnostic {
        .advice(
            Diagnostic.Code(489),
            message,
            at: span,
            help: "add 'become: root', or 'become: none' if the login user may run it"
        )
    }
}

extension RunSyntax {
    fileprivate var becomesRoot: Bool {
        if case .user("root", _)? = self.become?.value { true } else { false }
    }
}
