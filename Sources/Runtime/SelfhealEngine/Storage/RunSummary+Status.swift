// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunExecutor
package import RunStorage
package import RunVocabulary
import SystemIO

extension RunSummary {
    /// Returns its outcome or current state.
    ///
    /// A run in a store without an engine is not shown as running.
    package func status(isDriven: Bool) -> String {
        switch RunState(rawValue: self.state) {
        case .endedInDoubt: "\(self.outcome ?? "ended"), in doubt"
        case .running, .waitingForLock, .waitingForApproval, .waitingForAnswer, .inDoubt, .paused:
            self.outcome ?? (isDriven ? self.state : "\(self.state) (interrupted; use selfheal resume)")
        case .ended, .stopped, nil: self.outcome ?? self.state
        }
    }

    package func took(isDriven: Bool) -> String {
        guard self.outcome == nil, self.state != RunState.stopped.rawValue else {
            return Milliseconds(self.updatedAt - self.createdAt).rounded
        }
        // An interrupted run has no current duration.
        guard isDriven else {
            return "-"
        }
        let now = max(SystemWallClock().now.milliseconds, self.updatedAt)
        return "\(Milliseconds(now - self.createdAt).rounded) so far"
    }

    package var json: JSON {
        .object([
            JSONMember("run", .string(self.id)), JSONMember("runbook", .string(self.runbook)),
            JSONMember("title", .string(self.title)), JSONMember("state", .string(self.state)),
            JSONMember("outcome", self.outcome.map { .string($0) } ?? .null),
            JSONMember("requested_by", .string(self.requestedBy)), JSONMember("created_at", .int(self.createdAt)),
            JSONMember("updated_at", .int(self.updatedAt)),
        ])
    }
}
