// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CSupervisor
import Glibc

/// The processes of a local shell: those in its session, and optionally its descendants in other sessions.
struct LocalProcesses: Sendable {
    private var found = descendants()

    init(of leader: pid_t, withDescendants: Bool) {
        self.found.leader = leader
        self.found.birth = ThisMachine.process("\(leader)")?.birth ?? 0
        self.found.is_session_only = withDescendants ? 0 : 1
    }

    /// Whether a descendant has left both its session and its parent, so that no signal has reached it.
    var haveDetached: Bool {
        var found = self.found
        return found.is_session_only == 0 && descendants_have_detached(&found, nil) != 0
    }

    mutating func signal(_ number: Int32) {
        descendants_signal(&self.found, number)
    }

    /// Waits for the processes to end, and returns whether they did.
    mutating func end(within grace: Duration) async -> Bool {
        let end = ContinuousClock.now + grace
        repeat {
            if self.areGone() {
                return true
            }
            try? await Task.sleep(for: .milliseconds(20))
        } while ContinuousClock.now < end
        return false
    }

    private mutating func areGone() -> Bool {
        guard descendants_signal(&self.found, 0) == 0 else {
            return false
        }
        // A scan misses a child whose parent starts it and exits meanwhile. A paused process group can do neither.
        guard kill(-self.found.leader, SIGSTOP) == 0 else {
            return true
        }
        defer { kill(-self.found.leader, SIGCONT) }
        return descendants_signal(&self.found, 0) == 0
    }
}
