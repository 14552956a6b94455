// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunPlan
package import RunSimulator
package import RunVocabulary

/// One exit of a step and its destination.
package struct Transition: Hashable, Sendable {
    package var step: StepName
    package var exit: Exit
    /// A description of the destination: a step, or what happens instead.
    package var destination: String
    /// The step's position in the runbook.
    package var place: Place

    /// The way in which a step is left.
    ///
    /// The texts appear in reports and test files.
    package struct Exit: Hashable, Sendable {
        package let text: String

        init(_ text: String) {
            self.text = text
        }

        init(_ outcome: Outcome) {
            self.text = outcome.rawValue
        }

        /// A branch of `choose`, counted from one.
        static func branch(_ number: Int) -> Exit {
            Exit("when \(number)")
        }

        static let otherwise = Exit("otherwise")
        static let ifUnknown = Exit("if_unknown")
        /// The results of an `if` or an `ensure`.
        static let isTrue = Exit("true")
        static let isFalse = Exit("false")
        static let isUnknown = Exit("unknown")
        static let granted = Exit("granted")
        static let denied = Exit("denied")
        static let done = Exit("done")
        static let cannotDo = Exit("cannot_do")
        /// An operator chose to retry the step.
        static let retried = Exit("retried")
        /// The gate timed out without enough votes.
        static let unanswered = Exit("unanswered")
        /// The exit of a `notify` step, whether or not the notice was delivered.
        static let notified = Exit("told")
        static let finished = Exit("finished")
    }
}

extension Plan {
    /// All transitions that a run can take, in runbook order.
    ///
    /// The steps of called runbooks are left to their own tests. The exits that all steps share are also omitted:
    /// cancellation, refusal because a configured selection is empty, and the default route for an unknown condition.
    package var transitions: [Transition] {
        let all = self.ownRegions.flatMap { region in
            self[region].states.filter { $0.origin != .implied }.flatMap { state in
                state.exits.filter { $0.exit != .isUnknown || self.isOwnRoute($0.destination, in: region) }.map {
                    exit,
                    destination in
                    Transition(
                        step: state.step,
                        exit: exit,
                        destination: self.text(of: destination, after: state, by: exit, in: region),
                        place: state.place
                    )
                }
            }
        }
        // The sort must be stable, which the language does not promise.
        return all.enumerated().sorted { ($0.element.place.line, $0.offset) < ($1.element.place.line, $1.offset) }
            .map(\.element)
    }

    /// Whether the route for an unknown condition belongs to one step, and is not a default.
    private func isOwnRoute(_ destination: Destination, in region: RegionID) -> Bool {
        let states = self[region].states
        guard case .state(let index) = destination, states[index].origin == .implied else {
            return true
        }
        let users = states.count {
            if case .choose(let action) = $0.action { action.ifUnknown == destination } else { false }
        }
        return if case .finish(_, .some) = states[index].action { users == 1 } else { false }
    }

    /// The runbook's own step lists, in file order.
    private var ownRegions: [RegionID] {
        var found: [RegionID] = []
        var waiting = [Plan.main, self.onFailure, self.finally].compactMap { $0 }
        while !waiting.isEmpty {
            let region = waiting.removeFirst()
            found.append(region)
            for state in self[region].states {
                if case .call = state.action {
                    waiting += [state.undo, state.cleanup].compactMap { $0 }
                } else {
                    waiting += state.regions.filter { self[$0].states.first?.action.file != .restore }
                }
            }
        }
        return found.sorted { $0.index < $1.index }
    }

    private func text(
        of destination: Destination,
        after state: PlanState,
        by exit: Transition.Exit,
        in region: RegionID
    ) -> String {
        if case .finish(let outcome, _) = state.action, exit == .finished {
            return "the run ends as \(outcome.rawValue)"
        }
        guard exit != .retried else {
            return "\(state.step) again"
        }
        return switch (destination, self[region].role) {
        case (.state(let index), _) where self[region].states[index].origin == .implied: "the run escalates"
        case (.state(let index), _): self[region].states[index].step.text
        case (.fail, .main), (.fail, .called): "the run fails"
        case (.fail, .loop): "the iteration fails"
        case (.fail, .branch): "the branch fails"
        case (.fail, .cleanup): "the run escalates"
        case (.end, .cleanup): "the end of its cleanup"
        case (.fail, _): "the list fails"
        case (.end, .loop): "the next element"
        case (.end, .main), (.end, .called): "the run succeeds"
        case (.end, _): "the end of the list"
        }
    }

    /// Returns the state for a step key, or `nil` for a step of a called runbook.
    private func state(of key: StepKey) -> PlanState? {
        let (isUndo, isCleanup) = (key.isUndo, key.isCleanup(inPlanWithCleanup: self.hasCleanup))
        for region in self.ownRegions
        where (self[region].role == .undo) == isUndo && (self[region].role == .cleanup) == isCleanup {
            if let state = self[region].states.first(where: { $0.step == key.stepName }) {
                return state
            }
        }
        return nil
    }
}

// MARK: - Possible transitions

extension PlanState {
    /// The state's possible exits and their destinations.
    package var exits: [(exit: Transition.Exit, destination: Destination)] {
        var exits = self.ownExits
        if let when = self.when {
            exits.append((Transition.Exit(Outcome.skipped), self.routes.succeeded))
            if when.mayBeUnknown {
                exits.append((Transition.Exit(Outcome.refused), self.routes.refused))
            }
        }
        if self.deadline != nil {
            exits.append((Transition.Exit(Outcome.timedOut), self.routes.timedOut))
        }
        if self.asks != nil {
            exits.append((.retried, self.routes.succeeded))
        }
        if self.mayBeSkippedByOperator {
            exits.append((Transition.Exit(Outcome.skipped), self.routes.succeeded))
        }
        var seen: Set<Transition.Exit> = []
        return exits.filter { seen.insert($0.exit).inserted }
    }

    private var ownExits: [(exit: Transition.Exit, destination: Destination)] {
        let succeeded = (Transition.Exit(Outcome.succeeded), self.routes.succeeded)
        let failed = (Transition.Exit(Outcome.failed), self.routes.failed)
        let timedOut = (Transition.Exit(Outcome.timedOut), self.routes.timedOut)
        let refused = (Transition.Exit(Outcome.refused), self.routes.refused)
        let inDoubt = self.routes.inDoubt.map { [(Transition.Exit(Outcome.inDoubt), $0)] } ?? []
        switch self.action {
        case .probe(let action): return [succeeded] + (action.targets.mayBeRefused ? [refused] : [])
        case .wait(let action):
            return [succeeded, timedOut] + (action.abortIf == nil ? [] : [failed])
                + (action.targets.mayBeRefused ? [refused] : [])
        case .run(let action):
            let mayRefuse = self.require != nil || action.targets.mayBeRefused
            return [succeeded, failed, timedOut] + (mayRefuse ? [refused] : []) + inDoubt
        case .request: return [succeeded, failed, timedOut] + (self.require != nil ? [refused] : []) + inDoubt
        case .approve(let action):
            let silence = action.onTimeout == .refused ? self.routes.refused : self.routes.timedOut
            return [
                (.granted, self.routes.succeeded), (.denied, self.routes.refused), (.unanswered, silence),
            ]
        case .confirm:
            return [
                (.done, self.routes.succeeded), (.cannotDo, self.routes.failed), (.unanswered, self.routes.timedOut),
            ]
        case .notify: return self.isNotified ? [(.notified, self.routes.succeeded)] : [succeeded, failed]
        case .choose(let action) where action.form != nil:
            let unknown = action.branches.contains(where: \.when.mayBeUnknown) ? action.ifUnknown : nil
            return action.branches.map { (.isTrue, $0.next) } + [(.isFalse, action.otherwise)]
                + (unknown.map { [(.isUnknown, $0)] } ?? [])
        case .choose(let action):
            let branches = action.branches.enumerated().map { (Transition.Exit.branch($0 + 1), $1.next) }
            return branches + [(.otherwise, action.otherwise)] + (action.ifUnknown.map { [(.ifUnknown, $0)] } ?? [])
        case .forEach(let action):
            let skipped = (Transition.Exit(Outcome.skipped), self.routes.succeeded)
            return [succeeded, failed, skipped] + (action.elements.mayBeUnknown ? [refused] : []) + inDoubt
        case .parallel, .call: return [succeeded, failed] + inDoubt
        case .set: return [succeeded]
        case .pause(let length): return [succeeded] + (length.mayBeUnknown ? [refused] : [])
        case .finish: return [(.finished, self.routes.succeeded)]
        }
    }

    private var isNotified: Bool {
        self.routes.failed == self.routes.succeeded
    }

    /// Returns the exit that an outcome corresponds to.
    func exit(
        by outcome: Outcome,
        chosen: String?,
        isAnswered: Bool,
        after length: Milliseconds
    ) -> Transition.Exit? {
        switch (self.action, outcome) {
        case (.choose(let action), _) where action.form != nil && chosen != nil:
            outcome == .refused ? .isUnknown : chosen == ChooseAction.otherwiseReason ? .isFalse : .isTrue
        case (.choose(let action), .succeeded): action.exit(chosen)
        case (.approve, .succeeded): .granted
        case (.approve(let action), .refused), (.approve(let action), .timedOut):
            isAnswered ? .denied : length >= action.timeout ? .unanswered : Transition.Exit(outcome)
        case (.confirm, .succeeded): .done
        case (.confirm, .failed): .cannotDo
        case (.confirm(let action), .timedOut) where length >= action.timeout: .unanswered
        case (.notify, .succeeded) where self.isNotified, (.notify, .failed) where self.isNotified: .notified
        case (.finish, .succeeded): .finished
        case (_, .cancelled): nil
        default: Transition.Exit(outcome)
        }
    }
}

extension ChooseAction {
    /// Returns the branch that the machine's reason refers to.
    fileprivate func exit(_ chosen: String?) -> Transition.Exit? {
        guard let chosen else {
            return nil
        }
        if let index = self.branches.firstIndex(where: { chosen == $0.reason }) {
            return .branch(index + 1)
        }
        guard chosen != ChooseAction.otherwiseReason else {
            return .otherwise
        }
        return self.ifUnknown == nil ? nil : .ifUnknown
    }
}

extension Expression {
    /// Whether it reads node facts, which can be unknown.
    ///
    /// Parameters and step outcomes are always known.
    fileprivate var mayBeUnknown: Bool {
        !self.reads.isEmpty
            || self.cel.referencedPaths.contains { reference in
                let isResult = reference.path.contains { ["result", "results", "items"].contains($0) }
                return isResult
                    && (reference.root == "steps" || reference.root == "result" || reference.root == "results")
            }
    }
}

extension Targets? {
    /// Whether the step constrains its targets beyond naming a list, so that they can be refused.
    fileprivate var mayBeRefused: Bool {
        guard let targets = self else {
            return false
        }
        let text = targets.nodes.text
        let name = text.hasPrefix("[") && text.hasSuffix("]") ? String(text.dropFirst().dropLast()) : text
        let isName = name.trimmingPrefix("parameters.").utf8.allSatisfy { byte in
            (0x61...0x7A).contains(byte) || (0x41...0x5A).contains(byte) || (0x30...0x39).contains(byte) || byte == 0x5F
        }
        return targets.expected != nil || !isName
    }
}

// MARK: - Covered transitions

extension Plan {
    /// Returns the transitions that a simulation took, except those that an assumed condition decided.
    package func walked(by result: SimulationResult) -> Set<Transition> {
        var entered: [StepKey: Instant] = [:]
        var walked: Set<Transition> = []
        let known = Dictionary(grouping: self.transitions) { $0.step }
        for (index, moment) in result.moments.enumerated() {
            switch moment.what {
            case .entered(let key): entered[key] = moment.at
            case .left(let key, let outcome, let chosen, let isAnswered):
                guard let state = self.state(of: key),
                    !result.assumedSteps.contains(state.step)
                        || [.failed, .timedOut, .inDoubt].contains(outcome) && state.action.acting != nil
                else {
                    continue
                }
                let length = moment.at.elapsed(since: entered.removeValue(forKey: key) ?? moment.at)
                var exit = state.exit(by: outcome, chosen: chosen, isAnswered: isAnswered, after: length)
                if case .entered(let next)? = result.moments.dropFirst(index + 1).first?.what,
                    next != next.firstAttempt, next.firstAttempt == key.firstAttempt
                {
                    exit = .retried
                }
                // An undo has the name of the step that it undoes, so match the position too.
                let transition = known[state.step]?.first { $0.exit == exit && $0.place == state.place }
                if let transition {
                    walked.insert(transition)
                }
            case .sent, .notified, .paged: break
            }
        }
        return walked
    }
}
