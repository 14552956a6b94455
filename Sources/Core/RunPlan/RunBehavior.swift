// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A decision in which the rule versions differ.
///
/// Code asks ``RunBinding/follows(_:)`` for a behaviour and never compares versions. The names are not stored.
package enum RunBehavior: Hashable, Sendable, CaseIterable {
    // MARK: Values and probes

    /// The refusal of an empty list of targets suggests a `when`.
    case advisesOnEmptyTargets
    /// A value in a URL is escaped for its position.
    case escapesValuesInURLs
    /// The reason for a probe that cannot be sent names the value that prevents it.
    case explainsRefusedProbes
    /// A list of targets with an unknown element is refused with the reason of that element.
    case explainsUnknownTargets
    /// Expressions see fields of `run` beyond `id`, `elapsed`, `step` and `reason`.
    case exposesAllRunFields
    /// A value is not sent if it has an unknown element or masking has changed it.
    case refusesDamagedValues
    /// A `key=value` line of output loses its enclosing quotes, and the comment after them.
    case unquotesOutputs
    /// In an argument or an environment variable, `stdout` loses its last newline.
    case trimsOutputInArguments
    /// An output or a response body that was cut is unknown to expressions.
    case treatsCutOutputAsUnknown

    // MARK: Commands and their checks

    /// A service command is checked against the service's state before and after it is sent.
    case checksServiceState
    /// The engine probes the premises of a change and the nodes that serve before it, on behalf of the run.
    case leavesProbesToEngine
    /// A passing `verify` alone does not settle a restart that is in doubt, because the old process may pass it.
    case needsEvidenceOfRestart
    /// The run tracks what it must check and wait for with `Obligations`, and sends those probes itself.
    case tracksObligations
    /// The run tracks returning nodes and the premises of its changes with the frozen `ThirdRules`.
    case tracksReturnsAndPremises

    // MARK: Nodes

    /// An operator can accept a node that the run waits for, and the wait names the monitor that disagrees.
    case acceptsAwaitedNodes
    /// A loop that would leave all nodes of a role stopped waits for them, and then asks.
    case asksBeforeEmptyingRole
    /// A node is down beforehand only after a second failed probe.
    case confirmsEarlierOutages
    /// A drain outlives its run, and a later run asks before it takes out the last other node.
    case keepsDrains
    /// A guard outlives a takedown or a start of other nodes.
    case keepsGuards
    /// A manual run names the targets that are already down before its first change.
    case namesDownTargets
    /// A roll waits for a later node that has gone down, and asks about an earlier one that went down after it was back.
    case noticesLostNodes
    /// After a delay, the run also checks fences, local stops, and the stops of nodes that were not serving.
    case rechecksEveryStop
    /// After a delay, the run repeats the `probe` steps whose results a guard has read.
    case repeatsProbesOfGuards
    /// A node also counts as serving if the monitors of the current configuration say so.
    case usesCorrectedMonitors

    // MARK: Guard rails and gates

    /// The run asks before it changes a node that has left the inventory since its start.
    case asksAboutDepartedNodes
    /// A manual run is checked against holds before each change, and not only at its start.
    case checksHoldsInManualRuns
    /// A command also takes down the nodes whose systemd units depend on those that it stops.
    case countsDependentUnits
    /// An approval gets a journaled forecast of what follows it.
    case forecastsGates
    /// A job waits for another run's hold for a limited time, and fails at a step whose targets are all left stopped.
    case letsJobsMeetPlannedWork
    /// A manual run with an approval before its first change waits beside others, and then takes its turn.
    case queuesRequests
    /// A triggered run waits for the blast-radius limit on nodes changed together, instead of failing.
    case waitsForBlastRadius
    /// A manual run, or one that has sent a change, waits for an active hold instead of failing.
    case waitsForHolds

    // MARK: Triggers

    /// A delayed run that has changed nothing ends when its trigger resolves.
    case endsOnResolvedTrigger
    /// A repair that has changed nothing cancels itself if it would affect nodes that its approval does not cover.
    case endsOnUnapprovedNodes
    /// A run learns that its trigger has resolved while it was waiting to start.
    case noticesResolutionBeforeStart
    /// A manual step directly before a change counts as a delay, as an approval does.
    case treatsManualStepAsConsent

    // MARK: Rollbacks

    /// Settling a command during a cleanup also decides whether its step is undone.
    case appliesSettlementsToUndos
    /// An undo asks first if a stop or a drain that protected its step has ended.
    case asksBeforeUnprotectedUndo
    /// A cancel with an undo lets a rollback in progress continue.
    case continuesRollbackOnUndo
    /// A failed undo on a node that was down beforehand does not end the rollback of the other nodes.
    case continuesRollbackPastDownNodes
    /// A rollback asks before it lifts a stop or a fence after an irreversible step.
    case keepsStopsAfterIrreversibleSteps
    /// A rollback runs undos and cleanups in one reverse order.
    case ordersUndosWithCleanups
    /// An undo that reloads a service runs after the undos of the files that the service loads.
    case reloadsAfterRestoringFiles
    /// An undo sees the results of the steps after its own.
    case showsLaterStepsToUndos
    /// A cancel without an undo stops a rollback in progress.
    case stopsRollbackOnCancel
    /// A cancel with an undo still rolls back if it arrives during the last cleanups of the main list.
    case undoesAfterLateCancel

    // MARK: Retries

    /// A retry asks once about each cause, instead of about each command, and says which work the answer covers.
    case asksOncePerRetryCause
    /// A retry sends every command of a rollback, without comparing it with the earlier run.
    case exemptsRollbackFromRetry
    /// A retry's question about a block gives all its reasons, instead of the first.
    case listsAllReasonsForBlock

    // MARK: Endings

    /// A run that has stopped a node and failed to start it again escalates, even if its steps succeed.
    case escalatesFailedStart
    /// The timeout of a wait with `if_timed_out: continue` does not count as a failure.
    case expectsTimeoutsOfWaits
    /// The reason of a run's ending mentions the loops and selections that were empty.
    case reportsEmptyLoops
    /// A failure in `finally` can change the run's outcome.
    case reportsFailureInFinally
    /// The report of a successful move does not list the mirror that it has stopped as left behind.
    case omitsStandbyFromReport
    /// The report of a run's ending has the result of each node.
    case reportsNodeResults
    /// The leftovers include the services that no reload or restart has reached since an undo.
    case reportsStaleServices

    // MARK: Wording

    /// The reason of a stopped rollback abbreviates a long list of steps that were not undone.
    case limitsListOfStepsNotUndone
    /// Texts name steps by their titles or in words, instead of by their ids and keys.
    case namesStepsInWords
    /// The reason of a command that has timed out names the key that sets the time.
    case namesTimeoutKey
    /// A failure quotes the last line of output that states a cause, instead of the very last line.
    case quotesCauseOfFailure
    /// Texts quote a condition and give its values as pairs, instead of restating them in English.
    case quotesConditions
    /// A failure also quotes the first marked error near its cause.
    case quotesFirstError
    /// A failure quotes output without its colours and other control sequences.
    case quotesPlainOutput
    /// A summary tells apart a node that a rollback has not reached and one that a check has kept unchanged.
    case separatesUntouchedNodes
    /// The reason of a stopped rollback calls it that, and counts the steps that are left instead of listing many.
    case shortensStoppedRollback
    /// Reasons show values instead of the expressions that gave them.
    case showsValuesInReasons
    /// Trailing whitespace is removed from the message of an ending before its summary is added.
    case trimsEndingMessage

    /// The first and the last rule version in which the behaviour holds.
    ///
    /// A released version never gains or loses a behaviour, because its journals would replay differently.
    fileprivate var versions: (first: RunBinding.RuleVersion, last: RunBinding.RuleVersion) {
        switch self {
        case .escalatesFailedStart: (.second, .newest)
        case .escapesValuesInURLs: (.second, .newest)
        case .explainsRefusedProbes: (.second, .newest)
        case .exposesAllRunFields: (.second, .newest)
        case .needsEvidenceOfRestart: (.second, .newest)
        case .refusesDamagedValues: (.second, .newest)
        case .reportsFailureInFinally: (.second, .newest)
        case .showsValuesInReasons: (.second, .newest)
        case .treatsCutOutputAsUnknown: (.second, .newest)

        case .appliesSettlementsToUndos: (.third, .newest)
        case .checksHoldsInManualRuns: (.third, .newest)
        case .continuesRollbackOnUndo: (.third, .newest)
        case .endsOnResolvedTrigger: (.third, .newest)
        case .ordersUndosWithCleanups: (.third, .newest)
        case .quotesCauseOfFailure: (.third, .newest)
        case .reportsEmptyLoops: (.third, .newest)
        case .stopsRollbackOnCancel: (.third, .newest)
        case .undoesAfterLateCancel: (.third, .newest)
        case .waitsForHolds: (.third, .newest)

        case .leavesProbesToEngine: (.third, .third)
        case .tracksReturnsAndPremises: (.third, .third)

        case .advisesOnEmptyTargets: (.fourth, .newest)
        case .asksAboutDepartedNodes: (.fourth, .newest)
        case .asksBeforeUnprotectedUndo: (.fourth, .newest)
        case .asksOncePerRetryCause: (.fourth, .newest)
        case .checksServiceState: (.fourth, .newest)
        case .countsDependentUnits: (.fourth, .newest)
        case .exemptsRollbackFromRetry: (.fourth, .newest)
        case .explainsUnknownTargets: (.fourth, .newest)
        case .forecastsGates: (.fourth, .newest)
        case .limitsListOfStepsNotUndone: (.fourth, .newest)
        case .listsAllReasonsForBlock: (.fourth, .newest)
        case .namesStepsInWords: (.fourth, .newest)
        case .noticesResolutionBeforeStart: (.fourth, .newest)
        case .quotesFirstError: (.fourth, .newest)
        case .quotesPlainOutput: (.fifth, .newest)
        case .reloadsAfterRestoringFiles: (.fourth, .newest)
        case .reportsNodeResults: (.fourth, .newest)
        case .reportsStaleServices: (.fourth, .newest)
        case .tracksObligations: (.fourth, .newest)
        case .treatsManualStepAsConsent: (.fourth, .newest)
        case .trimsEndingMessage: (.fourth, .newest)
        case .waitsForBlastRadius: (.fourth, .newest)

        case .acceptsAwaitedNodes: (.fifth, .newest)
        case .asksBeforeEmptyingRole: (.fifth, .newest)
        case .confirmsEarlierOutages: (.fifth, .newest)
        case .continuesRollbackPastDownNodes: (.fifth, .newest)
        case .endsOnUnapprovedNodes: (.fifth, .newest)
        case .expectsTimeoutsOfWaits: (.fifth, .newest)
        case .keepsDrains: (.fifth, .newest)
        case .keepsGuards: (.fifth, .newest)
        case .keepsStopsAfterIrreversibleSteps: (.fifth, .newest)
        case .letsJobsMeetPlannedWork: (.fifth, .newest)
        case .namesDownTargets: (.fifth, .newest)
        case .namesTimeoutKey: (.fifth, .newest)
        case .noticesLostNodes: (.fifth, .newest)
        case .omitsStandbyFromReport: (.fifth, .newest)
        case .queuesRequests: (.fifth, .newest)
        case .quotesConditions: (.fifth, .newest)
        case .rechecksEveryStop: (.fifth, .newest)
        case .repeatsProbesOfGuards: (.fifth, .newest)
        case .separatesUntouchedNodes: (.fifth, .newest)
        case .shortensStoppedRollback: (.fifth, .newest)
        case .showsLaterStepsToUndos: (.fifth, .newest)
        case .trimsOutputInArguments: (.fifth, .newest)
        case .unquotesOutputs: (.fifth, .newest)
        case .usesCorrectedMonitors: (.fifth, .newest)
        }
    }
}

extension RunBinding {
    /// Whether the run's rule version has the behaviour; a run of version 0.1.0 has none of them.
    package func follows(_ behavior: RunBehavior) -> Bool {
        guard let version = self.ruleVersion?.rawValue else {
            return false
        }
        let (first, last) = behavior.versions
        return first.rawValue <= version && version <= last.rawValue
    }
}
