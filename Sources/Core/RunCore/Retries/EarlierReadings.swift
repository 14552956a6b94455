// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunVocabulary

/// Evaluates expressions as the earlier run would have, had it continued.
///
/// A fresh reading can differ because of that run's own changes. The difference matters only if it alters a later command
/// or choice, so a retry evaluates those with both readings and compares the results.
extension RunContext {
    private static let onOtherBranch = CELValue.unknown(CELUnknown("the earlier run took another branch"))

    /// Returns a context in which the steps and variables that these expressions read have their earlier values.
    func withEarlierReadings(for expressions: [CELExpression], at place: String) -> RunContext {
        // A forecast has no other readings.
        guard let progress = self.progress, !expressions.isEmpty, !self.isForecast else {
            return self
        }
        // A called runbook cannot see its caller's lists.
        let around = [""] + place.enclosingPlaces.map { $0 + "/" }
        let lists = around[(around.lastIndex { !$0.hasSuffix("]/") } ?? 0)...]
        let steps = expressions.stepsRead
        var scope = Scope()
        for list in lists {
            for entry in progress.variables[list]?.entries ?? [] {
                scope.variables.set(entry.name, to: entry.value, sealed: entry.sealed)
            }
            for record in steps.sorted().compactMap({ self.earlierRecord(at: list + $0, progress) }) {
                scope.keep(record, isFirst: false)
            }
        }
        var context = self
        context.scopes.append(scope)
        return context
    }

    private func earlierRecord(at place: String, _ progress: RetryProgress) -> StepRecord? {
        guard let id = progress.steps[place.stepPath] else {
            return nil
        }
        let step = StepMachine(key: StepKey(place), planned: self.step(id), enteredAt: self.now)
        if let reading = progress.trace.readings[place], reading.mayBeAltered {
            return self.record(of: step, self.completion(of: step, with: reading.results))
        }
        let commands =
            progress.bypassed.contains(place) ? progress.indices(within: place).map { progress.commands[$0] } : []
        let results = commands.filter(\.state.isCompleted).map {
            EarlierWork.Reading.Result(target: $0.target, output: $0.output)
        }
        return results.isEmpty ? nil : self.record(of: step, self.completion(of: step, with: results))
    }

    /// Returns the completion that a step had with these results.
    func completion(of step: StepMachine, with results: [EarlierWork.Reading.Result]) -> StepCompletion {
        var completion = StepCompletion(results.allSatisfy(\.hasSucceeded) ? .succeeded : .failed)
        switch step.planned.state.action {
        case .probe(let action):
            let reports = results.map { ProbeReport(target: $0.target, facts: $0.facts) }
            let values = action.probe.results(from: reports, for: results.compactMap(\.target), self)
            completion.results = step.planned.addingOutputs(to: values)
        case .run, .request: completion.results = results.map { TargetCommandMachine(ended: $0).result(step, self) }
        case .call(let action):
            completion.runOutcome = .succeeded
            completion.outputs = action.outputs.map {
                CopyOnWriteBox($0.record(of: results.first?.facts ?? [:], step.planned.name, self))
            }
        default: break
        }
        return completion
    }

    // MARK: Variables

    /// Records the variables of a `set` that read the facts of nodes, and computes the earlier values of all.
    mutating func followVariables(_ values: [NamedExpression], of step: StepMachine) {
        let place = self.place(of: step)
        let earlier = self.withEarlierReadings(for: values.map(\.value.cel), at: place)
        let recorded = self.progress?.trace.readings[place.firstVisit].flatMap { $0.mayBeAltered ? $0 : nil }
        let isUnexpected = self.progress?.unexpected[WorkLog.Lane(place: place, target: nil)] != nil
        var (facts, nodeVariables) = ([String: Fact](), [String]())
        for named in values {
            let value =
                isUnexpected
                ? Self.onOtherBranch : recorded?.value(of: named.name, in: self) ?? earlier.evaluate(named.value)
            let sealed = earlier.sealedValue(of: named.value.cel, plain: value)
            self.work?.value.progress?.variables[String(place.list), default: [:]].set(
                named.name,
                to: value,
                sealed: sealed
            )
            if !named.value.reads.isEmpty {
                let fresh = self.evaluate(named.value)
                facts[named.name] = Fact(storing: fresh)
                nodeVariables += NodeValue.containsNodes(fresh) ? [named.name] : []
            }
        }
        if !facts.isEmpty {
            self.recordReading([.init(target: nil, facts: facts)], of: step.key, nodeVariables: nodeVariables)
        }
    }

    /// Notes that the retry does not enter a step on the earlier run's path.
    mutating func bypass(_ place: String) {
        self.work?.value.progress?.bypassed.insert(place)
        guard let id = self.progress?.steps[place.stepPath], case .set(let values) = self.plan[id].action else {
            return
        }
        for named in values {
            self.work?.value.progress?.variables[String(place.list), default: [:]].set(
                named.name,
                to: Self.onOtherBranch
            )
        }
    }

    // MARK: Baselines

    /// Returns the earlier result that replaces a fresh one, because a later check compares with it.
    func baseline(of key: StepKey, on target: NodeName?) -> EarlierWork.Reading.Result? {
        guard let work = self.work?.value, let earlier = work.earlier else {
            return nil
        }
        let place = work.place(of: key)
        guard let reading = earlier.trace?.readings[place.firstVisit], reading.place == place else {
            return nil
        }
        return reading.results.first { $0.isBaseline && $0.target == target }
    }

    /// Records a probe's reports, and returns them with the earlier run's values where a later check compares with them.
    mutating func applyingBaselines(to reports: [ProbeReport], of key: StepKey) -> [ProbeReport] {
        guard self.work != nil else {
            return reports
        }
        let reports = reports.map {
            ProbeReport(target: $0.target, facts: self.baseline(of: key, on: $0.target)?.facts ?? $0.facts)
        }
        self.recordReading(reports.map { .init(target: $0.target, facts: $0.facts) }, of: key)
        return reports
    }
}

extension [CELExpression] {
    /// The names of the steps whose results they read.
    var stepsRead: Set<String> {
        Set(self.flatMap(\.referencedPaths).map(\.path).filter { $0.count > 1 && $0[0] == "steps" }.map { $0[1] })
    }
}

extension EarlierWork.Reading {
    fileprivate func value(of variable: String, in context: RunContext) -> CELValue? {
        let fact = self.results.first?.facts[variable]
        switch self.nodeVariables.contains(variable) ? fact : nil {
        case .string(let name): return NodeValue.value(of: NodeName(name), in: context)
        case .strings(let names): return .list(names.map { NodeValue.value(of: NodeName($0), in: context) })
        default: return fact?.value
        }
    }
}

extension Fact {
    /// Converts a variable's value, with names in place of nodes; `nil` for a value that no fact can hold.
    fileprivate init?(storing value: CELValue) {
        switch value {
        case .bool(let bool): self = .bool(bool)
        case .int(let number): self = .int(number)
        case .string(let text): self = .string(text)
        case .record:
            guard let name = NodeValue.name(in: value) else {
                return nil
            }
            self = .string(name.text)
        case .list(let elements):
            let texts = elements.compactMap { if case .string(let text)? = Fact(storing: $0) { text } else { nil } }
            guard texts.count == elements.count else {
                return nil
            }
            self = .strings(texts)
        default: return nil
        }
    }
}
