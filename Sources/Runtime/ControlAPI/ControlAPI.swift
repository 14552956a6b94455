// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The operations that operators can request from an engine.
///
/// Each transport authenticates its caller as a ``Principal`` and translates requests and results. Only the implementation decides what
/// a principal may do, so every transport follows the same rules.
package protocol ControlAPI: Sendable {
    /// Acts on one run.
    func perform(_ request: OperatorRequest, as principal: Principal) async throws(ControlFailure) -> ControlResult
    /// Acts on the engine as a whole.
    func perform(_ request: DaemonRequest, as principal: Principal) async throws(ControlFailure) -> ControlResult
    /// Creates, lists or revokes credentials.
    func perform(_ request: CredentialRequest, as principal: Principal) async throws(ControlFailure) -> ControlResult
    /// Starts a run, and streams its progress until it ends or is refused.
    ///
    /// The order contains a compiled plan, so only transports on the engine's own machine may offer this operation.
    func start(_ order: ManualRunOrder, as principal: Principal) async -> AsyncStream<RunProgress>
    /// Starts an ad-hoc command, and streams its progress until it ends or is refused.
    func exec(_ order: AdHocOrder, as principal: Principal) async -> AsyncStream<RunProgress>
    /// Returns a listing, a report or a diagnosis of what the caller may read.
    func read(_ request: ReadRequest, as principal: Principal) async throws(ControlFailure) -> Document
    /// Streams the daemon's log, as one JSON object per line.
    func log(_ request: LogRequest, as principal: Principal) throws(ControlFailure) -> AsyncStream<String>
}
