// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
package import RunPlan
package import RunVocabulary
import RunbookCompiler

/// The verdict of each property, and the bounds under which it holds.
package struct VerificationReport: Sendable {
    package enum Verdict: Sendable {
        case holds
        case violated(reason: String, Trace?)
        /// The search ended before it reached a verdict.
        case open
        /// The search did not exercise something that the property depends on.
        case notChecked(reason: String)
        /// It holds except at steps that are excused, or whose effect the model lacks.
        case narrowed(reason: String)
        /// A declared property that nothing tests, because of the given values or nodes.
        case vacuous(reason: String)
        /// A built-in property that the model could not have violated for this runbook.
        case notApplicable(reason: String)
    }

    package struct Item: Sendable {
        package var property: Property
        package var text: String
        package var verdict: Verdict
    }

    package var items: [Item]
    package var warnings: [Warning]
    /// The other values of parameters and settings that were searched, as `NAME=VALUE`.
    package var otherValues: [String] = []
    /// Whether the verdicts are those of a search without guesses, because the one with guesses reached its limit.
    var isGuessingIncomplete = false
    /// The parts of the plan that a verdict needs and that a default value rules out.
    private(set) var ruledOut: Set<StaticPaths.Part> = []
    package var exploration: Exploration
    package var initialStates: Int
    package let nodeNames: [NodeName]
    package var nodes: Int { self.nodeNames.count }
    /// The number of nodes of a larger model in which the runbook was not proved.
    var unprovedNodes: Int?
    package var assumptions: Assumptions
    package var worst: Milliseconds
    /// The worst case if no operator resolves a doubt, or `nil` if no run waits for that.
    package var worstInDoubt: Milliseconds?
    /// The non-empty command outputs and response bodies that were tried.
    let texts: [String]
    package var dominating: StepName?
    /// The minimum duration of a run without failures.
    package var best: Milliseconds
    /// The reason that the worst case is unbounded, or `nil` if it is bounded.
    package var unboundedReason: String?
    /// The values of the parameters and settings, which are fixed for the whole search.
    package var values: [String]
    /// The branches that were never taken.
    ///
    /// Empty if the search was incomplete.
    package var untried: [String]
    let hasBrokers: Bool
    /// Whether the model has ZooKeeper members, controllers or a declared quorum.
    let hasQuorum: Bool
    /// The roles that were verified as quorums, besides the built-in ones.
    let quorums: [String]
    /// The steps that the search did not exercise and that are not excused.
    let gaps: [CoverageGaps.Gap]
    /// The steps that it did not exercise and that are excused.
    let excused: [String]

    package init(_ verification: Verification, _ exploration: Exploration) {
        let plan = verification.binding.plan
        self.exploration = exploration
        self.warnings = Self.mistakes(in: exploration)
        self.initialStates = verification.initialStates
        self.nodeNames = verification.binding.inventory.nodes.map(\.name)
        self.assumptions = verification.assumptions
        self.hasBrokers = !verification.rules.brokers.isEmpty
        self.hasQuorum =
            !(verification.rules.members + verification.rules.controllers).isEmpty
            || !verification.rules.declaredQuorums.isEmpty
        self.quorums = verification.rules.declaredQuorums.map(\.role)
        let time = TimeBound(of: verification, exploration)
        self.worst = time.longest
        self.dominating = verification.preview.dominating
        self.best = verification.preview.shortest
        self.unboundedReason = time.unboundedReason
        self.worstInDoubt = time.inDoubt
        self.texts = Array(
            Oracle(verification.binding, verification.assumptions).commonTexts.dropFirst()
        )
        self.values =
            verification.binding.shownParameters.map { "\($0.name)=\($0.text)" }
            + (plan.settings ?? []).map { "\($0.name)=\($0.value.text)" }
        let vacuity = Vacuity(verification, exploration)
        self.untried = exploration.isComplete ? vacuity.untried : []
        self.items = plan.properties.enumerated().map { index, property in
            Item(
                property: .own(index),
                text: property.text,
                verdict: Self.verdict(on: property, at: index, vacuity, time)
            )
        }
        let exemptions = Exemptions(vacuity.plan, verification)
        let coverage = CoverageGaps(vacuity, exemptions, isConfigured: verification.assumptions.isConfigured)
        self.gaps = exploration.isComplete ? coverage.open : []
        self.excused = exploration.isComplete ? coverage.exempted.map(\.name) : []
        let kafkaProperties = KafkaHarm(verification.binding, verification.rules).properties
        self.items += (Property.builtIn + kafkaProperties).map { property in
            let verdict: Verdict =
                switch property {
                case .everyStepCanBeReached: Self.reachability(coverage, vacuity, hasChoices: exemptions.hasChoices)
                case .operatorIsNotified: Self.reporting(of: plan, verification.assumptions.waivers, exploration)
                default: Self.verdict(property, exploration)
                }
            return Item(property: property, text: property.text, verdict: verdict)
        }
        let needed =
            coverage.open.map { StaticPaths.Part.work($0.id) }
            + self.items.flatMap { vacuity.bypasses(of: $0.property).map(\.part) }
        self.qualify(by: vacuity, coverage, exemptions, verification)
        self.ruledOut = self.isProved ? [] : Set(needed.filter(exemptions.isRuledOutByDefaults))
    }

    /// Withdraws the verdicts that rest on paths which the search did not try.
    private mutating func qualify(
        by vacuity: Vacuity,
        _ coverage: CoverageGaps,
        _ exemptions: Exemptions,
        _ verification: Verification
    ) {
        let fixed = vacuity.fixedReadings(of: verification)
        self.untried += fixed
        let isNarrowed = !fixed.isEmpty || !self.exploration.decisions.cutShort.isEmpty
        let applicability = Applicability(verification, vacuity, exemptions)
        for (index, item) in self.items.enumerated() {
            switch item.verdict {
            case .violated(let reason, _) where item.property == .everyStepCanBeReached && isNarrowed:
                self.items[index].verdict = .notChecked(reason: reason)
            case .holds where item.property == .everyPathEnds && self.unboundedReason != nil:
                self.items[index].verdict = .violated(reason: self.unboundedReason ?? "", nil)
            case .holds, .vacuous, .narrowed:
                let subjects = PropertySubjects(of: item.property, in: vacuity.plan, verification.rules)
                let verdict = Self.qualified(item, subjects, vacuity, coverage, exemptions)
                if case .notChecked = verdict {
                    self.items[index].verdict = verdict
                } else {
                    self.items[index].verdict =
                        isNarrowed
                        ? .notChecked(reason: "see 'untried' below")
                        : verdict.limited(by: applicability.verdict(on: item.property))
                }
            case .open: self.items[index].verdict = applicability.verdict(onUndecided: item.property)
            case .violated, .notChecked, .notApplicable: break
            }
        }
    }

    private static func qualified(
        _ item: Item,
        _ subjects: PropertySubjects,
        _ vacuity: Vacuity,
        _ coverage: CoverageGaps,
        _ exemptions: Exemptions
    ) -> Verdict {
        // A path through any gap may lead on to the property's steps.
        if subjects.dependsOnPaths, let first = coverage.open.first {
            return .notChecked(reason: (coverage.open.first { subjects.states.contains($0.id) } ?? first).summary)
        }
        guard case .holds = item.verdict else {
            return item.verdict
        }
        let bypasses = vacuity.bypasses(of: item.property)
        if let open = bypasses.first(where: { !exemptions.isExcused($0.part) }) {
            return .notChecked(reason: open.reason + (exemptions.defaultsHelp(for: open.part).map { "; \($0)" } ?? ""))
        }
        let exempted = coverage.exempted.filter { subjects.states.contains($0.id) }.map(\.name)
        let exceptions = exempted + bypasses.prefix(1).map { _ in "a branch" }
        return exceptions.isEmpty
            ? .holds : .narrowed(reason: "\(exceptions.firstFew), which the given values rule out")
    }

    /// Whether a complete search left a step or a branch unexercised that a verdict needs.
    package var hasUnexercisedParts: Bool {
        !self.gaps.isEmpty
            || self.exploration.isComplete
                && self.items.contains { if case .notChecked = $0.verdict { true } else { false } }
    }

    package var isProved: Bool {
        self.gaps.isEmpty
            && self.items.allSatisfy { item in
                switch item.verdict {
                case .holds, .narrowed, .vacuous, .notApplicable: true
                case .violated, .open, .notChecked: false
                }
            }
    }

    private static func verdict(
        on property: PlanProperty,
        at index: Int,
        _ vacuity: Vacuity,
        _ time: TimeBound
    ) -> Verdict {
        let exploration = vacuity.exploration
        switch property {
        case .everyPathEndsWithin(let limit):
            guard time.longest <= limit else {
                return .violated(reason: time.reason, nil)
            }
            guard let length = time.inDoubt, length > limit else {
                // An incomplete search may have missed a step that can be left in doubt.
                return exploration.isComplete ? .holds : .open
            }
            return .violated(
                reason:
                    "a run that waits for an operator to settle a command in doubt \(TimeBound.words(inDoubt: length))",
                nil
            )
        case .possible(let outcome):
            if exploration.outcomes.contains(outcome) {
                return .holds
            }
            return exploration.isComplete ? .violated(reason: "no path ends as \(outcome.rawValue)", nil) : .open
        case .neverStep, .neverInTruth, .neverTogether, .before, .atMost, .everyPathNotifies, .everyPathPasses,
            .afterInDoubt, .exclusive, .everyChange:
            if let mistake = vacuity.mistake(in: property) {
                return .violated(reason: mistake, nil)
            }
            let verdict = self.verdict(.own(index), exploration)
            if case .holds = verdict, let reason = vacuity.reason(for: property) {
                return .vacuous(reason: reason)
            }
            return verdict
        }
    }

    private static func reporting(of plan: Plan, _ waivers: Waivers, _ exploration: Exploration) -> Verdict {
        let waiver = waivers.waive(.failureIsReported, in: plan.runbook) ? "a comment allows RB0442" : nil
        // An exempt runbook that notifies anyway keeps its proof.
        guard let reason = plan.reportingExemption ?? waiver,
            exploration.violations[.operatorIsNotified] != nil || plan.assumptions?.callerNotifies == true
        else {
            return self.verdict(.operatorIsNotified, exploration)
        }
        return .notApplicable(reason: reason)
    }

    /// The verdict on "every step can be reached".
    private static func reachability(
        _ coverage: CoverageGaps,
        _ vacuity: Vacuity,
        hasChoices: Bool
    ) -> Verdict {
        func names(_ gaps: [CoverageGaps.Gap]) -> String {
            gaps.map(\.name).firstFew
        }
        let open = coverage.open.filter { $0.kind != .neverSucceeded }
        guard !open.isEmpty || !coverage.exempted.isEmpty else {
            return .holds
        }
        guard vacuity.exploration.isComplete else {
            return .open
        }
        guard let first = open.first else {
            let isAboutActs = coverage.exempted.contains { vacuity.changes($0.state) }
            let gap = isAboutActs ? "; the commands of these steps are not verified" : ""
            return .narrowed(reason: names(coverage.exempted) + gap)
        }
        // Another value, mode or cluster may reach the step, so it is not known to be unreachable.
        let dead = open.filter { !hasChoices && !$0.isDueToDefaults && $0.kind != .neverUndone }
        guard !dead.isEmpty else {
            return .notChecked(reason: first.summary + (open.count > 1 ? ", and \(open.count - 1) more below" : ""))
        }
        let (unreached, undecided) = (dead.filter { $0.kind == .unreached }, dead.filter { $0.kind == .idle })
        var reasons = unreached.isEmpty ? [] : ["no path reaches \(names(unreached))"]
        if !undecided.isEmpty {
            reasons.append("no path sends a command of \(names(undecided)), so it is not verified")
        }
        return .violated(reason: reasons.joined(separator: "; "), nil)
    }

    private static func verdict(_ property: Property, _ exploration: Exploration) -> Verdict {
        if let trace = exploration.violations[property] {
            return .violated(reason: trace.violation, trace)
        }
        return exploration.isComplete ? .holds : .open
    }
}

extension VerificationReport.Verdict {
    /// Returns the weaker of this verdict and the one that the model can support.
    fileprivate func limited(by supported: Self) -> Self {
        switch (self, supported) {
        case (.vacuous, _), (_, .holds): self
        case (.narrowed(let first), .narrowed(let second)): .narrowed(reason: "\(first), and for \(second)")
        default: supported
        }
    }
}

/// The worst-case duration of a run, including its cleanup.
struct TimeBound {
    let longest: Milliseconds
    let reason: String
    let unboundedReason: String?
    /// The worst case if no operator resolves a doubt, which only a deadline ends.
    ///
    /// `nil` if no run waits for that.
    let inDoubt: Milliseconds?

    static func words(inDoubt length: Milliseconds) -> String {
        length == PlanPreview.endless
            ? "has no time limit; add a 'deadline' to the runbook, or to the step if it is in 'undo', 'on_failure' or 'finally'"
            : "takes \(length) if no operator responds"
    }

    init(of verification: Verification, _ exploration: Exploration) {
        let preview = verification.preview
        let doubted = exploration.decisions.doubted
        self.inDoubt = doubted.isEmpty ? nil : PlanPreview(of: verification.actual, unsettled: doubted).longest
        // The explored plan has stretched deadlines, but the preview has the runbook's own.
        self.longest = preview.longest
        self.unboundedReason = preview.unboundedReason
        let step = preview.dominating.map { ", mostly in '\($0)'" } ?? ""
        self.reason = self.unboundedReason ?? "the longest path takes \(preview.longest)\(step)"
    }
}

extension Property {
    package var text: String {
        switch self {
        case .own(let index): "property \(index + 1)"
        case .everyPathEnds: "every path ends"
        case .everyStepCanBeReached: "every step can be reached"
        case .nothingIsRepeatedBlindly: "no command in doubt is repeated without a check"
        case .dataLossIsApproved: "every step that can lose data is approved first"
        case .quorumIsNotBrokenByUs: "the run never breaks a quorum"
        case .noDataIsLostByUs: "the run never loses or forks data"
        case .operatorIsNotified: "a run that fails or escalates sends a notification"
        case .writesAreNotStoppedByUs: "the run blocks no writes while the quorum is lost"
        case .committedRecordsAreKept: "no start discards committed records that an order or an approver could keep"
        case .retentionFreesSpace: "retention is shortened only where it frees a full disk"
        case .warning(let kind): kind.headline
        }
    }
}

extension PlanProperty {
    /// The property in English, with its condition as it is written.
    package var text: String {
        switch self {
        case .neverStep(let step, let condition): "never '\(step)' unless \(condition.oneLine)"
        case .neverInTruth(let step, let condition):
            "never '\(step)' unless \(condition.oneLine) in the actual cluster"
        case .neverTogether(let steps): "never together: \(steps.map(\.text).joined(separator: ", "))"
        case .before(let first, let then): "'\(first)' before '\(then)'"
        case .atMost(let count, let selection): "the run takes down at most \(count) of '\(selection)'"
        case .everyPathNotifies(let channel, let unless):
            "every path notifies '\(channel)'\(unless.map { " unless \($0.rawValue)" } ?? "")"
        case .everyPathEndsWithin(let limit): "every path ends within \(limit)"
        case .everyPathPasses(let step, let unless):
            "every path passes '\(step)'\(unless.map { " unless \($0.rawValue)" } ?? "")"
        case .afterInDoubt(let step, let remedy): "after '\(step)' is in doubt, '\(remedy)' runs first"
        case .possible(let outcome): "the run can end as \(outcome.rawValue)"
        case .exclusive(let periods): "never at the same time: \(periods.map(\.name).joined(separator: "; "))"
        case .everyChange(let after, []): "nothing changes before \(after.alternatives) has succeeded"
        case .everyChange(let after, let until):
            "every change is sent between \(after.alternatives) and \(until.alternatives)"
        }
    }
}

extension [String] {
    /// The first three elements, and the number of the others.
    var firstFew: String {
        self.count <= 4
            ? self.joined(separator: ", ") : self.prefix(3).joined(separator: ", ") + " and \(self.count - 3) more"
    }
}

extension [StepName] {
    var alternatives: String {
        self.map { "'\($0)'" }.joined(separator: " or ")
    }
}
