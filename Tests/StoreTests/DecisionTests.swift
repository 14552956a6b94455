// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunStorage
import SQLiteStorage
import Testing

@Suite struct DecisionTests {
    private static func record(_ sequence: Int64, _ decisions: String?, of run: String = "r1") -> JournalRecord {
        var record = JournalRecord.sample(run, sequence)
        record.decisions = decisions.map { Array($0.utf8) }
        return record
    }

    private static func texts(_ texts: String...) -> [[UInt8]] {
        texts.map { Array($0.utf8) }
    }

    private static func unconverted(in store: any Store, before: String? = nil, limit: Int = 9) async throws -> [String]
    {
        try await store.runs(.withoutDecisions(before: before, limit: limit)).map(\.id)
    }

    @Test(arguments: Backend.all)
    func `decisions are stored with their records, and leave the records' rows as they are`(
        on backend: Backend
    ) async throws {
        let records = [
            Self.record(1, #"["é\\"]"#), Self.record(2, ""), Self.record(3, nil),
            Self.record(4, String(repeating: "x", count: 100_000)),
        ]
        let (place, plain) = (try await StorePlace(backend), try await StorePlace(.sqlite))
        let store = try await place.open()
        try await store.createRun(.sample("r1"), first: [records[0]])
        try await store.append(Array(records[1...]))
        #expect(try await store.records(of: "r1") == records)
        #expect(try await place.open(.readOnly).records(of: "r1", from: 2, limit: 2) == Array(records[1...2]))
        try await plain.open().createRun(.sample("r1"), first: (1...4).map { .sample("r1", $0) })
        #expect(try await place.contents()["record"] == plain.contents()["record"])
    }

    @Test(arguments: Backend.all, ["body = '[]'", "checksum = checksum + 1"])
    func `a changed decision is found and its record named`(on backend: Backend, change: String) async throws {
        let place = try await StorePlace(backend)
        let store = try await place.open()
        try await store.createRun(.sample("r1"), first: [Self.record(1, "[1]"), Self.record(2, "[2]")])
        try await place.execute("UPDATE decision SET \(change) WHERE sequence = 2")
        #expect(await AppendTests.code { _ = try await store.records(of: "r1") } == .corrupt(run: "r1", sequence: 2))
    }

    @Test(arguments: Backend.all)
    func `added decisions keep those that exist, and change nothing else`(on backend: Backend) async throws {
        let place = try await StorePlace(backend)
        let store = try await place.open()
        let count = JournalLimits.recordsPerTransaction
        try await store.createRun(.sample("r1"), first: [Self.record(1, nil), Self.record(2, "kept")])
        try await store.append((1...count).map { .sample("r1", Int64($0 + 2)) })
        let before = try await place.contents()
        let all = Self.texts("one", "two") + Array(repeating: [], count: count)
        try await store.addDecisions(all, to: "r1")
        try await store.addDecisions(Self.texts("again"), to: "r1")
        #expect(try await store.records(of: "r1").map(\.decisions) == Self.texts("one", "kept") + all[2...])
        #expect(try await place.contents().filter { $0.value != before[$0.key] }.map(\.key) == ["decision"])
        try await store.append([Self.record(Int64(count + 3), "next")])
    }

    @Test(arguments: Backend.all)
    func `decisions that do not fit are refused, and the store goes on`(on backend: Backend) async throws {
        let place = try await StorePlace(backend)
        let store = try await place.open()
        try await store.createRun(.sample("r1"), first: [.sample("r1", 1)])
        #expect(await AppendTests.code { try await store.addDecisions([[], []], to: "r1") } == .invalid)
        #expect(await AppendTests.code { try await store.addDecisions([[0xFF]], to: "r1") } == .invalid)
        #expect(await AppendTests.code { try await store.addDecisions([[]], to: "r2") } == .unknownRun("r2"))
        #expect(await AppendTests.code { try await store.append([Self.record(2, "\0")]) } == .invalid)
        let large = String(repeating: "x", count: JournalLimits.bytesPerAppend)
        #expect(
            await AppendTests.code { try await store.append([Self.record(2, large), .sample("r1", 3)]) } == .invalid
        )
        #expect(await AppendTests.code { try await place.open(.readOnly).addDecisions([[]], to: "r1") } == .readOnly)
        #expect(store.fault == nil)
        #expect(try await store.records(of: "r1") == [.sample("r1", 1)])
    }

    @Test func `an earlier term cannot add decisions`() async throws {
        let place = try await StorePlace(.postgres)
        let old = try await place.open()
        try await old.createRun(.sample("r1"), first: [.sample("r1", 1)])
        let new = try await place.open()
        #expect(await AppendTests.code { try await old.addDecisions([[]], to: "r1") } == .writeFailed(.fenced))
        #expect(try await Self.unconverted(in: new) == ["r1"])
    }

    @Test(arguments: Backend.all)
    func `pruning deletes decisions, and a run that is being pruned gets none`(on backend: Backend) async throws {
        let place = try await StorePlace(backend)
        let store = try await place.open()
        let count = Int64(Pruning.recordsPerSlice + 5)
        try await store.createRun(.sample("r1", outcome: "failed"), first: (1...count).map { Self.record($0, "[]") })
        let rule = RetentionPolicy(endedBefore: .max, olderThan: .max)
        #expect(try await store.pruneSomeRuns(rule).forgotten.isEmpty)
        #expect(try await place.contents()["decision"]?.count == 5)
        #expect(try await Self.unconverted(in: store).isEmpty)
        #expect(await AppendTests.code { try await store.addDecisions([[]], to: "r1") } == .unknownRun("r1"))
        // The run is pruned between the reading of its checksums and the write.
        let late = StoreWrite.addDecisions([DecisionRow(sequence: 1, body: [], recordChecksum: 0)], run: "r1")
        #expect(await AppendTests.code { try await store.perform(late) } == .unknownRun("r1"))
        #expect(try await store.pruneSomeRuns(rule).forgotten == ["r1"])
        #expect(try await place.contents()["decision"] == [])
    }

    @Test(arguments: Backend.all)
    func `runs without decisions are listed newest first`(on backend: Backend) async throws {
        let place = try await StorePlace(backend)
        let store = try await place.open()
        for id in ["a", "b", "c", "d"] {
            try await store.createRun(
                .sample(id),
                first: [Self.record(1, id == "b" ? "" : nil, of: id), Self.record(2, "", of: id)]
            )
        }
        try await store.createRun(.sample("empty"))
        #expect(try await Self.unconverted(in: store) == ["d", "c", "a"])
        #expect(try await Self.unconverted(in: store, before: "d", limit: 1) == ["c"])
        #expect(try await Self.unconverted(in: store, before: "pruned", limit: 2) == ["d", "c"])
        try await store.addDecisions([[]], to: "c")
        #expect(try await Self.unconverted(in: store, before: "d") == ["a"])
    }

    @Test(arguments: Backend.all, Backend.all)
    func `an older schema is read and copied as it is, and migrated by an engine`(
        on backend: Backend,
        to: Backend
    ) async throws {
        let (place, copy) = (try await StorePlace(backend), try await StorePlace(to))
        let old = try await place.open()
        try await old.createRun(.sample("r1"), first: [.sample("r1", 1)])
        await old.close()
        try await place.removeDecisions()
        // The target may be an empty database that an older release has prepared.
        if to == .postgres {
            try await copy.open().close()
            try await copy.removeDecisions()
        }
        let before = try await place.contents()
        let reader = try await place.open(.readOnly)
        #expect(try await reader.records(of: "r1") == [.sample("r1", 1)])
        #expect(try await Self.unconverted(in: reader) == ["r1"])
        try await StoreCopy.copy(from: place.source(), to: copy.target())
        for place in [place, copy] {
            let store = try await place.open()
            #expect(try await place.contents() == before)
            try await store.addDecisions(Self.texts("one"), to: "r1")
            #expect(try await store.records(of: "r1") == [Self.record(1, "one")])
        }
        #expect(try await reader.records(of: "r1") == [Self.record(1, "one")])
    }
}
