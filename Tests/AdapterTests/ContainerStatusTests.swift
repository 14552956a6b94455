// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import Testing

@testable import LiveProbes

/// The output is that of Docker 20.10.
@Suite struct ContainerStatusTests {
    private static let id = "092ab8a69f9e35f953ed906e249d846b067ad247ae82a84056185488521b94a7"
    private static let killed = """
        [{"Status":"exited","Running":false,"Paused":false,"Restarting":false,"OOMKilled":false,"Dead":false,\
        "Pid":0,"ExitCode":137,"Error":"","StartedAt":"2026-12-31T13:20:01.634749059Z",\
        "FinishedAt":"2026-12-31T13:20:14.946841441Z"},0,"\(id)"]
        """

    @Test func `the events are those of one container, including the current second`() throws {
        let status = try #require(ContainerStatus(line: Self.killed[...]))
        let command = try #require(status.eventsCommand(of: "web", with: .docker))
        #expect(command.contains("--filter=container=\(Self.id)"))
        #expect(command.contains("--until=-1s"))
    }

    @Test(arguments: [(true, ServiceState.stopped), (false, .crashed)])
    func `an engine that records stops needs no events`(wasStopped: Bool, state: ServiceState) throws {
        var status = try #require(ContainerStatus(line: Self.killed[...]))
        status.wasStoppedByUser = wasStopped
        #expect(status.reading(at: "2026-12-31T13:21:00Z", events: [])?.state == state)
    }

    @Test(arguments: [
        ("create start kill kill die stop", "is stopped (exit status 137)"),
        ("create start kill kill die stop start kill die", "crashed (exit status 137)"),
        ("", "has exited (exit status 137), and no event shows whether it was stopped"),
    ])
    func `events distinguish a kill from a stop that timed out`(events: String, summary: String) throws {
        let status = try #require(ContainerStatus(line: Self.killed[...]))
        let reading = status.reading(at: "2026-12-31T13:21:00Z", events: events.split(separator: " "))
        #expect(reading?.summary == summary)
    }
}
