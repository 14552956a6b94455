// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVocabulary
import RunbookCompiler

/// A property to verify: one of the runbook's own, or a built-in one.
package enum Property: Hashable, Sendable {
    /// A property of the runbook, by its index.
    case own(Int)
    case everyPathEnds
    case everyStepCanBeReached
    case nothingIsRepeatedBlindly
    case dataLossIsApproved
    case quorumIsNotBrokenByUs
    case noDataIsLostByUs
    case operatorIsNotified
    /// These two are checked only where ``KafkaHarm`` finds that they apply.
    case writesAreNotStoppedByUs
    case retentionFreesSpace
    case committedRecordsAreKept
    /// A mistake that gives a warning; see ``MistakeMonitor``.
    case warning(VerificationReport.Warning.Kind)

    package static let builtIn: [Property] = [
        .everyPathEnds, .everyStepCanBeReached, .nothingIsRepeatedBlindly, .dataLossIsApproved,
        .quorumIsNotBrokenByUs, .noDataIsLostByUs, .operatorIsNotified,
    ]
}

/// A violated property, with a description.
struct Finding: Hashable, Sendable {
    var property: Property
    var text: String
    var help: String?
    /// The step to change.
    var spot: StepLocations.Spot?
}

/// A plan's properties, compiled so that a path's history fits in a few bits.
final class PropertyRules: Sendable {
    struct Never: Sendable {
        var property: Property
        var step: StepName
        var condition: Expression
        var isAboutTruth: Bool
    }

    /// An ordering property whose second step has no action, so it is checked when that step runs.
    struct Order: Sendable {
        var property: Property
        var first: StepName
        var then: StepName
        /// Whether the step may be skipped, which is known only when it ends.
        var maySkip: Bool
    }

    /// The attributes of a step that properties need when it starts or ends.
    struct Role: Sendable {
        var work = ReportingRule.Work.idle
        var isNotice = false
        var isGate = false
        /// Whether its `retry` has a time budget, so that the duration of its actions matters.
        var isTimed = false
        /// The bit that records its success.
        var bit: UInt64 = 0
        /// The steps for which it is the remedy after a doubt.
        var remedied: [StepName] = []
    }

    /// The plan with the step names that ``places`` assigns.
    let plan: Plan
    /// The channels whose use is recorded, by bit.
    private let channels: [String]
    let nevers: [Never]
    let orders: [Order]
    /// The innermost loop of each ordering property whose steps share one.
    ///
    /// Each iteration must satisfy it separately.
    let loops: [(first: StepName, then: StepName, loop: StepName)]
    let places: StepLocations
    /// The steps that may lose data without an approval.
    let unapproved: Set<StepName>
    /// Whether a start can need an approval, because voters may lack committed records.
    let judgesStarts: Bool
    let periods: PeriodRules
    let outages: OutageRules?
    let guesses: Bool
    let trustsWaits: Bool
    /// Whether an event may depend on a guess or on nodes that are up.
    let mayDefer: Bool
    private let roles: [StepName: Role]
    /// The states that may send the same command, by step.
    private let sameCommandStates: [StepName: [StateID]]
    private let dangerous: [StateID]
    /// Each recorded step's bit, with the states that require its success.
    private let awaited: [(bit: UInt64, by: [StateID])]
    /// The bits of the steps that every path must pass.
    private let passed: UInt64

    init(_ walked: Plan, outages: OutageRules? = nil, _ assumptions: Assumptions = Assumptions()) {
        self.outages = outages
        (self.guesses, self.trustsWaits) = (assumptions.guesses, assumptions.trustsWaits)
        let declaresWaits = walked.states.contains {
            if case .wait(let wait) = $0.state.action { wait.meansUp != nil } else { false }
        }
        self.mayDefer = outages != nil && (assumptions.guesses || declaresWaits)
        self.places = StepLocations(walked)
        self.judgesStarts = assumptions.kafkaWithDisks.hasRestoredVoters
        self.unapproved = self.places.steps(waiving: .approvalFirst, assumptions.waivers)
        let plan = self.places.plan
        self.plan = plan
        self.periods = PeriodRules(plan.properties)
        let acts = plan.states.filter { $0.state.action.acting != nil }
        self.dangerous = acts.filter { $0.state.action.acting?.effect.endangersData ?? false }.map(\.id)
        self.sameCommandStates = Dictionary(
            acts.map { act in (act.state.step, acts.filter { $0.state.action.mayBe(act.state.action) }.map(\.id)) }
        ) { $0 + $1 }
        var roles: [StepName: Role] = [:]
        for (_, state) in plan.states {
            var role = roles[state.step] ?? Role()
            role.work = max(role.work, ReportingRule.Work(state.action))
            role.isNotice = role.isNotice || state.action.verb == "notify"
            role.isGate = role.isGate || state.action.verb == "approve"
            role.isTimed = role.isTimed || state.retry?.within != nil
            roles[state.step] = role
        }
        var remembered: [StepName] = []
        func remember(_ step: StepName) -> UInt64 {
            let index = remembered.firstIndex(of: step) ?? remembered.count
            if index == remembered.count {
                remembered.append(step)
            }
            let bit: UInt64 = 1 << UInt64(index)
            roles[step, default: Role()].bit = bit
            return bit
        }
        var channels: [String] = []
        var nevers: [Never] = []
        var orders: [Order] = []
        var awaited: [(bit: UInt64, by: [StateID])] = []
        var passed: UInt64 = 0
        for (index, property) in plan.properties.enumerated() {
            switch property {
            case .neverStep(let step, let condition):
                nevers.append(Never(property: .own(index), step: step, condition: condition, isAboutTruth: false))
            case .neverInTruth(let step, let condition):
                nevers.append(Never(property: .own(index), step: step, condition: condition, isAboutTruth: true))
            case .before(let first, let then):
                awaited.append((remember(first), Self.states(of: then, plan)))
                if !plan.acts(in: then) {
                    let maySkip = plan.states.contains { $0.state.step == then && $0.state.when != nil }
                    orders.append(Order(property: .own(index), first: first, then: then, maySkip: maySkip))
                }
            case .everyPathPasses(let step, _): passed |= remember(step)
            case .afterInDoubt(let step, let remedy):
                _ = remember(remedy)
                roles[remedy]?.remedied.append(step)
            case .everyPathNotifies(let channel, _):
                if !channels.contains(channel) {
                    channels.append(channel)
                }
            case .atMost, .everyPathEndsWithin, .possible, .neverTogether, .exclusive, .everyChange: break
            }
        }
        self.channels = channels
        self.nevers = nevers
        self.orders = orders
        self.loops = plan.properties.compactMap { property in
            guard case .before(let first, let then) = property else {
                return nil
            }
            let lists = [Plan.main, plan.onFailure, plan.finally].compactMap { $0 }
            return lists.compactMap { Self.loop(around: [first, then], in: $0, plan) }.first.map { (first, then, $0) }
        }
        self.awaited = awaited
        self.passed = passed
        self.roles = roles
    }

    private static func states(of step: StepName, _ plan: Plan) -> [StateID] {
        plan.states.filter { $0.state.step == step }.map(\.id)
    }

    private static func loop(around steps: [StepName], in region: RegionID, _ plan: Plan) -> StepName? {
        let outer = plan[region].states.first { state in
            steps.allSatisfy { step in state.step != step && plan.holds(in: state) { $0.step == step } }
        }
        let inner = outer?.action.regions.compactMap { self.loop(around: steps, in: $0, plan) }.first
        return if case .forEach = outer?.action { inner ?? outer?.step } else { inner }
    }

    /// Returns the bits that a remaining property check still needs.
    func bitsThatMatter(_ live: PlanRelevance.Live) -> UInt64 {
        self.awaited.reduce(self.passed) { bits, awaited in
            awaited.by.contains { live.isAhead($0) } ? bits | awaited.bit : bits
        }
    }

    func canEndangerData(_ live: PlanRelevance.Live) -> Bool {
        self.dangerous.contains { live.isAhead($0) }
    }

    /// Whether the same command as this step's can still be sent.
    func canRepeat(_ step: StepName, _ live: PlanRelevance.Live) -> Bool {
        self.sameCommandStates[step]?.contains { live.isAhead($0) } ?? true
    }

    /// Returns `nil` for a step that is not in the plan.
    func role(of step: StepName) -> Role? {
        self.roles[step]
    }

    /// Returns `nil` if the step's success is not recorded.
    func bit(of step: StepName) -> UInt64? {
        self.roles[step].flatMap { $0.bit == 0 ? nil : $0.bit }
    }

    func bit(ofChannel channel: String) -> UInt64? {
        self.channels.firstIndex(of: channel).map { 1 << UInt64($0) }
    }
}

extension PlanAction {
    /// Whether the two actions can produce commands with the same summary.
    fileprivate func mayBe(_ other: PlanAction) -> Bool {
        switch (self, other) {
        case (.run(let mine), .run(let theirs)):
            switch (mine.command, theirs.command) {
            case (.service(let name, let verb), .service(let other, let task)): name == other && verb == task
            case (.script(let text, _), .script(let other, _)): text == other
            default: true
            }
        default: true
        }
    }
}
