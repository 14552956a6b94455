// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunActions
package import RunVocabulary

/// Sends HTTP requests from the engine itself.
///
/// The HTTP status is reported as an exit status. Without a complete response, the report is `notSent` only if the
/// server cannot have acted, and `inDoubt` if it may have acted on a mutating request. An unanswered request that is
/// read-only or safe to repeat ends with status 0.
package protocol RequestRunner: Sendable {
    func send(_ act: Action) async -> CommandReport
    /// Finds the outcome of a request that was sent before an engine restart.
    ///
    /// Requests have no receipts, so only those that are repeatable or have an idempotency key are sent again.
    func inquire(_ act: Action) async -> CommandReport
    /// Stops a request.
    ///
    /// The result arrives as the report of `send` or `inquire`.
    ///
    /// - Returns: Whether the request was in progress.
    func stop(_ effect: EffectID) async -> Bool
}

/// The runner of an engine that sends no requests.
package struct NoRequests: RequestRunner {
    package init() {}

    package func send(_ act: Action) async -> CommandReport {
        CommandReport(.notSent(reason: "this engine cannot send requests"))
    }

    package func inquire(_ act: Action) async -> CommandReport {
        CommandReport(.inDoubt(reason: "this engine cannot send requests"))
    }

    package func stop(_ effect: EffectID) async -> Bool {
        false
    }
}
