// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// The nodes that a run's commands may have taken out of service, judged by those commands and their results alone.
struct RecordedAbsences {
    private let binding: RunBinding
    private let directory: StepDirectory
    private var running: [EffectID: Action] = [:]
    /// The absences of each node, oldest first; no list is empty.
    private(set) var byNode: [NodeName: [Absence]] = [:]

    init(of binding: RunBinding, _ directory: StepDirectory) {
        (self.binding, self.directory) = (binding, directory)
    }

    /// The latest stop or drain of each node, in the order of the names.
    func latest(_ kind: Absence.Kind) -> [Absence] {
        self.byNode.sorted { $0.key < $1.key }.compactMap { $1.last { $0.kind == kind } }
    }

    /// Follows an entry, and returns the nodes whose absences it may have changed.
    @discardableResult
    mutating func add(_ entry: JournalEntry) -> [NodeName] {
        var nodes: [NodeName] = []
        if case .ended(let effect, let report, _) = entry.event, let action = self.running.removeValue(forKey: effect) {
            nodes += self.end(action, with: report)
        } else if case .observed(_, let reports, _) = entry.event {
            for node in reports.filter({ $0.facts["serving"] == .bool(true) }).compactMap(\.target) {
                nodes += self.change([node]) { $0.removeAll { $0.state == .returning } }
            }
        }
        for effect in entry.effects {
            if case .act(let action) = effect {
                self.running[action.effect] = action
                nodes += self.begin(action)
            } else if case .note(.returned(let node)) = effect {
                self.byNode[node] = nil
            }
        }
        return nodes
    }

    private mutating func begin(_ action: Action) -> [NodeName] {
        let stopped = action.effectClass.takesDown ? self.nodes(affectedBy: action) : []
        for node in stopped {
            let stop = Absence(node: node, step: action.step, effect: action.effectClass, service: self.service(action))
            self.byNode[node, default: []].append(stop)
        }
        for node in action.traffic.drained {
            self.byNode[node, default: []].append(
                Absence(node: node, step: action.step, kind: .drain, through: action.target)
            )
        }
        return stopped + action.traffic.drained
    }

    private mutating func end(_ action: Action, with report: CommandReport) -> [NodeName] {
        let (affected, service) = (self.nodes(affectedBy: action), self.service(action))
        func isOwn(_ absence: Absence) -> Bool {
            absence.step == action.step && absence.state == .uncertain
                && (absence.kind == .stop ? affected.contains(absence.node) : absence.through == action.target)
        }
        guard case .exited(let status) = report.ending, action.isDone(with: status) else {
            // An earlier attempt that may have run keeps its own absence.
            return self.change(report.wasNeverSent ? affected + action.traffic.drained : []) { absences in
                for kind in [Absence.Kind.stop, .drain] {
                    _ = absences.lastIndex { $0.kind == kind && isOwn($0) }.map { absences.remove(at: $0) }
                }
            }
        }
        var nodes = self.change(affected + action.traffic.drained) { absences in
            for index in absences.indices where isOwn(absences[index]) {
                absences[index].state = .certain
            }
        }
        for node in action.effectClass == .starts || action.effectClass == .restarts ? affected : [] {
            // No probe can show the return of a node without a monitor.
            let isMonitored = self.binding.inventory[node]?.allMonitors.isEmpty == false
            nodes += self.change([node]) { absences in
                for index in absences.indices
                where absences[index].kind == .stop && absences[index].concerns(service: service) {
                    absences[index].state = .returning
                }
                absences.removeAll { $0.state == .returning && !isMonitored }
            }
        }
        return nodes
            + self.change(action.traffic.returned) { absences in
                let isOneOfSeveral = absences.contains { $0.kind == .drain && $0.through == action.target }
                absences.removeAll { $0.kind == .drain && (!isOneOfSeveral || $0.through == action.target) }
            }
    }

    /// Changes the absences of those nodes that have any, and returns them.
    private mutating func change(_ nodes: [NodeName], _ body: (inout [Absence]) -> Void) -> [NodeName] {
        nodes.filter { node in
            guard var absences = self.byNode[node] else {
                return false
            }
            body(&absences)
            self.byNode[node] = absences.isEmpty ? nil : absences
            return true
        }
    }

    private func nodes(affectedBy action: Action) -> [NodeName] {
        guard let target = action.target else {
            return []
        }
        guard self.binding.inventory[target] != nil else {
            // The host of the command is not known.
            return self.binding.inventory.nodes.map(\.name)
        }
        return action.affectsMachine ? self.binding.inventory.nodes(onMachineOf: target).map(\.name) : [target]
    }

    private func service(_ action: Action) -> String? {
        self.directory[action.step].flatMap { PlannedStep(self.binding.plan[$0.id], $0.id, in: self.binding).service }
    }
}
