// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource
import ShellSyntax

private typealias Code = Diagnostic.Code

/// Lint rules that compare each command's known effect with its declared one, regardless of context.
enum CommandRules {
    /// `members` has the selections of brokers and voters, on which any path may hold data.
    static func check(_ act: RuleRegion.Action, members: Set<String>) -> [Diagnostic] {
        guard act.isKnownProgram || act.isMarked else {
            return []
        }
        return self.understatedEffect(act, members) + self.killed(act, members) + self.givesDataAway(act)
            + self.oldOption(act) + self.unthrottledMove(act) + self.ruokCheck(act)
    }

    static func check(_ regions: [RuleRegion]) -> [Diagnostic] {
        var found: [Diagnostic] = []
        for region in regions {
            found += region.requests.flatMap { self.understatedEffect($0.syntax) }
            found += region.probing.flatMap { self.mutatingProbe($0) + self.ruokCheck($0) }
        }
        return found
    }

    /// Warns about a declared effect that is milder than the command's, which would bypass the guard rails.
    private static func understatedEffect(_ act: RuleRegion.Action, _ members: Set<String>) -> [Diagnostic] {
        guard let declared = act.syntax.effect else {
            return []
        }
        for command in act.commands {
            guard let known = command.known, !declared.value.covers(known.effect),
                !(known.prunesOldFiles && declared.value.isMutating && members.isEmpty)
            else {
                continue
            }
            return [
                .advice(
                    Code(402),
                    "'\(known.name)' \(known.effect.clause), but the step declares the effect "
                        + "'\(declared.value.rawValue)'",
                    at: declared.span,
                    notes: [Diagnostic.Note(message: "the command is here", span: command.span)],
                    help: (known.isDrain ? "add 'drains: NODE', or " : "") + "write effect: \(known.effect.rawValue)"
                        + (known.paths == nil ? "" : " if this is a node's data; otherwise allow this warning")
                        + (known.endsSessions
                            ? " if a node's service is among these processes; otherwise allow this warning" : "")
                )
            ]
        }
        return []
    }

    /// Warns about a declared effect that is milder than the request's.
    private static func understatedEffect(_ request: RequestSyntax) -> [Diagnostic] {
        guard let declared = request.effect, let needed = self.need(of: request),
            !declared.value.covers(needed.effect)
        else {
            return []
        }
        return [
            .advice(
                Code(402),
                "'\(needed.name)' \(needed.effect.clause), but the step declares the effect "
                    + "'\(declared.value.rawValue)'",
                at: declared.span,
                notes: request.url.map { [Diagnostic.Note(message: "the request is here", span: $0.span)] } ?? [],
                help: "write effect: \(needed.effect.rawValue)"
            )
        ]
    }

    /// The Cruise Control endpoints that move replicas, except in a dry run.
    private static let replicaMovingEndpoints: Set<Substring> = [
        "rebalance", "add_broker", "remove_broker", "fix_offline_replicas", "topic_configuration", "remove_disks",
    ]

    fileprivate static func need(of request: RequestSyntax) -> (name: String, effect: EffectClass)? {
        if let url = request.url?.text.lowercased(), url.holds("dryrun=false"),
            let name = url.split(whereSeparator: { "/?".contains($0) }).first(
                where: self.replicaMovingEndpoints.contains
            )
        {
            return ("\(name)?dryrun=false", .movesData)
        }
        let method = request.method?.value ?? ""
        return ["PUT", "PATCH", "DELETE"].contains(method) ? (method, .changes) : nil
    }

    /// Warns about SIGKILL as the first attempt to stop a process.
    ///
    /// Nothing is flushed, so the next start needs a full recovery.
    private static func killed(_ act: RuleRegion.Action, _ members: Set<String>) -> [Diagnostic] {
        var hasAsked = false
        for command in act.commands {
            guard let program = command.program, command.known?.endsSessions != true || !members.isEmpty else {
                continue
            }
            guard self.killers.contains(program) else {
                hasAsked = hasAsked || command.known?.effect == .stops
                continue
            }
            let isHard = command.bare.contains { self.hardSignals.contains($0.text) }
            if isHard || program == "docker" && command.bare.contains(where: { $0.text == "kill" }), !hasAsked {
                return [
                    .advice(
                        Code(403),
                        "'\(program)' with SIGKILL gives the process no time to flush its data",
                        at: command.span,
                        help:
                            "send SIGTERM first and wait, so that the process can shut down cleanly"
                    )
                ]
            }
            hasAsked = hasAsked || command.known?.effect == .stops
        }
        return []
    }

    private static let killers: Set<String> = ["kill", "pkill", "killall", "systemctl", "docker"]

    private static let hardSignals: Set<String> = [
        "-9", "-KILL", "-SIGKILL", "KILL", "SIGKILL", "--signal=KILL", "--signal=SIGKILL",
    ]

    /// Settings that trade data for availability or disable a safeguard.
    private static let unsafeSettings: [(mark: StaticString, meaning: String)] = [
        ("unclean.leader.election.enable=true", "lets an out-of-sync replica become the leader, which loses records"),
        ("--election-type unclean", "lets an out-of-sync replica become the leader, which loses records"),
        ("--election-type=unclean", "lets an out-of-sync replica become the leader, which loses records"),
        ("--election-type UNCLEAN", "lets an out-of-sync replica become the leader, which loses records"),
        ("--election-type=UNCLEAN", "lets an out-of-sync replica become the leader, which loses records"),
        ("snapshot.trust.empty=true", "lets a ZooKeeper member start without its snapshot"),
        ("--ignore-formatted", "formats a directory that may contain data"),
        ("-XX:OnOutOfMemoryError=kill -9", "kills a process that may still be writing"),
        ("--force --grace-period=0", "deletes a pod without waiting for it to stop"),
        ("--grace-period=0 --force", "deletes a pod without waiting for it to stop"),
        ("zookeeper.skipACL=yes", "disables access control for every znode"),
        ("forceSync=no", "acknowledges writes before they are on disk"),
    ]

    static let marks = unsafeSettings.map(\.mark) + [ruokWord]

    private static func givesDataAway(_ act: RuleRegion.Action) -> [Diagnostic] {
        guard act.isMarked, self.unsafeSettings.contains(where: { act.holds($0.mark) }) else {
            return []
        }
        for command in act.commands where command.program?.hasSuffix("grep") != true {
            let text = command.words.text
            if let found = self.unsafeSettings.first(where: { text.holds($0.mark) }) {
                return [
                    .advice(
                        Code(404),
                        "'\(found.mark)' \(found.meaning)",
                        at: command.span,
                        help: "remove it, or require an approval first and allow this warning with a reason"
                    )
                ]
            }
        }
        return []
    }

    /// Tools that lost their ZooKeeper option in Kafka 3.0.
    private static let withoutZooKeeper: Set<String> = [
        "kafka-topics", "kafka-reassign-partitions", "kafka-consumer-groups", "kafka-leader-election",
        "kafka-preferred-replica-election",
    ]

    private static func oldOption(_ act: RuleRegion.Action) -> [Diagnostic] {
        for command in act.commands {
            guard let program = command.program, self.withoutZooKeeper.contains(program),
                command.bare.lazy.map(\.text).contains(where: { $0 == "--zookeeper" || $0.hasPrefix("--zookeeper=") })
            else {
                continue
            }
            return [
                .advice(
                    Code(406),
                    "'\(program)' does not support '--zookeeper' since Kafka 3.0, so this command fails",
                    at: command.span,
                    help: "use --bootstrap-server with a broker that is known to be serving"
                )
            ]
        }
        return []
    }

    /// Warns about unthrottled reassignments, which starve clients of disk and network.
    private static func unthrottledMove(_ act: RuleRegion.Action) -> [Diagnostic] {
        for command in act.commands {
            guard command.program == "kafka-reassign-partitions" else {
                continue
            }
            let words = command.bare.map(\.text)
            guard words.contains("--execute"),
                !words.contains(where: { $0 == "--throttle" || $0.hasPrefix("--throttle=") })
            else {
                continue
            }
            return [
                .advice(
                    Code(427),
                    "'\(act.step.name.value)' reassigns partitions without a throttle, which can overload "
                        + "the brokers",
                    at: command.span,
                    help:
                        "add --throttle with bytes per second, and run --verify afterwards to remove the throttle"
                )
            ]
        }
        return []
    }

    private static let ruokWord: StaticString = "ruok"

    /// Warns about `ruok`, which succeeds even if the server is not serving.
    private static func ruokCheck(_ act: RuleRegion.Action) -> [Diagnostic] {
        guard act.holds(self.ruokWord),
            let command = act.commands.first(where: { self.sendsRuok($0.words) })
        else {
            return []
        }
        return [self.onlyRuns(at: command.span)]
    }

    /// Warns about `ruok` in a probe, unless the step's command was already reported.
    private static func ruokCheck(_ step: StepSyntax) -> [Diagnostic] {
        if case .run(let run) = step.verb, run.commands.contains(where: { self.sendsRuok($0.words) }) {
            return []
        }
        let command = step.probedCommands.lazy.flatMap { RunSyntax.commands(in: $0) }.first {
            self.sendsRuok($0.words)
        }
        let page = step.probedURLs.first { $0.text.hasSuffix("/ruok") }
        return (command?.span ?? page?.span).map { [self.onlyRuns(at: $0)] } ?? []
    }

    /// Whether the command sends `ruok`, as opposed to searching for the word.
    private static func sendsRuok(_ words: [ShellWord]) -> Bool {
        words.text.holds(self.ruokWord) && !["grep", "sed", "awk"].contains(words.first?.text)
    }

    private static func onlyRuns(at span: SourceSpan) -> Diagnostic {
        .advice(
            Code(430),
            "'ruok' only shows that the process is running; a member without a quorum also answers 'imok'",
            at: span,
            help: "probe with zookeeper: { ask: [srvr] } and check 'serving'"
        )
    }

    /// Warns about a probe that makes changes.
    ///
    /// Probes also run in dry runs on real hosts, and whenever an expression needs them.
    private static func mutatingProbe(_ step: StepSyntax) -> [Diagnostic] {
        for words in step.probedCommands {
            for command in RunSyntax.commands(in: words) {
                if let known = command.known, known.effect != .reads {
                    return [
                        Diagnostic(
                            code: Code(405),
                            severity: .error,
                            message: "a probe must be read-only, but '\(known.name)' \(known.effect.clause)",
                            span: command.span,
                            help: "make it a 'run' step with effect: \(known.effect.rawValue)"
                        )
                    ]
                }
            }
        }
        return []
    }
}

extension RunSyntax {
    /// Returns the commands' known effect if it is stronger than the declared one.
    ///
    /// Guard rails use it, so a runbook cannot bypass them.
    func knownEffect(of commands: [RuleRegion.Command]) -> EffectClass? {
        guard let declared = self.effect?.value, declared != .wipes else {
            return nil
        }
        let effect = declared.raised(toCover: commands.compactMap { $0.known?.effect })
        return effect == declared ? nil : effect
    }

    /// Returns the part of the known effect that rests on paths and units, or `nil` if none does.
    func guess(about commands: [RuleRegion.Command]) -> EffectGuess? {
        // The paths and users of another host cannot be compared with those of the target.
        let isRemote = commands.contains {
            $0.call.isRemote && ($0.known?.paths != nil || $0.known?.endsSessions == true)
        }
        guard let declared = self.effect?.value, !isRemote else {
            return nil
        }
        let known = commands.compactMap(\.known)
        let others = known.filter { $0.paths == nil }
        let guess = EffectGuess(
            paths: self.paths(deletedBy: commands),
            units: known.flatMap { $0.units ?? [] },
            withUnits: declared.raised(toCover: others.map(\.effect) + [.changes]),
            otherwise: declared.raised(toCover: others.filter { $0.units == nil }.map(\.effect) + [.changes])
        )
        return guess.otherwise == self.knownEffect(of: commands) ? nil : guess
    }

    /// The most directories that are followed; after that, the working directory is unknown.
    private static let directoryLimit = 32

    /// Returns the deleted paths, a relative one under each directory that the step has entered before.
    private func paths(deletedBy commands: [RuleRegion.Command]) -> [String] {
        var entered: [String] = []
        var paths: [String] = []
        for command in commands {
            if command.program == "cd" || command.program == "pushd", entered.count <= Self.directoryLimit {
                let directory = command.bare.dropFirst().first?.text ?? "~"
                let base = directory.first.map("/~$`-".contains) == true ? nil : entered.last
                let path = base.map { "\($0)/\(directory)" } ?? directory
                entered.append(entered.count < Self.directoryLimit ? path : "$PWD")
            }
            let bases = entered.isEmpty ? [self.directory?.text ?? "~"] : entered
            for path in command.known?.paths ?? [] {
                paths += path.first.map("/~$`".contains) == true ? [path] : bases.map { "\($0)/\(path)" }
            }
        }
        return paths.map { $0.replacing("${HOME}/", with: "~/").replacing("$HOME/", with: "~/") }
    }
}

extension EffectClass {
    fileprivate func raised(toCover others: [EffectClass]) -> EffectClass {
        others.reduce(self) { effect, needed in effect.covers(needed) ? effect : needed.covers(effect) ? needed : .wipes
        }
    }
}

extension RequestSyntax {
    /// The request's known effect, if it is stronger than the declared one.
    var knownEffect: EffectClass? {
        guard let declared = self.effect?.value, let needed = CommandRules.need(of: self)?.effect,
            !declared.covers(needed)
        else {
            return nil
        }
        return needed
    }
}

extension StepSyntax {
    /// The commands that its probes run over SSH.
    var probedCommands: [[TemplateSyntax]] {
        self.probes.compactMap { if case .ssh(let words, _) = $0 { words } else { nil } }
    }

    /// The URLs and paths of its HTTP probes.
    var probedURLs: [TemplateSyntax] {
        self.probes.compactMap { if case .http(let url, _, let path, _) = $0 { url ?? path } else { nil } }
    }

    /// The probe of a `probe` or `wait` step.
    var probe: ProbeKindSyntax? {
        switch self.verb {
        case .probe(let probe): probe.probe
        case .wait(let wait): wait.probe
        default: nil
        }
    }

    /// Its own probe and that of its `verify`.
    var probes: [ProbeKindSyntax] {
        let own = self.probe
        return own == nil && self.verify == nil ? [] : [self.verify?.probe, own].compactMap { $0 }
    }
}

extension EffectClass {
    /// A description of this effect for messages.
    var clause: String {
        switch self {
        case .reads: "reads"
        case .starts: "starts something"
        case .stops: "stops something"
        case .restarts: "restarts something"
        case .wipes: "destroys data"
        case .movesData: "moves data"
        case .promotes: "promotes a cluster"
        case .fences: "fences something"
        case .changes: "changes something"
        }
    }
}
