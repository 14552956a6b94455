// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunVocabulary

/// Runs `verify`, which shows that an action took effect, or that one in doubt did not.
extension TargetCommandMachine {
    mutating func proveOrFinish(
        _ act: CopyOnWriteBox<Action>,
        doubt: Doubt?,
        _ step: StepMachine,
        _ context: inout RunContext
    ) {
        guard step.planned.acting?.verify != nil else {
            self.finish(.succeeded, reason: nil, step, &context)
            return
        }
        guard !self.isStopping else {
            self.finish(.cancelled, reason: "done, and stopped before it was verified", step, &context)
            return
        }
        var proof = PendingVerification(act: act, until: context.now + act.value.checkTime, doubt: doubt)
        if let doubt, act.value.effectClass == .restarts {
            guard !self.restartsPod(step, context) else {
                // Only a new uid shows that a pod was replaced, and the runner has seen none.
                self.undecided(act, doubt, step, &context)
                return
            }
            proof.needsFailure =
                self.report?.value.hasHostRebooted != true && step.planned.acting?.verify?.expect.expectsChange != true
        }
        self.prove(proof, step, &context)
    }

    private func restartsPod(_ step: StepMachine, _ context: RunContext) -> Bool {
        guard case .run(let action) = step.planned.state.action, case .service(let name, _) = action.command,
            let node = self.target.flatMap({ context.inventory[$0] })
        else {
            return false
        }
        return context.inventory.pod(running: name, on: node) != nil
    }

    mutating func prove(_ proof: PendingVerification, _ step: StepMachine, _ context: inout RunContext) {
        guard let verify = step.planned.acting?.verify else {
            return
        }
        let targets = self.target.map { [$0] } ?? []
        let timeout = min(max(verify.every, .seconds(1)), .seconds(5))
        guard
            let order = ProbeRequest(
                verify.probe,
                targets: targets,
                timeout: timeout,
                maxOutput: step.planned.state.maxOutput,
                context
            )
        else {
            var proof = proof
            proof.last = context.refusal(of: verify.probe, on: targets)
            self.giveUp(proof, step, &context)
            return
        }
        guard !context.isDryRun else {
            context.assume(.verification(order), at: step.key, lookup: Lookup(order, of: step, context))
            guard !proof.isOfEarlierRun else {
                return self.retry(given: .verified, step, &context)
            }
            return self.finish(.succeeded, reason: nil, step, &context)
        }
        let request = context.nextRequest()
        self.move(to: .verifying(proof, request), step, &context)
        context.ask(for: .probe(request, order))
    }

    mutating func judge(
        _ proof: PendingVerification,
        _ reports: [ProbeReport],
        _ step: StepMachine,
        _ context: inout RunContext
    ) {
        guard let verify = step.planned.acting?.verify else {
            return
        }
        let results = verify.probe.results(from: reports, for: self.target.map { [$0] } ?? [], context)
        let result = results.first ?? .null
        var proof = proof
        let target = self.target.map { NodeValue.value(of: $0, in: context) } ?? .null
        let names: NamedValues = ["result": result, "results": .list(results), "target": target]
        let isLastProbe = context.now + verify.every >= proof.until
        switch context.verdict(on: verify.expect, with: names) {
        case .holds where proof.needsFailure:
            proof.last = "its verification holds, but it may also have held before the restart"
            proof.isKnown = false
            guard proof.doubt?.mayStillRun == true else {
                self.giveUp(proof, step, &context)
                return
            }
        case .holds where proof.isOfEarlierRun: return self.retry(given: .verified, step, &context)
        case .holds:
            self.finish(.succeeded, reason: proof.doubt.map { "\($0.reason); verified" }, step, &context)
            return
        case .fails:
            proof.last = context.explanation(ofFalse: verify.expect, with: names)
            proof.isKnown = true
            proof.needsFailure = false
        case .unknown(let why):
            proof.last = context.explanation(ofUnknown: verify.expect, because: why)
            proof.isKnown = false
        }
        // A command that may still run can yet reach its goal.
        if proof.doubt?.mayStillRun != true, let reason = context.abortReason(verify.abortIf, on: results) {
            proof.last = reason
            guard proof.doubt == nil, !proof.isOfEarlierRun else {
                return self.giveUp(proof, step, &context)
            }
            return self.finish(.failed, reason: "done, but it did not work: \(reason)", step, &context)
        }
        guard !isLastProbe else {
            self.giveUp(proof, step, &context)
            return
        }
        self.move(to: .betweenProofs(proof, until: context.now + verify.every), step, &context)
    }

    /// Handles the timeout of `verify`.
    ///
    /// An action in doubt whose effect was seen to be absent did not happen, unless it may still run.
    private mutating func giveUp(_ proof: PendingVerification, _ step: StepMachine, _ context: inout RunContext) {
        guard !proof.isOfEarlierRun else {
            return self.retry(given: .notVerified(proof.act.value, reason: proof.last), step, &context)
        }
        guard let doubt = proof.doubt else {
            let reason = "done, but not verified: \(proof.last)"
            return self.failUnverified(.timedOut, reason: reason, of: "a completed command", step, &context)
        }
        if proof.isKnown, !doubt.mayStillRun {
            let reason = "\(doubt.reason); it did not happen: \(proof.last)"
            self.failUnverified(.failed, reason: reason, of: "a command that may have completed", step, &context)
        } else {
            let rest = doubt.mayStillRun ? "\(proof.last), and it may still run" : proof.last
            self.undecided(proof.act, doubt.with(rest), step, &context)
        }
    }

    /// Fails an attempt that may have run to its end, and so is retried only if it is safe to repeat.
    private mutating func failUnverified(
        _ outcome: Outcome,
        reason: String,
        of command: String,
        _ step: StepMachine,
        _ context: inout RunContext
    ) {
        guard !step.planned.mayBeResent else {
            return self.fail(outcome, reason: reason, step, &context)
        }
        let why = step.planned.state.retry == nil ? "" : "; \(command) is not retried without 'repeat: safe'"
        self.finish(outcome, reason: reason + why, step, &context)
    }
}

extension Expression {
    /// Whether it holds only if the result differs from an earlier step's, as when it compares boot ids.
    var expectsChange: Bool {
        func reads(_ node: CELNode, _ isMeant: (String) -> Bool) -> Bool {
            self.cel.part(node).freeNames.contains(where: isMeant)
        }
        func compares(_ new: CELNode, with old: CELNode) -> Bool {
            let current: Set<String> = ["result", "results"]
            let fixed: Set<String> = ["parameters", "settings", "cluster", "clusters", "target", "run"]
            return reads(new) { current.contains($0) } && reads(old) { !current.contains($0) && !fixed.contains($0) }
        }
        func expectsChange(_ node: CELNode) -> Bool {
            switch node.kind {
            case .all(let clauses): clauses.contains(where: expectsChange)
            case .binary(.notEqual, let left, let right): compares(left, with: right) || compares(right, with: left)
            default: false
            }
        }
        return expectsChange(self.cel.root)
    }
}
