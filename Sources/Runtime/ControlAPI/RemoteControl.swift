// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The operations that a daemon offers to callers on other machines, in addition to those of ``ControlAPI``.
///
/// Remote callers name a runbook that the daemon has loaded, and never send a plan. Every result contains only what the caller may read.
package protocol RemoteControl: ControlAPI, AccessRecorder {
    // MARK: Sign-in

    /// Returns the holder of an API token, or `nil` if it is unknown, expired or revoked, or its person was removed.
    func principal(ofToken token: Secret<String>) async throws(ControlFailure) -> Principal?
    func principal(ofSession session: Secret<String>) async throws(ControlFailure) -> Principal?
    /// Exchanges the code of a sign-in link for a session, once.
    func startSession(withLink code: Secret<String>) async throws(ControlFailure) -> Session?
    /// Returns the one person whom the names of a verified client certificate identify, if any.
    func principal(ofCertificate names: [String]) -> Principal?
    func startSession(withCertificate names: [String]) async throws(ControlFailure) -> Session?
    var hasIdentityProvider: Bool { get }
    /// Returns the address at which the identity provider signs a user in; `attempt` is a random text that only their browser keeps.
    func providerURL(for attempt: Secret<String>, returningTo path: String) async throws(ControlFailure) -> String
    /// Exchanges the query with which the browser returned from the identity provider for a session.
    func startSession(
        withProviderAnswer query: [String: String],
        to attempt: Secret<String>,
        at path: String
    ) async throws(ControlFailure) -> Session
    func endSession(_ session: Secret<String>) async throws(ControlFailure)

    // MARK: Reading

    /// Returns the open problems and the state of one cluster, or of all for `nil`.
    func status(of cluster: String?, as principal: Principal) async throws(ControlFailure) -> StatusReport
    func nodes(as principal: Principal) async throws(ControlFailure) -> [NodeStatus]
    /// Returns a node with its stored history, without contacting it.
    func node(_ name: String, as principal: Principal) async throws(ControlFailure) -> NodeDetail
    /// Checks a node now.
    func diagnose(node name: String, as principal: Principal) async throws(ControlFailure) -> DiagnosisDetail
    func quorums(as principal: Principal) async throws(ControlFailure) -> [QuorumEntry]
    func triggers(as principal: Principal) async throws(ControlFailure) -> TriggerReport
    func freezes(as principal: Principal) async throws(ControlFailure) -> [FreezeStatus]
    func channels(as principal: Principal) async throws(ControlFailure) -> [ChannelHealth]
    /// Returns the names of the clusters with nodes in which the caller may read something.
    func clusters(as principal: Principal) async -> [String]
    /// Makes a dry run from the daemon's machine, which needs the permission to start the runbook.
    func dryRun(
        _ runbook: String,
        _ options: RunOptions,
        as principal: Principal
    ) async throws(ControlFailure) -> DryRunResult
    func runbooks(_ query: CatalogueQuery, as principal: Principal) async throws(ControlFailure) -> [RunbookEntry]
    func runbook(_ name: String, as principal: Principal) async throws(ControlFailure) -> RunbookDetail
    func plan(
        _ runbook: String,
        _ options: RunOptions,
        as principal: Principal
    ) async throws(ControlFailure) -> PlanOutline
    func runs(_ query: RunQuery, as principal: Principal) async throws(ControlFailure) -> RunPage
    /// Returns the recent problems that match the query's text, node and runbook.
    func problemHistory(_ query: RunQuery, as principal: Principal) async throws(ControlFailure) -> ProblemHistory
    /// Returns a run with its timeline from a line on, or with the end of its timeline for `nil`.
    func run(_ id: String, from line: Int?, as principal: Principal) async throws(ControlFailure) -> RunDetail
    /// Streams batches of changes until the caller stops reading, or falls too far behind.
    func changes(as principal: Principal) async throws(ControlFailure) -> AsyncStream<[EncodedChange]>

    // MARK: Analysis

    func outline(of runbook: String, as principal: Principal) async throws(ControlFailure) -> [OutlineItem]
    /// Returns the steps of a run over time, or `nil` if it has not started.
    ///
    /// The rows with the ids in `opening` have their output, like those that are open by default.
    func chart(ofRun id: String, opening: Set<Int>, as principal: Principal) async throws(ControlFailure) -> RunChart?
    /// Returns the verifier's verdicts at once, and starts the verifier in the background if there are none yet.
    func properties(of subject: AnalysisSubject, as principal: Principal) async throws(ControlFailure) -> PropertyReport
    /// Simulates a runbook within a time limit, one request at a time.
    func simulate(
        _ runbook: String,
        _ options: SimulationOptions,
        as principal: Principal
    ) async throws(ControlFailure) -> SimulationSummary

    // MARK: Audit log

    func audit(_ query: AuditQuery, as principal: Principal) async throws(ControlFailure) -> AuditPage

    // MARK: Starting

    /// Starts a run and returns once it is stored.
    ///
    /// A repeated request with the same idempotency key returns the same run.
    func start(
        _ runbook: String,
        _ options: RunOptions,
        idempotencyKey: String?,
        as principal: Principal
    ) async throws(ControlFailure) -> RunEntry
    /// Returns the run that the caller has started with an idempotency key, if there is one.
    func run(startedWith key: String, as principal: Principal) async throws(ControlFailure) -> RunEntry?
    /// Starts an ad-hoc command in the same way.
    func exec(
        _ order: AdHocOrder,
        idempotencyKey: String?,
        as principal: Principal
    ) async throws(ControlFailure) -> RunEntry

    /// Starts the retry of a run that ended early, and returns once it is stored.
    func retry(_ run: String, _ options: RetryOptions, as principal: Principal) async throws(ControlFailure) -> RunEntry
}

/// The plan that an analysis is about.
package enum AnalysisSubject: Hashable, Sendable {
    /// The plan, parameters and nodes with which a run started.
    case run(String)
    case runbook(String, RunOptions)
}
