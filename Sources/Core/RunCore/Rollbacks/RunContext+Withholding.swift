// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// The reason that a rollback leaves a node alone, while it goes on with the others.
enum Withholding: Hashable, Sendable {
    /// Its stop or fence must not be lifted after this irreversible step, unless an operator says so.
    case afterIrreversibleStep(StepKey)
    /// It was down before the run, and one of its undos has failed for this reason.
    case downBeforehand(String)
}

/// A stop or a fence that was in force when an irreversible step may have taken effect, or that followed a promotion.
struct Barrier: Hashable, Sendable {
    let stop: StepKey
    let change: IrreversibleChange
}

/// A promotion, a wipe or a move of data that may have taken effect.
struct IrreversibleChange: Hashable, Sendable {
    let key: StepKey
    let node: NodeName?
}

/// Decides which nodes a rollback leaves alone.
extension RunContext {
    /// Records the barriers that a change sets up, whether or not its command has succeeded.
    mutating func addBarriers(of step: StepMachine, on target: NodeName?, for owner: NodeName?) {
        guard self.changes.undoing == nil, let effect = step.planned.effect(on: target, self) else {
            return
        }
        let key = step.key.firstAttempt
        switch effect {
        case .stops, .fences:
            let promotions = self.changes.promotions.filter { $0.node != owner || owner == nil }
            self.ledger[workOn: owner].barriers += (promotions + self.earlierChanges(barring: target)).map {
                Barrier(stop: key, change: $0)
            }
            if target == nil {
                self.ledger[workOn: owner].localStops.append(key)
            }
        case .promotes, .movesData, .wipes:
            let change = IrreversibleChange(key: key, node: owner)
            self.changes.promotions += effect == .promotes ? [change] : []
            // A local wipe outside a loop may be about any node, and so may a local stop.
            for (node, work) in self.ledger.work where effect != .wipes || node == owner || node == nil || owner == nil
            {
                let stops = node.map { self.ledger[$0].stops.filter(\.isInForce).map(\.step.firstAttempt) } ?? []
                let barriers = (stops + work.localStops).filter { $0 != key }.map { Barrier(stop: $0, change: change) }
                self.ledger[workOn: node].barriers += barriers
            }
        case .reads, .starts, .restarts, .changes: break
        }
    }

    /// Returns the irreversible steps of the earlier run that a stop must outlast, although this retry may not reach them.
    private func earlierChanges(barring target: NodeName?) -> [IrreversibleChange] {
        let commands = self.binding.retry?.commands.filter { $0.state != .undone && $0.state != .cleanedUp } ?? []
        let stop = commands.firstIndex { $0.target == target && [.stops, .fences].contains($0.effect) } ?? .max
        return commands.enumerated().filter { index, command in
            let isOwn = command.target == target || command.target == nil || target == nil
            return command.effect == .promotes && (command.target != target || target == nil)
                || index > stop && (command.effect == .movesData || command.effect == .wipes && isOwn)
        }.map { IrreversibleChange(key: StepKey($1.place), node: $1.target) }
    }

    /// Splits an undo into the part that runs now and the part that is left; `later` are the undos after it.
    mutating func withhold(from entry: UndoEntry, before later: [UndoEntry]) -> (due: UndoEntry?, left: UndoEntry?) {
        guard self.ledger.hasObstaclesToUndos else {
            return (entry, nil)
        }
        let undo = self.plan[entry.region].states[0]
        let nodes = self.nodes(of: entry)
        let isLifecycle = self.plan.holds(in: undo) { state in
            state.drains != nil || [.starts, .restarts, .stops, .fences, .wipes].contains(state.action.effect)
        }
        var isDangerous = false
        for node in nodes {
            // An undo that takes the node out is left too, because the rollback could not bring it back.
            let barrier = self.ledger[workOn: node].barriers.first {
                (isLifecycle || $0.stop.isPart(of: entry.key)) && self.blocks($0, at: entry, before: later)
            }
            if let barrier {
                isDangerous = true
                self.withhold(node, .afterIrreversibleStep(barrier.change.key))
            }
        }
        let kept = nodes.filter { self.ledger[workOn: $0].withholding != nil }
        if kept.isEmpty || kept.count == nodes.count {
            return kept.isEmpty ? (entry, nil) : (nil, entry)
        }
        guard undo.targetsText == "undone", kept.isSubset(of: entry.targets.map(\.self)) else {
            // One command covers all its nodes, so the others share the fate of a node that it could harm.
            for node in isDangerous ? nodes : [] {
                kept.lazy.compactMap { [ledger = self.ledger] in ledger[workOn: $0].withholding }.first.map {
                    self.withhold(node, $0)
                }
            }
            return isDangerous ? (nil, entry) : (entry, nil)
        }
        return (entry.keeping { !kept.contains($0) }, entry.keeping(kept.contains))
    }

    private mutating func withhold(_ node: NodeName?, _ reason: Withholding) {
        if self.ledger[workOn: node].withholding == nil {
            self.ledger[workOn: node].withholding = reason
        }
    }

    /// Returns the nodes that an undo is about: those of its step, and those that it names itself.
    func nodes(of entry: UndoEntry) -> Set<NodeName?> {
        let own = self.ledger.work.filter { node, work in
            work.entries.contains { $0.isPart(of: entry.key) && $0.state != .undone }
                && (entry.isWhole || entry.targets.contains { $0 == node })
        }
        guard case .run(let action) = self.plan[entry.region].states[0].action, let targets = action.targets?.nodes,
            targets.text != "undone"
        else {
            return Set(own.map(\.node))
        }
        var context = self
        context.scopes = entry.scopes
        return Set(own.map(\.node) + (NodeValue.names(in: context.evaluate(targets.cel)) as [NodeName?]))
    }

    /// Whether a barrier still stands when the rollback reaches an entry.
    private func blocks(_ barrier: Barrier, at entry: UndoEntry, before later: [UndoEntry]) -> Bool {
        let (change, pending) = (barrier.change, later + [entry])
        let own = self.ledger[workOn: change.node].entries.filter { $0.key == change.key }
        let isUndone = !own.isEmpty && own.allSatisfy { $0.state == .undone || $0.state == .cleanedUp }
        // A failed command is not undone, and an undo that comes after the stop's own would come too late.
        let stop = pending.lastIndex { barrier.stop.isPart(of: $0.key) } ?? 0
        let willBeUndone =
            own.allSatisfy { $0.state == .done } && pending[stop...].contains { change.key.isPart(of: $0.key) }
        let isDecided = (pending + self.undoable).contains { other in
            (other.key == entry.key || barrier.stop.isPart(of: other.key)) && self.isGuarded(other, by: change.key)
        }
        return !isUndone && !willBeUndone && !isDecided
    }

    /// Whether an undo's own `when` or `require` reads a step, or one around it, and can see its result.
    private func isGuarded(_ entry: UndoEntry, by step: StepKey) -> Bool {
        let undo = self.plan[entry.region].states[0]
        let paths = [undo.when, undo.require].compactMap { $0 }.flatMap(\.cel.referencedPaths).map(\.path)
        return step.names.contains { name in
            paths.contains { $0.starts(with: ["steps", name.text]) }
                && entry.scopes.contains { $0.record(of: name) != nil }
        }
    }

    // MARK: Nodes that were down

    /// Whether a node was not serving before the run; no result counts only if the monitors can see other nodes.
    func wasDown(_ node: NodeName?) -> Bool {
        guard let node else {
            return false
        }
        switch self.ledger[node].before {
        case .down: return true
        case .unknown: return self.ledger.watched.contains { $0.before == .serving || $0.health == .serving }
        case .notProbed, .failedOnce, .serving: return false
        }
    }

    /// Leaves the nodes alone on which an undo has not succeeded, if all were down beforehand, and returns their part of it.
    mutating func giveUp(_ entry: UndoEntry, because cause: String) -> UndoEntry? {
        let undo = StepKey(StepKey.undoPrefix + entry.key.text)
        let failed = self.ledger.work.filter { _, work in
            work.withholding == nil && (work.failures + work.untried).contains { $0.isPart(of: undo) }
        }.map(\.node)
        guard !failed.isEmpty, failed.allSatisfy(self.wasDown) else {
            return nil
        }
        for node in failed {
            self.withhold(node, .downBeforehand(cause))
        }
        return entry.targets.contains(where: failed.contains) ? entry.keeping(failed.contains) : entry
    }

    // MARK: The question

    /// Describes why the undos of these entries are left.
    func reason(forWithholding entries: [UndoEntry]) -> (text: String, isQuestion: Bool) {
        let nodes = Set(entries.flatMap(self.nodes)).sorted { $0 ?? "" < $1 ?? "" }
        var (stopped, change, causes): ([NodeName], StepKey?, [String]) = ([], nil, [])
        for node in nodes {
            switch self.ledger[workOn: node].withholding {
            case .afterIrreversibleStep(let key):
                (stopped, change) = (stopped + [node].compactMap { $0 }, change ?? key)
            case .downBeforehand(let cause): causes.append("\(node ?? "") was down before the run, and \(cause)")
            case nil: break
            }
        }
        let barrier = change.map {
            "\(self.name(of: $0)) may have taken effect and is not undone, so lifting the stop or fence"
                + (stopped.isEmpty ? "" : " of \(stopped.abbreviatedList)") + " could lose data or give a second writer"
        }
        return (([barrier].compactMap { $0 } + Leftovers.limited(causes)).joined(separator: "; "), change != nil)
    }

    /// Records that an operator lets the rollback pass the irreversible steps.
    mutating func waiveBarriers(of entries: [UndoEntry]) {
        for node in Set(entries.flatMap(self.nodes)) {
            if case .afterIrreversibleStep = self.ledger[workOn: node].withholding {
                (self.ledger[workOn: node].withholding, self.ledger[workOn: node].barriers) = (nil, [])
            }
        }
    }
}

extension UndoEntry {
    /// Returns the part of it that concerns some of its targets.
    fileprivate func keeping(_ isKept: (NodeName?) -> Bool) -> UndoEntry {
        var part = self
        (part.targets, part.isWhole) = (self.targets.filter(isKept), false)
        return part
    }
}
