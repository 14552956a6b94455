// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunVocabulary

/// Gives the commands of a run their steps and loop elements after the point at which its replay has ended.
///
/// It knows the lists that the replay has computed, and those that follow from the binding alone.
struct RecordedSteps {
    let directory: StepDirectory
    /// The state of the replay, whose work log gets the commands that followed.
    private var replayed: RunContext
    /// A context that has no facts, results or variables.
    private var blank: RunContext

    init(after machine: RunMachine) {
        self.directory = StepDirectory(of: machine.binding)
        (self.replayed, self.blank) = (machine.knowledge, RunContext(binding: machine.binding))
        self.blank.resolveSelections()
    }

    /// Returns a step with the context in which its expressions are evaluated, or `nil` if the plan lacks the step.
    mutating func step(at key: StepKey, at moment: Instant) -> (step: StepMachine, context: RunContext)? {
        guard let entry = self.directory[key] else {
            return nil
        }
        var context = self.blank
        context.now = moment
        context.scopes.append(Scope())
        let parts = key.parts
        for (count, id) in entry.around {
            // The loops around an undo or a cleanup are those of its step.
            let start = entry.reversalParts.map { count < $0 ? 1 : 0 } ?? 0
            switch context.plan[id].action {
            case .forEach(let loop):
                let own = StepKey(parts[start..<count]).withoutTurn
                var variables: NamedValues = [:]
                variables.set(loop.name, to: self.element(parts[count - 1].index, of: loop.elements, at: own, context))
                context.scopes.append(Scope(variables: variables))
            case .call(let call):
                context.scopes.append(Scope(frame: Frame(of: call, in: context) { context.evaluate($0) }))
            default: break
            }
        }
        return (StepMachine(key: key, planned: context.step(entry.id), enteredAt: moment), context)
    }

    private mutating func element(
        _ index: Int?,
        of list: Expression,
        at loop: StepKey,
        _ context: RunContext
    ) -> CELValue {
        let unknown = CELValue.unknown(CELUnknown("the element was not recorded"))
        if case .list(let elements) = context.evaluate(list), elements.allSatisfy({ $0.uncertainty == nil }) {
            if self.replayed.work?.value.iterations[loop.text] == nil {
                self.replayed.work?.value.name(iterationsOf: loop, elements)
            }
            return index.flatMap { elements.dropFirst($0).first } ?? unknown
        }
        let place = index.flatMap { self.replayed.work?.value.iterations[loop.text]?.dropFirst($0).first }
        let node = place.flatMap { StepKey($0).turn }.flatMap { context.inventory[NodeName(String($0))] }
        return node.map { NodeValue.value(of: $0.name, in: context) } ?? unknown
    }

    /// Names a step with its loop's element, as in `the undo of 'Drain' for web1`.
    mutating func name(of key: StepKey) -> String {
        let own = self.directory[key]?.reversalParts == nil ? key : key.reversedStep
        _ = self.step(at: own, at: self.replayed.now)
        let place = self.replayed.work?.value.place(of: own) ?? own.text
        return (own == key ? "" : "the \(key.names[0]) of ") + self.blank.leftoverName(of: StepKey(place))
    }

    /// Takes the lists that a replay has computed which went further than the one that this value follows.
    mutating func adoptLists(of machine: RunMachine) {
        self.replayed.work?.value.iterations.merge(machine.knowledge.work?.value.iterations ?? [:]) { own, _ in own }
    }

    /// Returns the work of a run that has ended early: that of the replay, and the commands that it lacks.
    mutating func work(of journal: RunJournal, _ absences: RecordedAbsences, owing cleanups: [StepKey]) -> RunWork {
        struct Lane: Hashable {
            let step: StepKey
            let target: NodeName?
        }
        let commands = journal.commands.filter(\.mayHaveRun)
        var seen = Set((self.replayed.work?.value.entries ?? []).map { Lane(step: $0.key, target: $0.command.target) })
        let missing = commands.reversed().filter {
            seen.insert(Lane(step: $0.action.step, target: $0.action.target)).inserted
        }
        let latest = commands.last {
            self.directory[$0.action.step]?.reversalParts == nil && !$0.action.step.isFailureHandling
        }
        let doubts = Set(journal.state.position.doubts.map { Lane(step: $0.step, target: $0.target) })
        for command in missing.reversed() {
            let (action, moment) = (command.action, command.ending?.at ?? command.action.requestedAt)
            guard let (step, _) = self.step(at: action.step, at: moment), let entry = self.directory[action.step] else {
                continue
            }
            self.replayed.now = moment
            self.replayed.changes.undoing =
                action.step.isUndo ? entry.reversalParts.map { StepKey(action.step.parts[1..<$0]) } : nil
            for (count, id) in entry.around where entry.reversalParts == nil {
                let key = StepKey(action.step.parts.prefix(count)).withoutTurn
                self.replayed.recordEntry(of: StepMachine(key: key, planned: self.replayed.step(id), enteredAt: moment))
            }
            self.replayed.recordEntry(of: step)
            // A command that no other has followed may have failed its `verify`.
            let isUnverified = action.hasVerify && action.effect == latest?.action.effect
            let result: WorkLog.Result =
                doubts.contains(Lane(step: action.step, target: action.target))
                ? .inDoubt : !command.hasSucceeded ? .failed : isUnverified ? .unverified : .succeeded
            self.replayed.record(action, of: step, result, report: command.ending?.report)
        }
        self.replayed.failedStep = latest?.action.step.text ?? ""
        var work = RunWork(of: self.replayed)
        if let log = self.replayed.work?.value {
            work.drains = absences.latest(.drain).map { RunWork.Drain($0, in: log) }
            work.cleanups = log.inheritedCleanups + cleanups.map(log.place)
        }
        (work.stoppedNodes, work.isPartial) = (absences.latest(.stop).map(\.node), true)
        return work
    }
}
