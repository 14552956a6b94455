// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Logging
import Monitoring
import RunVocabulary
import SelfhealEngine

/// A store that has failed once takes nothing more until it is opened anew: a daemon that went on would watch and never act.
extension Daemon {
    /// How long people may be told about it before the daemon ends.
    private static let lastWords = Duration.seconds(20)

    /// Whether the store has failed; then people hear of it, and whoever started us is to start another.
    func givesUp() async -> Bool {
        guard let reason = self.engine.storeFailure else {
            return false
        }
        self.pulse.update { $0.failure = reason }
        let text = "The daemon is exiting, because it cannot write to the store: \(reason)"
        self.log(.error, "store", text)
        await withTaskGroup(of: Void.self) { group in
            group.addTask { await self.tell(MonitorNotice(severity: .critical, runbook: nil, message: text)) }
            group.addTask { try? await Task.sleep(for: Self.lastWords, clock: .continuous) }
            await group.next()
            group.cancelAll()
        }
        self.surroundings.giveUp(reason)
        return true
    }
}
