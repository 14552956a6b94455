// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import RunPlan
package import RunVocabulary
import SelfhealEngine
import Synchronization

/// Answers a request about the daemon, for a caller who is allowed to make it.
package typealias DebugResponder = @Sendable (DebugRequest, _ caller: PersonName) async throws -> String

extension ControlService {
    /// Makes the daemon available to `selfheal debug`.
    package func attachDebugResponder(_ responder: DebugResponder?) {
        self.hooks.withLock { $0.debugResponder = responder }
    }

    func debug(_ request: DebugRequest, as principal: Principal) async throws(ControlFailure) -> ControlResult {
        switch request {
        case .status, .health, .metrics: try principal.require(.read, on: Permission.everything)
        case .change, .reset:
            try principal.requireOperator()
            try principal.require(.freeze, on: Permission.everything)
        }
        guard let responder = self.hooks.withLock({ $0.debugResponder }) else {
            throw ControlFailure.noDaemon
        }
        return .explanation(try await ControlFailure.describing { try await responder(request, principal.name) })
    }
}
