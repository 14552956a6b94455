// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary

/// Finds out whether a step's command, undo and check could work on their host, after the run's earlier commands.
struct StepInspector {
    private typealias Undos = [RegionID: [NodeName?: (command: Action.Command, setting: Action.Setting)]]

    private let binding: RunBinding
    private var footprint = Footprint()
    /// The footprint without the commands that only control a service, which leave a file's owner alone.
    private var rights = Footprint()
    private var newUsers = NewUsers()
    /// The words of the changes so far, by their target.
    private var words: [NodeName?: Set<String>] = [:]
    /// The commands of the undos that have no condition, once a step with an undo is reached.
    private var undos: Undos?

    init(_ binding: RunBinding) {
        self.binding = binding
    }

    /// Records a command that was not executed.
    mutating func assume(_ act: Action) {
        self.footprint.add(act)
        if act.effectClass.isMutating {
            if !act.controlsService {
                self.rights.add(act)
            }
            self.newUsers.assume(act)
            self.words[act.target, default: []].formUnion(StartConditions.names(in: act))
        }
    }

    /// Records a step during which any file may appear, such as a manual step or a wait.
    mutating func assumeUnknownChange(at step: StepKey) {
        self.footprint.addUnknown(step)
        self.rights.addUnknown(step)
        self.newUsers.assumeUnknownChange()
    }

    /// Whether an earlier command names the directory of a `file` step, and so may create it, also from another host.
    func mayPrepare(fileOf act: Action) -> Bool {
        let directory = Array((act.setting.file?.path ?? "").split(separator: "/").dropLast())
        return !directory.isEmpty && self.footprint.before(act.step).explains(directory, missing: nil)
    }

    mutating func obstacle(
        toStartOf act: Action,
        followsChange: Bool,
        _ lookups: inout DryRunLookups?
    ) async -> StartConditions.Finding? {
        let needs = StartConditions(of: act, followsChange: followsChange, earlier: self.words[act.target] ?? [])
        guard let finding = await lookups?.obstacle(to: act, needing: needs) else {
            return nil
        }
        guard finding.isLogin, self.mayPrepare(userOf: act) else {
            return finding
        }
        self.newUsers.add(userOf: act)
        return .init(text: finding.text, doubt: "unless an earlier step creates the user or allows it")
    }

    /// Judges the receipts of a user that an earlier step may create.
    mutating func obstacle(toReceiptsOf act: Action) -> StartConditions.Finding? {
        self.newUsers.obstacle(toReceiptsOf: act)
    }

    /// Checks that the user of a `file` step can replace the file; `isChanged` is `nil` if its content is unknown.
    func obstacle(
        toWriteOf act: Action,
        isChanged: Bool?,
        _ lookups: inout DryRunLookups?
    ) async -> StartConditions.Finding? {
        let needs = WriteConditions(
            of: act,
            as: self.user(of: act),
            isChanged: isChanged,
            isOpen: self.rights.isOpen(at: act.step, on: act.target),
            words: self.words[act.target] ?? []
        )
        guard let needs else {
            return nil
        }
        return await lookups?.obstacle(to: act, needing: needs)
    }

    private func user(of act: Action) -> String {
        act.setting.become?.user ?? act.node(in: self.binding.inventory)?.ssh?.user ?? "of Selfheal"
    }

    /// Whether an earlier change on the host may create the user that a command becomes, or the right to do so.
    private func mayPrepare(userOf act: Action) -> Bool {
        guard act.setting.become != nil, let words = self.words[act.target] else {
            return false
        }
        let files = ["/etc/sudoers", "/etc/passwd", "/etc/group"]
        return self.footprint.isOpen(at: act.step, on: act.target)
            || words.contains { word in files.contains { word.hasPrefix($0) } }
    }

    /// A command `isProbe` if a missing file may be its answer; one that `followsStep` sees its own step's files.
    func obstacle(
        inFilesOf act: Action,
        isProbe: Bool,
        followsStep: Bool = false,
        isUnchanged: Bool = false,
        _ lookups: inout DryRunLookups?
    ) async -> StartConditions.Finding? {
        guard lookups != nil else {
            return nil
        }
        let needs = FileConditions(
            of: act,
            as: self.user(of: act),
            after: self.footprint.before(followsStep ? nil : act.step),
            words: self.words[act.target] ?? [],
            isProbe: isProbe,
            isUnchanged: isUnchanged
        )
        return await lookups?.obstacle(to: act, needing: needs)
    }

    /// Checks the undo of a change as it would be if the next step failed.
    mutating func obstacle(
        toUndo region: RegionID,
        of act: Action,
        _ lookups: inout DryRunLookups?
    ) async -> StartConditions.Finding? {
        guard lookups != nil else {
            return nil
        }
        self.undos = self.undos ?? Self.undos(in: PlanPreview(of: self.binding))
        guard let (command, setting) = self.undos?[region]?[act.target], setting.file == nil else {
            return nil
        }
        let undo = Self.action(command, setting, effect: .changes, at: act.step, on: act.target)
        if let finding = await self.obstacle(toStartOf: undo, followsChange: true, &lookups) {
            return finding.preceded(by: "its undo cannot work")
        }
        return await self.obstacle(inFilesOf: undo, isProbe: false, followsStep: true, &lookups)?
            .preceded(by: "its undo cannot work")
    }

    /// Checks the command of an `ssh` probe on one of its targets.
    func obstacle(
        toProbe order: ProbeRequest,
        at step: StepKey,
        on target: NodeName,
        _ lookups: inout DryRunLookups?
    ) async -> StartConditions.Finding? {
        guard case .ssh(let words) = order.question(for: target), order.tools == nil else {
            return nil
        }
        let setting = Action.Setting(become: self.binding.inventory[target]?.becoming(order.become).ssh?.become)
        let act = Self.action(.arguments(words), setting, effect: .reads, at: step, on: target)
        return await self.obstacle(inFilesOf: act, isProbe: true, followsStep: true, &lookups)?
            .preceded(by: "its check cannot work")
    }

    /// Describes a command that the machine has not requested; it is never sent.
    private static func action(
        _ command: Action.Command,
        _ setting: Action.Setting,
        effect: EffectClass,
        at step: StepKey,
        on target: NodeName?
    ) -> Action {
        Action(
            effect: EffectID(step.text),
            step: step,
            target: target,
            attempt: 1,
            command: command,
            summary: "",
            effectClass: effect,
            repeating: .never,
            timeout: .zero,
            setting: setting,
            requestedAt: Instant(milliseconds: 0)
        )
    }

    private static func undos(in preview: PlanPreview) -> Undos {
        var undos: Undos = [:]
        for step in preview.steps where step.isUndo && step.state.when == nil {
            for preview in step.commands {
                undos[step.region, default: [:]][preview.target] = (preview.command, preview.setting)
            }
            for preview in step.possible {
                for target in preview.targets {
                    undos[step.region, default: [:]][target] = (preview.command, preview.setting)
                }
            }
        }
        return undos
    }
}

extension Action {
    fileprivate var controlsService: Bool {
        if case .arguments(let words) = self.command { ServiceDriver(command: words) != nil } else { false }
    }
}

extension StartConditions.Finding {
    fileprivate func preceded(by words: String) -> Self {
        Self(text: "\(words): \(self.text)", doubt: self.doubt)
    }
}
