// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource
import ShellSyntax

private typealias Code = Diagnostic.Code

/// Lint rules that protect data: verified backups, fresh probes after a gate, and fencing before promotion.
enum DataRules {
    static func check(_ regions: [RuleRegion], _ rules: LintRules) -> [Diagnostic] {
        // In a loop, the copy may have been made by a step outside.
        let hasLoop = regions.contains { $0.loop != nil }
        let allCopies = hasLoop ? regions.flatMap(\.acts).filter { Self.copies($0) } : []
        // The steps of each loop, by the loop's step.
        let loops = Dictionary(
            regions.compactMap { region in region.loop.map { (ObjectIdentifier($0.step), region) } }
        ) { first, _ in first }
        return regions.flatMap { region in
            self.wipesWithoutBackup(region, allCopies, rules) + self.staleGuards(region, loops)
                + self.promotions(region, rules)
                + self.unprovedFences(region)
        }
    }

    // MARK: Copies

    private static func wipesWithoutBackup(
        _ region: RuleRegion,
        _ allCopies: [RuleRegion.Action],
        _ rules: LintRules
    ) -> [Diagnostic] {
        guard region.effects.contains(.wipes) else {
            return []
        }
        let wipes = region.acts.filter { act in
            act.effect == .wipes && !rules.hasWarned(of: act.step) && !Self.keepsData(act.syntax) && !Self.reseeds(act)
        }
        guard !wipes.isEmpty else {
            return []
        }
        let own = region.acts.filter { Self.copies($0) }
        let copies = region.loop == nil ? own : allCopies
        let isChecked = copies.contains { copy in
            Self.isChecked(copy) || region.acts.contains { Self.reads(copy, in: $0, before: wipes) }
        }
        /// A cache keyed by the set of relevant copies, which is usually the same for all wipes.
        var unsaved: [Set<Int>: StateSet] = [:]
        return wipes.compactMap { act in
            let near = copies.filter { !Self.isElsewhere($0, than: act, rules) }
            let indices = Set(near.map(\.index))
            unsaved[indices] = unsaved[indices] ?? region.reachable { indices.contains($0) }
            let isSaved = region.loop == nil ? unsaved[indices]?.contains(act.index) == false : !near.isEmpty
            guard isSaved else {
                return .advice(
                    Code(420),
                    "'\(act.step.name.value)' destroys data, and can be reached without a backup",
                    at: act.step.name.span,
                    help: "back up the data in an earlier step, or move it aside instead of deleting it"
                )
            }
            guard let copy = copies.first, !isChecked else {
                return nil
            }
            return .advice(
                Code(421),
                "'\(act.step.name.value)' relies on the backup from '\(copy.step.name.value)', which is "
                    + "never verified",
                at: copy.step.name.span,
                notes: [Diagnostic.Note(message: "the data is destroyed here", span: act.step.name.span)],
                help: "list it and compare a checksum in the script, or add 'verify'"
            )
        }
    }

    /// Whether the copy is of data on nodes of another role, and its programs reach no other host.
    private static func isElsewhere(_ copy: RuleRegion.Action, than wipe: RuleRegion.Action, _ rules: LintRules) -> Bool
    {
        let roles = [copy, wipe].map { act in
            let names = act.known.origins(of: act.nodes)
            return Set(rules.syntax.selections.filter { names.contains($0.name.value) }.compactMap(\.role?.value))
        }
        return !roles[0].isEmpty && !roles[1].isEmpty && roles[0].isDisjoint(with: roles[1])
            && copy.commands.allSatisfy { ["tar", "cp", "mkdir", "set", "sha256sum", "cmp"].contains($0.program) }
    }

    /// Whether the command replaces a replica's data with a copy from another server, which is its backup.
    private static func reseeds(_ act: RuleRegion.Action) -> Bool {
        act.commands.contains { ["pg_basebackup", "pg_rewind"].contains($0.program) }
    }

    /// Whether the command stops the writes to a Redis primary.
    private static func pausesWrites(_ act: RuleRegion.Action) -> Bool {
        act.commands.contains { $0.known?.name.hasSuffix("-cli client pause") == true }
    }

    /// Whether the command only renames the data.
    static func keepsData(_ syntax: RunSyntax) -> Bool {
        let commands = syntax.commands.compactMap(\.program)
        return commands.contains("mv") && !commands.contains("rm")
    }

    private static func copies(_ act: RuleRegion.Action) -> Bool {
        let programs: Set<String> = [
            "tar", "rsync", "cp", "zkSnapshotToolkit", "restic", "borg", "rclone", "pg_dump", "zfs",
        ]
        let name = act.step.name.value
        return act.commands.contains { command in
            guard let program = command.program, !Self.listsArchive(command) else {
                return false
            }
            return programs.contains(program) || program.contains("backup") || program.contains("snapshot")
        } || act.effect != .reads && (name.hasPrefix("back_up") || name.contains("backup"))
    }

    /// Whether the command only lists an archive, as `tar tzf FILE` does.
    private static func listsArchive(_ command: RuleRegion.Command) -> Bool {
        let mode = command.bare.dropFirst().first?.text ?? ""
        return command.program == "tar" && (mode == "--list" || !mode.hasPrefix("--") && mode.contains("t"))
    }

    private static func isChecked(_ act: RuleRegion.Action) -> Bool {
        let marks = ["sum", "cmp ", "diff ", "tar t", "tar -t", "tar --list", "--verify", "check", "--compare"]
        return act.step.verify != nil || marks.contains { act.syntax.text.contains($0) }
    }

    /// Whether a separate step verifies the copy, by checking a file that the copy names and that is not being
    /// destroyed.
    private static func reads(
        _ copy: RuleRegion.Action,
        in act: RuleRegion.Action,
        before wipes: [RuleRegion.Action]
    ) -> Bool {
        guard let last = wipes.last, act.index < last.index, act.index != copy.index, self.isChecked(act) else {
            return false
        }
        func words(_ act: RuleRegion.Action) -> [String] { act.commands.flatMap(\.words).map(\.text) }
        let gone = wipes.flatMap(words)
        let files = words(copy).filter { file in file.contains("/") && !gone.contains { $0.hasPrefix(file) } }
        return words(act).contains(where: files.contains)
    }

    // MARK: Gates

    /// Warns about an action after a gate whose targets or conditions use results from before the gate.
    private static func staleGuards(_ region: RuleRegion, _ loops: [ObjectIdentifier: RuleRegion]) -> [Diagnostic] {
        guard !region.gates.isEmpty else {
            return []
        }
        let carried = self.carriedResults(region)
        let acts = region.acts.lazy.filter { $0.effect.isIrreversible && $0.step.require == nil }.map { act in
            Guarded(index: act.index, step: act.step, guards: act.guards)
        }
        let others =
            region.groups.compactMap { Guarded(loop: $0, in: region, loops) }
            + region.steps.indices.compactMap { Guarded(choice: $0, in: region) }
        let guarded = (Array(acts) + others)
            .filter { $0.guards.contains { $0.mayReadResults(carried) } }
        guard !guarded.isEmpty else {
            return []
        }
        let probing = region.steps.indices.filter { region.steps[$0].probing }
        var found: [Diagnostic] = []
        for index in region.gates.prefix(Self.gateLimit) {
            let unseen = region.reachable(after: index) { region.steps[$0].probing }
            let later = region.reachable(after: index) { _ in false }
            let names = Set(probing.lazy.filter { !later.contains($0) }.map { region.steps[$0].name.value })
            for act in guarded where unseen.contains(act.index) {
                guard let read = act.guards.lazy.compactMap({ $0.stepResults(of: names, carried) }).first else {
                    continue
                }
                found.append(
                    .advice(
                        Code(422),
                        "'\(act.step.name.value)' relies on results of '\(read.name)' from before the "
                            + "approval, which may be stale",
                        at: read.span,
                        notes: [
                            Diagnostic.Note(
                                message: "this approval may take a long time",
                                span: region.steps[index].name.span
                            )
                        ],
                        help: "probe again after the approval, or add a 'require' condition, which uses fresh facts"
                    )
                )
            }
        }
        return found
    }

    /// An action or a loop of actions, with the expressions that decide whether and where it acts.
    private struct Guarded {
        let index: Int
        let step: StepSyntax
        let guards: [ExpressionSyntax]

        init(index: Int, step: StepSyntax, guards: [ExpressionSyntax]) {
            self.index = index
            self.step = step
            self.guards = guards
        }

        /// Fails for a loop that is harmless or that asks for approval of each element.
        init?(loop index: Int, in region: RuleRegion, _ loops: [ObjectIdentifier: RuleRegion]) {
            let step = region.steps[index]
            guard case .forEach(let loop) = step.verb, let inner = loops[ObjectIdentifier(step)],
                let act = inner.acts.first(where: { $0.effect.isIrreversible }), act.step.require == nil,
                act.step.when == nil,
                !inner.steps[..<act.index].contains(where: \.probing)
            else {
                return nil
            }
            self.init(index: index, step: step, guards: [step.when, loop.elements].compactMap { $0 })
        }

        /// Collects the conditions of a `choose` that lead directly to an action.
        ///
        /// Fails if there are none.
        init?(choice index: Int, in region: RuleRegion) {
            let step = region.steps[index]
            guard case .choose(let syntax) = step.verb, case .choose(let action) = region.states[index].action,
                syntax.branches.count == action.branches.count
            else {
                return nil
            }
            let guards = zip(syntax.branches, action.branches).compactMap { branch, meant -> ExpressionSyntax? in
                guard case .state(let next) = meant.next, region.states[next].action.effect?.isIrreversible ?? false,
                    region.steps[next].require == nil
                else {
                    return nil
                }
                return branch.when
            }
            guard !guards.isEmpty else {
                return nil
            }
            self.init(index: index, step: step, guards: guards)
        }
    }

    /// Returns the steps from whose results each `set` variable is computed.
    private static func carriedResults(_ region: RuleRegion) -> [String: Set<String>] {
        var carried: [String: Set<String>] = [:]
        for step in region.steps {
            guard case .set(let values) = step.verb else {
                continue
            }
            for value in values {
                let paths = value.value?.cel?.referencedPaths.map(\.path) ?? []
                carried[value.name.value] = paths.reduce(into: []) { steps, path in
                    if let step = path.step {
                        steps.insert(step)
                    }
                    steps.formUnion(carried[path[0]] ?? [])
                }
            }
        }
        return carried
    }

    /// The maximum number of gates to check, because each check visits all later steps.
    private static let gateLimit = 50

    // MARK: Failover

    private static func promotions(_ region: RuleRegion, _ rules: LintRules) -> [Diagnostic] {
        guard region.loop == nil, region.effects.contains(.promotes) else {
            return []
        }
        let fences = Set(
            region.acts.filter {
                $0.effect == .fences || $0.effect == .stops && Self.isVerified($0, in: region) || Self.pausesWrites($0)
            }.map(\.index)
        )
        let unfenced = region.reachable { fences.contains($0) }
        return region.acts.compactMap { act in
            guard act.effect == .promotes, unfenced.contains(act.index),
                !rules.hasWarned(of: act.step)
            else {
                return nil
            }
            return .advice(
                Code(423),
                "'\(act.step.name.value)' promotes a cluster, but the old primary may not be fenced yet",
                at: act.step.name.span,
                help: "stop or fence the old primary in an earlier step, and check that with 'verify'"
            )
        }
    }

    /// Whether a step has a `verify`, or a probe or a wait follows it directly.
    private static func isVerified(_ act: RuleRegion.Action, in region: RuleRegion) -> Bool {
        if case .state(let next) = region.states[act.index].routes.succeeded, region.steps[next].probing {
            return true
        }
        return act.step.verify != nil
    }

    private static func unprovedFences(_ region: RuleRegion) -> [Diagnostic] {
        guard region.effects.contains(.fences) else {
            return []
        }
        return region.acts.compactMap { act in
            guard act.effect == .fences, !Self.isVerified(act, in: region) else {
                return nil
            }
            return .advice(
                Code(424),
                "the fence of '\(act.step.name.value)' is never verified",
                at: act.step.name.span,
                help: "add 'verify' with a probe that checks that a write is refused"
            )
        }
    }
}

extension EffectClass {
    /// Whether the effect is irreversible.
    fileprivate var isIrreversible: Bool {
        switch self {
        case .stops, .restarts, .wipes, .movesData, .promotes, .fences: true
        case .reads, .starts, .changes: false
        }
    }
}

extension StepSyntax {
    fileprivate var probing: Bool {
        switch self.verb {
        case .probe, .wait: true
        default: false
        }
    }
}

extension RuleRegion.Action {
    /// The expressions that decide whether and where it acts.
    fileprivate var guards: [ExpressionSyntax] {
        [self.step.when, self.syntax.targets?.nodes].compactMap { $0 }
    }
}

extension ExpressionSyntax {
    fileprivate func mayReadResults(_ carried: [String: Set<String>]) -> Bool {
        self.cel?.freeNames.contains { $0 == "steps" || carried[$0] != nil } ?? false
    }

    /// Finds a read of one of these steps' results, either as `steps.NAME.results` or through a `set` variable.
    fileprivate func stepResults(
        of names: Set<String>,
        _ carried: [String: Set<String>]
    ) -> (name: String, span: SourceSpan)? {
        for reference in self.cel?.referencedPaths ?? [] {
            let step = reference.path.step.flatMap { names.contains($0) ? $0 : nil }
            if let name = step ?? carried[reference.path[0]]?.sorted().first(where: names.contains) {
                return (name, self.span(of: reference.range))
            }
        }
        return nil
    }
}

extension [String] {
    /// The step whose results a path reads.
    fileprivate var step: String? {
        self.count > 2 && self[0] == "steps" && (self[2] == "results" || self[2] == "items") ? self[1] : nil
    }
}
