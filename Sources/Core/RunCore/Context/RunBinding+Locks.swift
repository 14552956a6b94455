// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunPlan
import RunVocabulary

/// Computes the names of a run's locks, which are taken before its first step.
extension RunBinding {
    /// The run's locks under their final names, without those whose names cannot be computed.
    package var locks: [PlanLock] {
        self.plan.hasComputedLocks ? LockNames(of: self).locks : self.plan.locks
    }

    /// The reason that the run cannot start with its parameters, or `nil`.
    package var refusalToStart: String? {
        self.plan.refusal(of: self.parameters)
            ?? self.plan.problem(withNodesIn: self.parameters, self.inventory) ?? self.lockProblem
            ?? self.emptinessRefusals.first?.message
    }

    /// The reason that the name of a lock cannot be computed, or `nil`.
    package var lockProblem: String? {
        self.plan.hasComputedLocks ? LockNames(of: self).problem : nil
    }
}

private struct LockNames {
    private static let byteLimit = 256
    /// The maximum number of calls and loop elements to follow.
    private static let workLimit = 10_000

    private(set) var locks: [PlanLock] = []
    private(set) var problem: String?
    private var names: Set<String> = []
    private var work = 0

    init(of binding: RunBinding) {
        var context = RunContext(binding: binding)
        context.resolveSelections()
        let paths = binding.plan.locks.contains { $0.region != nil } ? binding.plan.lockPaths : [:]
        for lock in binding.plan.locks {
            self.add(lock, through: (lock.region.flatMap { paths[$0] }?.steps ?? [])[...], context)
        }
    }

    private mutating func add(_ lock: PlanLock, through steps: ArraySlice<PlanState>, _ context: RunContext) {
        self.work += 1
        guard self.work <= Self.workLimit else {
            return self.fail(lock, "the run has more than \(Self.workLimit) calls that take locks")
        }
        var scopes: [Scope] = []
        switch steps.first?.action {
        case .call(let call): scopes = [Scope(frame: Frame(of: call, in: context) { context.evaluate($0) })]
        case .forEach(let loop):
            guard case .list(let elements) = context.evaluate(loop.elements) else {
                return self.fail(lock, "the elements '\(loop.elements.text)' are unknown")
            }
            scopes = elements.map { Scope(variables: [loop.name: $0]) }
        default: return self.add(lock, context)
        }
        for scope in scopes {
            var inner = context
            inner.scopes.append(scope)
            self.add(lock, through: steps.dropFirst(), inner)
        }
    }

    private mutating func add(_ lock: PlanLock, _ context: RunContext) {
        var name = lock.name
        if let template = lock.template {
            guard let text = context.exactText(of: template) else {
                return self.fail(lock, context.problem(with: template, [:], as: .plain) ?? "a value is unknown")
            }
            guard (1...Self.byteLimit).contains(text.utf8.count), !text.utf8.contains(where: { $0 < 0x20 }) else {
                return self.fail(lock, "it must be one line of 1 to \(Self.byteLimit) bytes")
            }
            name = text
        }
        if self.names.insert(name).inserted {
            self.locks.append(PlanLock(name: name, wait: lock.wait, sharing: lock.sharing))
        }
    }

    private mutating func fail(_ lock: PlanLock, _ why: String) {
        self.problem = self.problem ?? "the name of the lock '\(lock.name)' cannot be computed: \(why)"
    }
}
