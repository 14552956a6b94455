// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunStorage
import RunVocabulary
import SelfhealEngine
import SystemIO
import Testing

@testable import ControlService

@Suite struct AccessLogTests {
    @Test func `a repeated read gets one record an hour, and no checkpoint in between`() async throws {
        let fixture = Fixture()
        let engine = try Engine.open(fixture.configuration)
        let log = AccessLog(engine.auditTrail)
        func read(_ path: String, times: Int = 1) async {
            var access = AccessRecord(principal: .reader("ada", by: .session(id: "s")), operation: "GET", status: 200)
            (access.path, access.isRead) = (path, true)
            for _ in 0..<times {
                await log.record(access)
            }
        }
        var seen = Int64(0)
        func newRecords(afterMinutes minutes: Int64) async throws -> [String] {
            await log.storeCounts(at: engine.clock.now + .minutes(minutes))
            try await engine.signAuditCheckpoint()
            let rows = try await engine.store.auditRows(.after(seen))
            seen = rows.last?.number ?? seen
            return try rows.map { row in
                let record = try JSON(parsing: row.body ?? "")
                let words = ["path", "count"].compactMap { record["details"]?[$0]?.stringValue }
                return words.isEmpty ? record["kind"]?.stringValue ?? "" : words.joined(separator: " ")
            }
        }
        await read("/", times: 20)
        await read("/runs")
        #expect(try await newRecords(afterMinutes: 1) == ["/", "/runs", "audit.checkpoint"])
        await read("/", times: 20)
        #expect(try await newRecords(afterMinutes: 59) == [])
        #expect(try await newRecords(afterMinutes: 60) == ["/ 39", "audit.checkpoint"])
        await read("/", times: 5)
        await read("/runs")
        #expect(try await newRecords(afterMinutes: 61) == ["/runs", "audit.checkpoint"])
        #expect(try await newRecords(afterMinutes: 121) == ["/ 5", "audit.checkpoint"])
        #expect(try await newRecords(afterMinutes: 182) == [])
        await engine.close()
    }
}
