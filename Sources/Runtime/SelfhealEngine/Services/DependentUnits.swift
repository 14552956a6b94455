// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunPorts
import RunVocabulary
import RunbookCompiler

/// Adds to a command the nodes that systemd would take down with it, so that holds and guard rails count them.
struct DependentUnits: ActionStage {
    private static let timeout = Milliseconds.seconds(20)

    let binding: RunBinding
    let probes: any ProbeRunner

    func perform(_ call: ActionCall, next: @escaping Next) async -> CommandReport {
        var call = call
        call.act = call.maySend ? await self.completing(call.act) : call.act
        var report = await next(call)
        if case .notSent(let reason) = report.ending, report.isRefusedByGuardRail || report.deferredBy == .hold {
            report.ending = .notSent(reason: Self.explaining(reason, of: call.act))
        }
        return report
    }

    /// Adds to a refusal why it concerns other nodes than the target.
    static func explaining(_ refusal: String, of act: Action) -> String {
        act.dependents.isEmpty
            ? refusal : "\(refusal); systemd may pass '\(act.summary)' on to \(act.dependents.abbreviatedList)"
    }

    /// Returns the action with its dependents, which make even a plain change a takedown.
    func completing(_ act: Action) async -> Action {
        guard act.effectClass.isMutating, !act.affectsMachine,
            !act.isLocal, let target = act.target, let takedown = self.takedown(by: act)
        else {
            return act
        }
        var act = act
        let reached = await self.dependents(of: takedown.units, on: target)
        act.dependents = reached.nodes
        // A restart is passed on, and each restarted unit pulls in its own dependencies.
        let restarted = takedown.units.contains(where: takedown.startedUnits.contains) ? reached.units : []
        let displaced = await self.nodes(conflictingWith: takedown.startedUnits, and: restarted, on: target)
        act.dependents += displaced.filter { !act.dependents.contains($0) }
        if takedown.hasUnknownUnits {
            let all = UnitDependents(of: ["*"], on: target, in: self.binding.inventory)?.possibleNodes ?? []
            act.dependents = all.filter { $0 != target || act.dependents.contains($0) }
        }
        if !act.dependents.isEmpty, !act.effectClass.takesDown {
            act.effectClass = takedown.effect
        }
        return act
    }

    /// Asks the host, unless no node of its machine has another unit; without an answer, all such nodes count.
    func nodes(dependingOn units: [String], on target: NodeName) async -> [NodeName] {
        await self.dependents(of: units, on: target).nodes
    }

    /// Returns those nodes, and the running units that a stop reaches.
    private func dependents(of units: [String], on target: NodeName) async -> (nodes: [NodeName], units: [String]) {
        guard let query = UnitDependents(of: units, on: target, in: self.binding.inventory) else {
            return ([], [])
        }
        guard let output = await self.output(of: UnitDependents.script, query.units, on: target) else {
            return (query.possibleNodes, [])
        }
        return (query.found(in: output).map(\.node), output.split(whereSeparator: \.isNewline).map(String.init))
    }

    /// Returns the nodes that systemd would stop to start some units; a host that does not answer starts nothing.
    private func nodes(
        conflictingWith units: [String],
        and restarted: [String],
        on target: NodeName
    ) async -> [NodeName] {
        guard let query = UnitDependents(of: units, on: target, in: self.binding.inventory),
            let conflicts = await self.output(of: UnitDependents.conflictsScript, query.units + restarted, on: target),
            case let names = Set(conflicts.split(whereSeparator: \.isNewline).map(String.init)).sorted(), !names.isEmpty
        else {
            return []
        }
        return await self.output(of: UnitDependents.script, names, on: target)
            .map { query.found(in: $0).map(\.node) } ?? query.possibleNodes
    }

    private func output(of script: String, _ units: [String], on target: NodeName) async -> String? {
        let words = ["sh", "-c", script, "dependents"] + units
        var request = ProbeRequest(question: .ssh(words), targets: [target], timeout: Self.timeout)
        request.become = BecomeChoice.none
        let facts = await self.probes.probe(request, in: self.binding.inventory).first?.facts ?? [:]
        return facts["exit_status"] == .int(0) ? facts["stdout"]?.text ?? "" : nil
    }

    private func takedown(by act: Action) -> UnitTakedown? {
        func values(_ own: [Action.Variable]) -> [String: String] {
            Dictionary((act.setting.environment + own).map { ($0.name, $0.value) }) { $1 }
        }
        return switch act.command {
        case .arguments(let words): UnitTakedown(arguments: words, environment: values([]))
        case .script(let text, let variables): UnitTakedown(script: text, environment: values(variables))
        case .request: nil
        }
    }
}
