// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary
import WatchSettings

/// The limits on the number of changed targets.
extension Rules {
    enum BlastRadius: Rule {
        case written
        case byDefault

        private static let jobName = "default blast radius for jobs"

        var name: String { self == .written ? "blast radius" : "default blast radius" }
        var otherNames: [String] { self == .written ? [] : [Self.jobName] }

        var text: String {
            switch self {
            case .written:
                "A command beyond the limits under `watch.touch` is refused, and so is the first change of a run that is "
                    + "certain to exceed them. A triggered run waits for the limit of all runs `together`."
            case .byDefault:
                "Where `watch.touch` sets no limit, a run may change 10 targets, 5 in one failure domain, and "
                    + "none once runs have changed 20 within ten minutes. Jobs and repairs are counted apart."
            }
        }

        /// Returns the origins of the changes that count for a run.
        private func counted(for origin: Origin) -> [Origin] {
            self == .written ? Origin.allCases : [.manual, origin == .job ? .job : .repair]
        }

        private func limits(_ configured: BlastRadiusLimits) -> BlastRadiusLimits {
            guard self != .written else { return configured }
            var defaults = configured.unattended
            defaults.together?.perDomain = nil
            return defaults
        }

        /// Waits if the run could change none of its nodes now.
        func answer(to start: TriggeredStart) -> Answer {
            guard !start.lastChanges.isEmpty, self == .written || start.cause.origin == .repair,
                let shared = self.limits(start.settings.touch).together
            else {
                return .pass
            }
            let recent = start.lastChanges.filter {
                self.counted(for: start.cause.origin).contains($0.value.origin)
                    && start.now < $0.value.at + shared.window
            }.mapValues(\.at)
            guard [shared.targets, shared.perDomain].contains(where: { $0.map { $0 <= recent.count } == true }) else {
                return .pass
            }
            var waits: [(reason: String, end: Instant)] = []
            for node in start.binding.nodesThatMayChange.sorted() {
                guard start.lastChanges[node].map({ start.now < $0.at + shared.window }) != true,
                    let wait = shared.wait(for: node, after: recent, in: start.inventory, at: start.now)
                else { return .pass }
                waits.append(wait)
            }
            // Its approval would exempt a run for a mass failure from the defaults.
            guard let first = waits.min(by: { $0.end < $1.end }),
                self == .written || !start.runbook.plan.isForMassFailure
            else { return .pass }
            return .wait(
                first.reason + (self == .written ? "" : start.manualRepair),
                until: .at(first.end),
                isForSubject: true
            )
        }

        func answer(to command: PendingCommand) -> Answer {
            let isJob = self == .byDefault && command.run.holdRules.origin == .job
            return self.limit(of: command).named(isJob ? Self.jobName : self.name)
        }

        /// Returns the reason to refuse the first change of a run or of a step that would be stopped halfway.
        private func certainExcess(of command: PendingCommand, _ limits: BlastRadiusLimits) -> String? {
            let (run, changes) = (command.run, command.act.certainChanges.joined())
            guard !changes.isEmpty, limits.perRun != nil || limits.perDomain != nil else {
                return nil
            }
            var targets = Set(changes.filter { command.entry.applies(to: run.applicant(for: $0.effect)) }.map(\.node))
            guard case let changed = command.changedTargets, !targets.isSubset(of: changed) else {
                return nil
            }
            targets.formUnion(changed)
            for cluster in Dictionary(grouping: targets.sorted(), by: { run.inventory[$0]?.cluster }).values {
                if let excess = limits.excess(of: cluster, in: run.inventory) {
                    return excess
                }
            }
            return nil
        }

        private func limit(of command: PendingCommand) -> Answer {
            let (run, limits) = (command.run, self.limits(command.evidence.limits))
            guard limits != BlastRadiusLimits(), command.act.effectClass.isMutating else {
                return .pass
            }
            // A local command counts for no limit, but can be the first change, such as a drain.
            guard let target = command.act.changedTarget(in: run.inventory) else {
                return .refuse(if: self.certainExcess(of: command, limits))
            }
            let changed = command.changedTargets.filter { run.isInOneCluster($0, target) }
            if !changed.contains(target), let reason = limits.refusal(of: target, after: changed, in: run.inventory) {
                return .refuse(reason)
            }
            if let reason = self.certainExcess(of: command, limits) {
                return .refuse(reason)
            }
            let counted = self.counted(for: run.holdRules.origin)
            let recent = command.records.lastChanges.filter {
                $0.key == target || counted.contains($0.value.origin) && run.isInOneCluster($0.key, target)
            }
            guard
                let (reason, end) = limits.together?.wait(
                    for: target,
                    after: recent.mapValues(\.at),
                    in: run.inventory,
                    at: command.evidence.now
                )
            else { return .pass }
            return run.holdRules.isTriggered ? .wait(reason, until: .at(end)) : .refuse(reason)
        }
    }
}
