// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunPlan
import RunVocabulary

/// One observation of a service.
package struct ServiceReading: Sendable {
    /// A service is in a crash loop after this many exits, if the last process did not live for ``stableAge``.
    static let loopExits: Int64 = 3
    static let stableAge = Milliseconds.minutes(1)
    /// The exit statuses of a process that ends on SIGINT or SIGTERM, which are requests to stop.
    static let stopStatuses: [Int64] = [130, 143]
    /// The exit status of a process that ends on SIGKILL.
    static let killStatus: Int64 = 137

    package var state: ServiceState?
    /// `nil` if nothing could be read.
    package var isRunning: Bool?
    /// A clause that follows the service's name, such as "crashed (exit status 1)".
    package var summary: String
    /// Whether the manager is still starting, stopping or reloading it; `nil` if that is unknown.
    package var hasJob: Bool?
    var uptime: Milliseconds?
    package var restarts: Int64?
    /// Set if systemd has described it.
    package var unit: SystemdUnit?
    /// The reason that the host ran no command, or `nil` if it did.
    var failure: ProbeFailureKind?
    /// Whether its manager reports a crash by SIGKILL, which also ends a requested shutdown that hangs.
    private(set) var isCrashByKill = false

    init(_ state: ServiceState, _ summary: String) {
        self.state = state
        self.isRunning = state == .running
        self.summary = summary
    }

    init(isRunning: Bool?, _ summary: String) {
        self.isRunning = isRunning
        self.summary = summary
    }

    /// Creates the reading of a live process.
    init(uptime: Milliseconds?) {
        self.init(.running, "is running")
        self.uptime = uptime
    }

    /// Creates the reading of a service that is not running and has not crashed.
    init(stoppedOnRequest isRequested: Bool, _ detail: String?) {
        let detail = detail.map { " (\($0))" } ?? ""
        self.init(
            .stopped,
            isRequested ? "is stopped\(detail)" : "is not running\(detail), and \(ProblemPhrase.noStopRequest)"
        )
    }

    /// Creates the reading of a service whose manager saw an error and no stop request.
    init(crashedWith exit: String, status: Int64) {
        self.init(.crashed, "crashed (\(exit))")
        self.isCrashByKill = status == Self.killStatus
    }

    /// Creates the reading of a service that its manager will restart, after a process that lived for `life`.
    init(awaitingRestartAfter exit: String, life: Milliseconds?, restarts: Int64?) {
        if let restarts, restarts + 1 >= Self.loopExits, life ?? .zero < Self.stableAge {
            self.init(.crashLoop, "is restarting in a loop (\(restarts) restarts, \(exit))")
        } else {
            self.init(.starting, "exited (\(exit)), and is about to be restarted")
        }
    }

    /// Whether it has no process that can be expected to serve; `nil` while it is stopping, or if it is missing.
    var hasExited: Bool? {
        switch self.state {
        case .running, .starting: false
        case .stopped, .crashed, .crashLoop, .startLimit: true
        case .stopping, .missing: nil
        case nil: self.isRunning.map { !$0 }
        }
    }

    /// Whether its manager has restarted it often, and has only just started the present process.
    var mayBeLooping: Bool {
        let isNew = self.state == .starting || self.uptime.map { $0 < Self.stableAge } == true
        return isNew && self.restarts ?? 0 >= Self.loopExits
    }

    /// Returns the time between two RFC 3339 timestamps, in whole seconds.
    static func time(from start: String?, to end: String?) -> Milliseconds? {
        guard let start = start.flatMap(CELTimestamp.init(parsing:)), let end = end.flatMap(CELTimestamp.init(parsing:))
        else {
            return nil
        }
        return .seconds(max(end.seconds - start.seconds, 0))
    }
}
