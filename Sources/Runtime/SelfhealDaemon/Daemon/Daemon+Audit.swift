// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlService
import Logging
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine

/// Signs, publishes and prunes the audit log in the background.
extension Daemon {
    /// The time between summaries of unauthenticated requests, which bounds the disk space that they can use.
    private static let summaryPause = Duration.seconds(60)
    private static let auditSweepPause = Duration.seconds(3_600)
    private static let auditStepPause = Duration.milliseconds(50)

    func publishAuditCheckpoints() async {
        while !Task.isCancelled {
            do {
                try await self.engine.signAuditCheckpoint()
            } catch  where !Task.isCancelled {
                self.log(.error, "audit", "cannot sign the audit log: \(EngineError(describing: error))")
            } catch {
                return
            }
            try? await Task.sleep(for: self.engine.configuration.audit.checkpointInterval.duration, clock: .continuous)
        }
    }

    func summarizeAnonymousAccesses() async {
        while !Task.isCancelled {
            try? await Task.sleep(for: Self.summaryPause, clock: .continuous)
            await self.control.storeAccessCounts()
        }
    }

    func pruneAuditLog() async {
        while !Task.isCancelled {
            var pause = Self.auditSweepPause
            do {
                if try await self.engine.pruneSomeAuditRecords() {
                    pause = Self.auditStepPause
                }
            } catch  where !Task.isCancelled {
                self.log(.error, "audit", "cannot prune the audit log: \(EngineError(describing: error))")
            } catch {
                return
            }
            try? await Task.sleep(for: pause, clock: .continuous)
        }
    }
}
