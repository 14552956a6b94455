// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// Derives a service's state from the output of `docker inspect` or `podman inspect`.
struct ContainerStatus {
    /// Leaves out the container's configuration, whose variables often hold secrets.
    static func command(inspecting name: String, with engine: ContainerEngine) -> [String] {
        [engine.rawValue, "container", "inspect", "--format=[{{json .State}},{{.RestartCount}},{{json .ID}}]", name]
    }

    /// Podman's JSON omits this field if it is false, and this command fails in versions without it.
    static func command(askingWhoStopped name: String) -> [String] {
        [ContainerEngine.podman.rawValue, "container", "inspect", "--format={{.State.StoppedByUser}}", name]
    }

    /// The seconds before an exit in which a signal counts as its cause.
    private static let signalLead: Int64 = 5

    private let state: JSON
    private let restarts: Int64?
    private let id: String?
    /// `nil` unless the engine records it, as newer versions of Podman do.
    var wasStoppedByUser: Bool?

    init?(line: Substring) {
        guard let json = try? JSON(parsing: Array(line.utf8)), let state = json[0] else {
            return nil
        }
        self.state = state
        self.restarts = json[1]?.intValue
        self.id = json[2]?.stringValue
    }

    private var status: String { self.state["Status"]?.stringValue ?? "" }
    private var exitCode: Int64 { self.state["ExitCode"]?.intValue ?? 0 }
    private var start: String? { self.state["StartedAt"]?.stringValue }
    private var hasEnded: Bool { ["exited", "stopped", "dead"].contains(self.status) }
    private var exit: String {
        self.state["OOMKilled"] == .bool(true) ? "out of memory" : "exit status \(self.exitCode)"
    }

    /// Returns the command that lists the events around the last exit, or `nil` if the state is known without them.
    ///
    /// A stop that times out leaves the same exit status as a kill.
    func eventsCommand(of name: String, with engine: ContainerEngine) -> [String]? {
        guard self.hasEnded, !ServiceReading.stopStatuses.contains(self.exitCode),
            let end = self.state["FinishedAt"]?.stringValue.flatMap(CELTimestamp.init(parsing:))
        else {
            return nil
        }
        let events = [engine.rawValue, "events", "--since=\(end.seconds - Self.signalLead)"]
        switch engine {
        // Docker matches a name as a prefix. It rounds the end down to a whole second, so that is one second ahead.
        case .docker: return events + ["--filter=container=\(self.id ?? name)", "--until=-1s", "--format={{.Action}}"]
        case .podman: return events + ["--filter=container=\(name)", "--stream=false", "--format={{.Status}}"]
        }
    }

    /// Returns `nil` for an unknown status.
    ///
    /// `now` is the host's time.
    func reading(at now: String, events: [Substring]) -> ServiceReading? {
        var reading = self.hasEnded ? self.ending(events) : self.current(at: now)
        reading?.restarts = self.restarts
        return reading
    }

    private func current(at now: String) -> ServiceReading? {
        switch self.status {
        case "running":
            return ServiceReading(uptime: ServiceReading.time(from: self.start, to: now))
        case "restarting":
            let life = ServiceReading.time(from: self.start, to: self.state["FinishedAt"]?.stringValue)
            return ServiceReading(awaitingRestartAfter: self.exit, life: life, restarts: self.restarts)
        case "stopping", "removing": return ServiceReading(.stopping, "is stopping")
        case "paused": return ServiceReading(.stopped, "is paused")
        case "created", "configured", "initialized":
            return ServiceReading(stoppedOnRequest: false, "it has not been started")
        default: return nil
        }
    }

    private func ending(_ recent: [Substring]) -> ServiceReading {
        let events = recent.reversed().prefix { $0 != "start" }
        if ServiceReading.stopStatuses.contains(self.exitCode) || events.contains("stop") {
            return ServiceReading(stoppedOnRequest: true, self.exit)
        }
        // Podman omits the event of some stops, so only Docker's `die` shows that there was none.
        let wasKilled =
            self.exitCode == ServiceReading.killStatus && events.contains("kill")
            || self.state["OOMKilled"] == .bool(true)
        if self.exitCode == 0 || self.wasStoppedByUser == true && !wasKilled {
            return ServiceReading(stoppedOnRequest: self.wasStoppedByUser == true, self.exit)
        }
        guard events.contains("die") || wasKilled || self.wasStoppedByUser == false else {
            return ServiceReading(
                isRunning: false,
                "has exited (\(self.exit)), and no event shows whether it was stopped"
            )
        }
        return ServiceReading(crashedWith: self.exit, status: self.exitCode)
    }
}
