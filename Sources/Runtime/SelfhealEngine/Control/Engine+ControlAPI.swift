// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import RunStorage
import RunVocabulary
import Synchronization

/// Streams lines of the daemon's log, or returns `nil` if too many clients follow it.
package typealias LogReader = @Sendable (LogRequest) -> AsyncStream<String>?

extension Engine: ControlAPI {
    package func perform(
        _ request: OperatorRequest,
        as principal: Principal
    ) async throws(ControlFailure) -> ControlResult {
        do {
            let run = try await self.findRun(request.run)
            let operators = OperatorService(configuration: self.configuration)
            let result: ControlResult
            do {
                result = try await operators.perform(request, as: principal, on: self.reach(run))
            } catch let error as StoreError where error.isSequenceConflict {
                // The run was resumed in the meantime, so the request now goes to its driver.
                result = try await operators.perform(request, as: principal, on: self.reach(run))
            }
            if case .settled = result, self.handle(of: run) == nil, await !self.hasLeftDoubt(run) {
                self.watch.withLock { $0 }?.settled(run)
            }
            return result
        } catch {
            throw ControlFailure(describing: error)
        }
    }

    package func perform(
        _ request: DaemonRequest,
        as principal: Principal
    ) async throws(ControlFailure) -> ControlResult {
        let daemon = self.watch.withLock { $0 }
        if case .why(let runbook) = request, let daemon {
            guard let text = await daemon.explain(runbook) else {
                throw ControlFailure(
                    .notFound,
                    "'\(runbook ?? "")' is not watched; add it to 'watch: { runbooks: […] }' in the configuration"
                )
            }
            return .explanation(text)
        }
        do {
            return try await self.freezes.perform(request, as: principal) { daemon?.changed($0, principal.name) }
        } catch {
            throw ControlFailure(describing: error)
        }
    }

    package func log(_ request: LogRequest, as principal: Principal) throws(ControlFailure) -> AsyncStream<String> {
        guard let reader = self.logReader.withLock({ $0 }) else {
            throw ControlFailure(
                .noDaemon,
                "the running engine is not a daemon and has no log; use 'selfheal show' to see its runs"
            )
        }
        guard let lines = reader(request) else {
            throw ControlFailure(.unavailable, "too many clients are following the log; try again without '--follow'")
        }
        return lines
    }

    /// Makes the daemon's log available to `selfheal logs`.
    package func attachLog(_ reader: @escaping LogReader) {
        self.logReader.withLock { $0 = reader }
    }
}

extension ControlFailure {
    static let noDaemon = ControlFailure(
        .noDaemon,
        "no daemon is running on this store; start one with 'selfheal serve'"
    )

    init(describing error: any Error) {
        let described = EngineError(describing: error)
        self =
            error as? ControlFailure ?? ControlFailure(described.isAnswer ? .notFound : .unavailable, described.message)
    }
}
