// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI

extension ControlFailure {
    package static let noDaemon = ControlFailure(
        .noDaemon,
        "no daemon is running on this store; start one with 'selfheal serve'"
    )

    /// Runs `body`, and turns its errors into failures.
    package static func describing<Result>(_ body: () async throws -> Result) async throws(ControlFailure) -> Result {
        do {
            return try await body()
        } catch {
            throw ControlFailure(describing: error)
        }
    }

    package init(describing error: any Error) {
        let described = EngineError(describing: error)
        self =
            error as? ControlFailure ?? ControlFailure(described.isAnswer ? .notFound : .unavailable, described.message)
    }
}
