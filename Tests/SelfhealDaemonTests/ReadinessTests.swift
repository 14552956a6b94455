// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Monitoring
import ProblemTracking
import RunPlan
import RunTestSupport
import RunVocabulary
import SelfhealDaemon
import SelfhealEngine
import ServerFixtures
import TestSupport
import Testing

/// The daemon's daily check of what its runbooks need, against a real sshd.
@Suite struct ReadinessTests {
    @Test func `a missing program is one warning, which an outage neither opens nor closes`() async throws {
        let host = try await TestServer()
        defer { host.stop() }
        let directory = try Service.directory()
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let program = "\(directory)/repair"
        let body = """
            targets: { brokers: { role: kafka_broker } }
            autonomy: automatic
            steps:
              - run: { targets: brokers, command: [\(program)], effect: changes }
            """
        let ssh = SSHAccess(
            address: "127.0.0.1",
            port: Int(host.port),
            user: NSUserName(),
            hostKeys: ["\(try host.hostKey())"],
            identityFile: host.file("user").path
        )
        let clock = ManualClock()
        let service = try await Service(
            directory,
            watch: "channels: [record]",
            body: body,
            readinessClock: clock,
            ssh: ssh
        )
        var checks = 0
        func expectCheck(after time: Milliseconds, _ result: String) async throws {
            try await waitUntil("the timer") { clock.sleeperCount == 1 }
            clock.advance(by: time)
            checks += 1
            try await waitUntil("the check") { [checks] in service.lines.count { $0.event == "readiness" } == checks }
            #expect(service.lines.last { $0.event == "readiness" }?.message.hasSuffix(result) == true)
        }
        @Sendable func notices() -> [Substring] {
            ((try? String(contentsOfFile: "\(directory)/notices.jsonl", encoding: .utf8)) ?? "").split(separator: "\n")
        }
        @Sendable func isOpen() async throws -> Bool {
            try await service.engine.problems(in: .main)?.problems.contains { $0.incident == "readiness" } == true
        }

        host.stop()
        try await expectCheck(after: .minutes(10), "1 not fully checked")
        try await host.start()
        try await expectCheck(after: .minutes(24 * 60), "1 FAILED")
        try await waitUntil("the warning") { !notices().isEmpty }
        #expect(["warning", "write_down", program].allSatisfy { notices()[0].contains($0) }, "\(notices())")

        try FileManager.default.copyItem(atPath: "/bin/true", toPath: program)
        host.stop()
        try await expectCheck(after: .minutes(60), "1 FAILED")
        #expect(try await isOpen())
        try await host.start()
        try await expectCheck(after: .minutes(60), "1 passed")
        try await waitUntil("the resolution") { try await !isOpen() }
        try await waitUntil("the end of the warning") { notices().count == 2 }
        #expect(notices()[1].contains(#""severity":"info""#))
        try await service.stop()
    }
}
