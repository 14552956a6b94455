// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import Testing

/// Pins the behaviours of the released rule versions, on which the replay of their journals depends.
@Suite struct RunBehaviorTests {
    private static let addedInSecond: Set<RunBehavior> = [
        .escalatesFailedStart, .escapesValuesInURLs, .explainsRefusedProbes, .exposesAllRunFields,
        .needsEvidenceOfRestart, .refusesDamagedValues, .reportsFailureInFinally, .showsValuesInReasons,
        .treatsCutOutputAsUnknown,
    ]
    private static let addedInThird: Set<RunBehavior> = [
        .appliesSettlementsToUndos, .checksHoldsInManualRuns, .continuesRollbackOnUndo, .endsOnResolvedTrigger,
        .ordersUndosWithCleanups, .quotesCauseOfFailure, .reportsEmptyLoops, .stopsRollbackOnCancel,
        .undoesAfterLateCancel, .waitsForHolds,
    ]
    private static let onlyInThird: Set<RunBehavior> = [
        .leavesProbesToEngine, .tracksReturnsAndPremises,
    ]
    private static let addedInFourth: Set<RunBehavior> = [
        .advisesOnEmptyTargets, .asksAboutDepartedNodes, .asksBeforeUnprotectedUndo, .asksOncePerRetryCause,
        .checksServiceState, .countsDependentUnits, .exemptsRollbackFromRetry, .explainsUnknownTargets, .forecastsGates,
        .limitsListOfStepsNotUndone, .listsAllReasonsForBlock, .namesStepsInWords, .noticesResolutionBeforeStart,
        .quotesFirstError, .reloadsAfterRestoringFiles, .reportsNodeResults, .reportsStaleServices, .tracksObligations,
        .treatsManualStepAsConsent, .trimsEndingMessage, .waitsForBlastRadius,
    ]

    private static func newBinding() -> RunBinding {
        RunBinding(
            run: "r1",
            plan: Plan(runbook: "a", title: "a", severity: .info, source: "", regions: []),
            parameters: [:],
            inventory: Inventory(clusterName: "c", clusterID: "", nodes: [], services: []),
            requestedBy: "ada"
        )
    }

    private static func behaviors(of version: RunBinding.RuleVersion?) -> Set<RunBehavior> {
        var binding = Self.newBinding()
        binding.ruleVersion = version
        return Set(RunBehavior.allCases.filter { binding.follows($0) })
    }

    @Test func `a released rule version keeps its behaviours`() {
        let shared = Self.addedInSecond.union(Self.addedInThird)
        #expect(Self.behaviors(of: nil).isEmpty)
        #expect(Self.behaviors(of: .second) == Self.addedInSecond)
        #expect(Self.behaviors(of: .third) == shared.union(Self.onlyInThird))
        #expect(Self.behaviors(of: .fourth) == shared.union(Self.addedInFourth))
    }

    @Test func `a new run gets the highest rule version`() throws {
        let version = try #require(Self.newBinding().ruleVersion)
        #expect(RunBinding.RuleVersion(rawValue: version.rawValue + 1) == nil)
    }
}
