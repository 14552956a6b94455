// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions

extension Plan {
    /// The way from the run's own steps to the called runbook that has a computed lock.
    package struct LockPath: Sendable {
        /// The calls, and the loops around them whose elements are known before the run starts, outermost first.
        package var steps: [PlanState] = []
        /// The parameters of the last call that are known only once the run has started.
        fileprivate var open: Set<String> = []
        /// The other names whose values are known before the run starts.
        fileprivate var known: Set<String>

        fileprivate init(_ selections: [Selection]) {
            self.known = Set(selections.map(\.name) + ["settings", "cluster", "clusters"])
        }

        /// Whether the lock's name is known before the run starts.
        package func determines(_ lock: PlanLock) -> Bool {
            (lock.template?.cel.interpolations ?? []).allSatisfy { self.knows($0.expression) }
        }

        fileprivate func knows(_ expression: Expression) -> Bool {
            expression.reads.isEmpty && self.knows(expression.cel)
        }

        private func knows(_ expression: CELExpression) -> Bool {
            expression.referencedPaths.allSatisfy { reference in
                guard reference.root == "parameters" else {
                    return self.known.contains(reference.root)
                }
                return reference.path.count > 1 ? !self.open.contains(reference.path[1]) : self.open.isEmpty
            }
        }

        fileprivate func entering(_ call: CallAction, of state: PlanState) -> LockPath {
            let open = Set(call.arguments.filter { !self.knows($0.value) }.map(\.name))
            // A selection may be computed from any parameter.
            var inner = LockPath(open.isEmpty ? call.selections : [])
            (inner.steps, inner.open) = (self.steps + [state], open)
            return inner
        }
    }

    package var hasComputedLocks: Bool {
        self.locks.contains { $0.template != nil }
    }

    package var yieldsLocks: Bool {
        self.locks.contains { $0.sharing == .yields }
    }

    /// The path to each called runbook, by its main list.
    package var lockPaths: [RegionID: LockPath] {
        var assigned: Set<String> = []
        for case .set(let values) in self.states.map(\.state.action) {
            assigned.formUnion(values.map(\.name))
        }
        var paths: [RegionID: LockPath] = [:]
        var waiting = [Plan.main, self.onFailure, self.finally].compactMap { $0 }.map {
            ($0, LockPath(self.selections))
        }
        while let (region, path) = waiting.popLast() {
            for state in self[region].states {
                var inner = path
                if case .call(let call) = state.action {
                    inner = path.entering(call, of: state)
                    paths[call.regions.main] = inner
                } else if case .forEach(let loop) = state.action {
                    inner.known.remove(loop.name)
                    if path.knows(loop.elements), !assigned.contains(loop.name) {
                        inner.known.insert(loop.name)
                        inner.steps.append(state)
                    }
                }
                waiting += state.action.regions.map { ($0, inner) }
                waiting += [state.undo, state.cleanup].compactMap { $0 }.map { ($0, path) }
            }
        }
        return paths
    }
}
