// Selfheal
// SPDX-License-Identifier: Apache-2.0

import AuditLog
import Foundation
import RunStorage
import RunVocabulary
import SQLiteStorage
import Testing

@Suite struct VerificationTests {
    /// A generator with a fixed seed, so that a failure can be repeated.
    private struct SplitMix: RandomNumberGenerator {
        var state: UInt64 = 1

        mutating func next() -> UInt64 {
            self.state &+= 0x9E37_79B9_7F4A_7C15
            let mixed = (self.state ^ (self.state >> 30)) &* 0xBF58_476D_1CE4_E5B9
            let again = (mixed ^ (mixed >> 27)) &* 0x94D0_49BB_1331_11EB
            return again ^ (again >> 31)
        }
    }

    private static let newline = UInt8(ascii: "\n")

    /// Changes an export at random, and returns the line of the change if a verifier must name exactly that one.
    private static func change(
        _ export: [UInt8],
        _ lines: [[UInt8]],
        _ random: inout SplitMix
    ) -> (bytes: [UInt8], line: Int?) {
        var (bytes, changed) = (export, lines)
        let (index, other) = (
            Int.random(in: lines.indices, using: &random), Int.random(in: lines.indices, using: &random)
        )
        let place = lines[..<index].reduce(0) { $0 + $1.count } + Int.random(in: lines[index].indices, using: &random)
        switch Int.random(in: 0..<10, using: &random) {
        case 0, 1: bytes[place] ^= 1 << UInt8.random(in: 0..<8, using: &random)
        case 2: bytes.remove(at: place)
        case 3: bytes.insert(UInt8.random(in: 0...255, using: &random), at: place)
        case 4: bytes.removeSubrange(place...)
        case 5: changed.remove(at: index)
        case 6: changed.insert(lines[other], at: index)
        case 7: changed.swapAt(index, other)
        case let kind:
            // A well-formed line: the record looks pruned, or is replaced together with its hash.
            let forged = "{\"kind\":\"freeze.lifted\",\"at\":\(place)}"
            let line = "{\"number\":\(index + 1),\"hash\":\""
            let hash = String(decoding: lines[index].dropFirst(line.utf8.count).prefix(44), as: UTF8.self)
            let rest = kind == 8 ? "\(hash)\"" : "\(Base64.text(MerkleTree.leaf(forged.utf8)))\",\"record\":\(forged)"
            changed[index] = Array("\(line)\(rest)}\n".utf8)
        }
        // The hash of a pruned record can be checked only against a checkpoint.
        return changed == lines
            ? (bytes, index >= 4 && index < lines.count - 1 ? index + 1 : nil) : (changed.flatMap { $0 }, nil)
    }

    @Test func `ten thousand random changes are all detected, and the script names the same records`() async throws {
        let log = try await SampleLog()
        let export = try await log.export()
        #expect(log.firstBadRecord(in: export, published: log.notes) == nil)
        let lines = export.split(separator: Self.newline).map { Array($0) + [Self.newline] }
        var (random, count) = (SplitMix(), 0)
        var (files, verdicts) = ([export], [Int?.none])
        while count < 10_000 {
            let (bytes, line) = Self.change(export, lines, &random)
            guard bytes != export else {
                continue
            }
            count += 1
            let named = try #require(log.firstBadRecord(in: bytes), "change \(count)")
            // An inserted line break can leave the record itself intact.
            try #require(
                line == nil || named == line || bytes.count(where: { $0 == Self.newline }) > lines.count,
                "change \(count)"
            )
            if count.isMultiple(of: 10) {
                files.append(bytes)
                verdicts.append(named)
            }
        }
        #expect(try await log.verdictsOfScript(on: files) == verdicts)
    }

    @Test func `only published checkpoints reveal a log that was cut or rewritten with its key`() async throws {
        let log = try await SampleLog()
        let export = try await log.export()
        let older =
            log.notes + [
                try #require(
                    try JSON(parsing: Array(export.split(separator: Self.newline)[19]))["checkpoint"]?.stringValue
                )
            ]
        var files: [[UInt8]] = []
        for (kept, added) in [(7, 0), (8, 12)] {
            let directory = "\(log.directory)/copy-\(kept)"
            let copy = try SQLiteStore.open(directory: directory, mode: .engine)
            let filler = try (0..<added).map { _ in try AuditEvent(.freezeLifted, at: Instant(milliseconds: 1)).row() }
            let pruning = try await log.store.auditRows(.after(18))
            try await copy.appendAudit(Array(try await log.store.auditRows(.after(0)).prefix(kept)) + pruning + filler)
            var bytes: [UInt8] = []
            _ = try await AuditExporter(store: copy, keys: log.keys).export { bytes += $0 }
            await copy.close()
            files.append(bytes)
        }

        #expect(files.map { log.firstBadRecord(in: $0) } == [nil, nil])
        #expect(files.map { log.firstBadRecord(in: $0, published: older) } == [9, 7])
        #expect(try await log.verdictsOfScript(on: files + [export], published: older) == [9, 7, nil])
    }

    @Test func `every retained record has a proof, and no other record or key passes with it`() async throws {
        let (log, stranger) = (try await SampleLog(), try await SampleLog())
        let exporter = try AuditExporter(store: log.store, keys: log.keys)
        var files: [[UInt8]] = []
        for number in 5...19 {
            let proof = try await exporter.proof(of: number)
            #expect(try AuditVerifier.verify(proof: proof, keys: [log.key]).number == number)
            let moved = proof.replacing("index \(number - 1)\n", with: "index \(number - 2)\n")
            #expect(throws: AuditFailure.self) { try AuditVerifier.verify(proof: moved, keys: [log.key]) }
            #expect(throws: AuditFailure.self) { try AuditVerifier.verify(proof: proof, keys: [stranger.key]) }
            files += [Array(proof.utf8), Array(moved.utf8)]
        }
        #expect(try await log.verdictsOfScript(on: files) == (5...19).flatMap { [Int?.none, $0 - 1] })
        for number in [0, 4, 20] {
            await #expect(throws: AuditFailure.self) { try await exporter.proof(of: number) }
        }
    }

    @Test func `retention deletes only expired records, and a replaced encryption key can be added again`() async throws
    {
        let log = try await SampleLog()
        let rows = try await log.store.auditRows(.after(0))
        #expect(rows.filter { $0.body == nil }.map(\.number) == [1, 2, 3, 4])
        #expect(!rows.contains { $0.body?.contains("freeze.set") == true })
        let old = try String(contentsOfFile: log.keys.encryptionFile, encoding: .utf8)
        let new = Base64.text(Array(repeating: 7, count: 32)) + "\n"
        try new.write(toFile: log.keys.encryptionFile, atomically: true, encoding: .utf8)
        #expect(log.firstBadRecord(in: try await log.export()) == 5)
        try (new + old).write(toFile: log.keys.encryptionFile, atomically: true, encoding: .utf8)
        #expect(log.firstBadRecord(in: try await log.export(), published: log.notes) == nil)
    }

    /// The leaves and root are the test vectors of Certificate Transparency, and the key is the example of c2sp.org/signed-note.
    @Test func `hashes and keys match the published examples`() {
        let leaves: [[UInt8]] = [
            [], [0], [0x10], [0x20, 0x21], [0x30, 0x31], Array(0x40...0x43), Array(0x50...0x57), Array(0x60...0x6F),
        ]
        var tree = MerkleTree()
        for leaf in leaves {
            tree.append(MerkleTree.leaf(leaf))
        }
        #expect(Base64.text(tree.root) == "XcnaeacGWamtVZy3Ad7ZoqudgjqtL0lgz+Nw7/RgQyg=")
        #expect(VerifierKey(text: "example.com/foo+530d903a+AekyeRrm56hApGFkyQR4ZCbV54Id2LKaANYcrnKv3U2k") != nil)
    }
}
