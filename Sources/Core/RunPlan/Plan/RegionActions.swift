// Selfheal
// SPDX-License-Identifier: Apache-2.0

// Swift names the key of an unlabelled associated value `_0`, and stores contain that key.
// swift-format-ignore-file: NoLeadingUnderscores

package import RunVocabulary

/// Runs several step lists concurrently.
package struct ParallelAction: Hashable, Sendable, Codable {
    package struct Branch: Hashable, Sendable, Codable {
        package var name: String
        package var body: RegionID

        package init(name: String, body: RegionID) {
            self.name = name
            self.body = body
        }

        private enum CodingKeys: String, CodingKey {
            case name = "name"
            case body = "body"
        }
    }

    /// How many branches must succeed for the step to succeed.
    package enum Join: Hashable, Sendable, Codable {
        case all
        case any
        case number(Int)

        package func needed(of total: Int) -> Int {
            switch self {
            case .all: total
            case .any: 1
            case .number(let number): number
            }
        }

        private enum CodingKeys: String, CodingKey {
            case all = "all"
            case any = "any"
            case number = "number"
        }

        private enum NumberCodingKeys: String, CodingKey { case _0 = "_0" }
    }

    /// The branches in file order.
    package var branches: [Branch]
    package var join: Join

    package init(branches: [Branch], join: Join) {
        self.branches = branches
        self.join = join
    }

    private enum CodingKeys: String, CodingKey {
        case branches = "branches"
        case join = "join"
    }
}

/// The regions of one runbook: its main list, `on_failure` and `finally`.
package struct RunbookRegions: Hashable, Sendable, Codable {
    package var main: RegionID
    package var onFailure: RegionID?
    /// Whether completed actions are undone before `on_failure` runs.
    package var undoes: Bool
    package var finally: RegionID?
    package var deadline: Milliseconds?
    /// The channels that receive its ending, without those that its callers report to.
    package var reportTo: [String]?

    package init(
        main: RegionID,
        onFailure: RegionID? = nil,
        undoes: Bool = false,
        finally: RegionID? = nil,
        deadline: Milliseconds? = nil,
        reportTo: [String]? = nil
    ) {
        self.main = main
        self.onFailure = onFailure
        self.undoes = undoes
        self.finally = finally
        self.deadline = deadline
        self.reportTo = reportTo
    }

    private enum CodingKeys: String, CodingKey {
        case main = "main"
        case onFailure = "onFailure"
        case undoes = "undoes"
        case finally = "finally"
        case deadline = "deadline"
        case reportTo = "reportTo"
    }
}

/// Runs another runbook as one step.
///
/// The called runbook is compiled into its caller's plan, so a run is pinned to both.
package struct CallAction: Hashable, Sendable, Codable {
    package var runbook: String
    /// The arguments, as expressions in the caller's scope.
    package var arguments: [NamedExpression]
    /// The parameters that the called runbook declares.
    package var parameters: [PlanParameter]
    /// The called runbook's settings, or `nil` if it has none.
    package var settings: [PlanSetting]?
    package var selections: [Selection]
    /// The maximum age of facts in the called runbook.
    package var fresh: Milliseconds
    package var regions: RunbookRegions
    package var outputs: CallOutputs?
    /// The selections that the called runbook declares as `left_stopped`.
    package var leftStopped: [String]?
    /// The steps that the called runbook declares as its `rollback`.
    package var rollback: [String]?
    /// The roles that the called runbook declares as `quorums`.
    package var quorums: [String]?

    package init(
        runbook: String,
        arguments: [NamedExpression],
        parameters: [PlanParameter],
        selections: [Selection],
        fresh: Milliseconds,
        regions: RunbookRegions,
        settings: [PlanSetting]? = nil
    ) {
        self.runbook = runbook
        self.arguments = arguments
        self.parameters = parameters
        self.settings = settings
        self.selections = selections
        self.fresh = fresh
        self.regions = regions
    }

    private enum CodingKeys: String, CodingKey {
        case runbook = "runbook"
        case arguments = "arguments"
        case parameters = "parameters"
        case settings = "settings"
        case selections = "selections"
        case fresh = "fresh"
        case regions = "regions"
        case outputs = "outputs"
        case leftStopped = "leftStopped"
        case rollback = "rollback"
        case quorums = "quorums"
    }
}

extension PlanAction {
    /// The nested step lists, in file order.
    package var regions: [RegionID] {
        switch self {
        case .forEach(let action): [action.body]
        case .parallel(let action): action.branches.map(\.body)
        case .call(let action):
            [action.regions.main]
                + [action.regions.onFailure, action.regions.finally, action.outputs?.region].compactMap { $0 }
        case .probe, .wait, .run, .request, .approve, .confirm, .notify, .choose, .set, .pause, .finish: []
        }
    }
}

extension PlanState {
    /// The possible destinations on success.
    package var nextOnSuccess: [Destination] {
        switch self.action {
        case .choose(let action): action.branches.map(\.next) + [action.otherwise]
        case .finish: []
        case .probe, .wait, .run, .request, .approve, .confirm, .notify, .parallel, .forEach, .call, .set, .pause:
            [self.routes.succeeded]
        }
    }

    /// The nested step lists, with the undo and the cleanup last.
    package var regions: [RegionID] {
        self.action.regions + [self.undo, self.cleanup].compactMap { $0 }
    }
}

extension Plan {
    package var runbookRegions: RunbookRegions {
        RunbookRegions(
            main: Plan.main,
            onFailure: self.onFailure,
            undoes: self.undoesOnFailure ?? false,
            finally: self.finally,
            deadline: self.deadline,
            reportTo: self.reportTo
        )
    }
}

extension Plan {
    /// Whether the step, or one inside it, sends anything.
    package func acts(in step: StepName) -> Bool {
        self.states.contains { $0.state.step == step && self.holds(in: $0.state) { $0.action.acting != nil } }
    }

    /// Whether the predicate is true for the state or for any nested state or its cleanup.
    package func holds(in state: PlanState, _ predicate: (PlanState) -> Bool) -> Bool {
        predicate(state)
            || state.action.regions.contains { region in
                self[region].states.contains { inner in
                    self.holds(in: inner, predicate) || self.cleanup(of: inner).map(predicate) ?? false
                }
            }
    }

    /// Returns the one step of a state's cleanup.
    package func cleanup(of state: PlanState) -> PlanState? {
        state.cleanup.flatMap { self[$0].states.first }
    }

    package var hasCleanup: Bool {
        self.regions.contains { $0.role == .cleanup }
    }
}
