// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import RunPlan
import RunVocabulary
import SelfhealEngine
import SystemIO

/// Records accesses, and searches the audit log.
extension ControlService {
    package func audit(_ query: AuditQuery, as principal: Principal) async throws(ControlFailure) -> AuditPage {
        try principal.require(.audit, on: Permission.everything)
        return try await ControlFailure.describing { try await self.engine.auditTrail.search(query) }
    }

    package func record(_ access: AccessRecord) async {
        await self.accessLog.record(access)
    }

    /// Counts a refusal of an unauthenticated caller; `operation` must contain no text that the caller chose.
    package func countRefusal(of operation: String, status: Int?, from address: String?) {
        var access = AccessRecord(principal: nil, operation: operation, status: status, refusal: "")
        access.address = address
        self.accessLog.count(anonymous: access)
    }

    /// Stores the records of the requests that have only been counted, as far as they are due.
    package func storeAccessCounts() async {
        await self.accessLog.storeCounts(at: self.engine.clock.now)
    }

    /// Stores the counted requests, checkpoints the store, and calls `completion` with the failure, if any.
    package func checkpoint(then completion: @escaping @Sendable (_ failure: String?) -> Void) {
        guard self.accessLog.hasCounts else {
            return self.engine.checkpoint(then: completion)
        }
        Task {
            await self.accessLog.storeCounts(at: self.engine.clock.now, isStopping: true)
            self.engine.checkpoint(then: completion)
        }
    }
}
