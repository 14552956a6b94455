// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Dispatch
import Doctor
import Foundation
import RunTestSupport
import RunVocabulary
import SQLiteStorage
import SelfhealConfiguration
import SelfhealDaemon
import SelfhealEngine
import ServerFixtures
import Synchronization
import TestSupport
import Testing

/// A daemon that hangs or has stopped does not look healthy.
@Suite struct StallTests {
    /// Lets the heartbeat and the check of the store each complete one round.
    private static func tick(_ clock: ManualClock) async throws {
        try await waitUntil("both timers") { clock.sleeperCount == 2 }
        clock.advance(by: .seconds(1))
        try await waitUntil("the end of the round") { clock.sleeperCount == 2 }
    }

    @Test func `a hanging write fails the health checks, pages, and stops the heartbeat until it ends`() async throws {
        let pings = Mutex<[String]>([])
        let receiver = try ScriptedServer { connection, _ in
            if let line = connection.request()?.head.first {
                pings.withLock { $0.append(line) }
                connection.answer("200 OK", headers: ["Connection: close"])
            }
        }
        defer { receiver.stop() }
        let hangs = Atomic(false)
        let release = DispatchSemaphore(value: 0)
        let faults = StoreFaults {
            if hangs.exchange(false, ordering: .relaxed) {
                release.wait()
            }
        }
        let directory = try Service.directory()
        let url = "http://127.0.0.1:\(receiver.port)/ping/abc"
        let watch = "channels: [record]\n  heartbeat_url: \(url)\n  heartbeat_url_interval: 1s"
        let clock = ManualClock()
        let service = try await Service(directory, watch: watch, faults: faults, healthClock: clock)
        try await waitUntil("a healthy daemon") { try await RawClient.get(port: service.port, "/health").status == 200 }
        try await Self.tick(clock)
        #expect(pings.withLock { $0 } == ["GET /ping/abc HTTP/1.1"])

        hangs.store(true, ordering: .relaxed)
        async let write: Void = service.engine.setWatchedUntil(Instant(milliseconds: 7))
        try await waitUntil("the hanging write") { !hangs.load(ordering: .relaxed) }
        for _ in 1...3 {
            try await Self.tick(clock)
        }
        try await waitUntil("the page") {
            (try? String(contentsOfFile: "\(directory)/notices.jsonl", encoding: .utf8))?.contains("cannot heal")
                == true
        }
        let count = pings.withLock { $0.count }
        for path in ["/health", "/ready"] {
            let answer = try await RawClient.get(port: service.port, path)
            #expect(answer.status == 503 && answer.text == "a write to the store has taken more than 1s\n")
        }
        let marker = "\(directory)/store/paged-store-stall"
        func isMarked() -> Bool { (try? FileManager.default.destinationOfSymbolicLink(atPath: marker)) != nil }
        try await waitUntil("the marker") { isMarked() }
        let findings = await DaemonCheck.findings(in: service.engine.configuration)
        #expect(findings.map(\.grade) == [.wrong])
        try await Self.tick(clock)
        #expect(pings.withLock { $0.count } == count)

        release.signal()
        try await write
        try await waitUntil("the next heartbeat") {
            try await Self.tick(clock)
            return pings.withLock { $0.count } > count
        }
        try await waitUntil("the resolution") { !isMarked() }
        try await service.stop()
        try FileManager.default.removeItem(atPath: directory)
    }

    @Test func `doctor reports a stopped daemon only if one has run`() async throws {
        let directory = try Service.directory()
        let configuration = try Service.configuration(directory)
        #expect(await DaemonCheck.findings(in: configuration).isEmpty)
        let service = try await Service(directory)
        #expect(await DaemonCheck.findings(in: configuration).isEmpty)
        try await service.stop()
        let details = await DaemonCheck.findings(in: configuration).map(\.detail)
        #expect(details == ["no daemon is running, so nothing is monitored or healed"])
        try FileManager.default.removeItem(atPath: directory)
    }
}
