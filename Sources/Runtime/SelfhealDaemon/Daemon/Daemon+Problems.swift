// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import Outbox
import RunVocabulary
import SelfhealEngine
import Synchronization

/// Opens and closes the daemon's own problems.
///
/// Both calls are idempotent, so callers report a state whenever they observe it.
extension Daemon {
    /// Opens a problem, and notifies `watch.channels` except `channels`.
    ///
    /// They are notified again only if the severity or the message changes.
    func raise(_ name: String, _ severity: Severity, _ message: String, avoiding channels: [String] = []) async {
        let notice = MonitorNotice(severity: severity, runbook: nil, message: message, incident: name)
        guard self.problems.change(name, to: .open(notice)) else {
            return
        }
        self.metrics.notified()
        await self.engine.announce(notice, as: channels.isEmpty ? .daemon : .report, avoiding: channels)
    }

    /// Closes a problem and resolves its page, even if an earlier daemon opened it.
    func clear(_ name: String, _ message: String) async {
        if self.problems.change(name, to: .closed) {
            await self.engine.resolve(problem: name, message)
        }
    }
}

/// The last reported state of each of the daemon's problems.
final class OpenProblems: Sendable {
    enum State: Equatable {
        case open(MonitorNotice)
        case closed
    }

    private let states = Mutex<[String: State]>([:])

    /// Returns whether the state differs from the last reported one.
    func change(_ name: String, to state: State) -> Bool {
        self.states.withLock { $0.updateValue(state, forKey: name) != state }
    }
}
