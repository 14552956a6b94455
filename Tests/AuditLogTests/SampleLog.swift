// Selfheal
// SPDX-License-Identifier: Apache-2.0

import AuditLog
import Foundation
import RunStorage
import RunVocabulary
import SQLiteStorage
import SelfhealConfiguration
import SelfhealEngine
import ServerFixtures
import TestSupport

/// An encrypted audit log of 19 records: 4 pruned ones, the record of that, and 2 checkpoints among the rest.
final class SampleLog: Sendable {
    let directory: String
    let store: SQLiteStore
    let keys: AuditKeys
    let key: VerifierKey
    /// The checkpoints of 6 and of 12 records.
    let notes: [String]

    init() async throws {
        let directory = NSTemporaryDirectory() + "selfheal-audit-\(UUID().uuidString)"
        let (store, keys) = (try SQLiteStore.open(directory: directory, mode: .engine), AuditKeys(directory: directory))
        let (signer, cipher) = (try keys.signer(), try keys.cipher(creating: true))
        let day: Int64 = 86_400_000
        var (tree, notes) = (MerkleTree(), [String]())
        for number in 1...18 {
            let at = Instant(milliseconds: number <= 4 ? 34 * day : 36 * day)
            var row = try AuditEvent(.freezeSet, at: at, by: "ada", ["reason": "café \"\(number)\"\n"]).row(
                encryptedBy: cipher
            )
            if [7, 13].contains(number) {
                notes.append(try signer.sign(tree))
                row = try AuditEvent(.checkpoint, at: at, ["note": notes.last]).row()
            }
            tree.append(MerkleTree.hash(base64: row.hash) ?? [])
            try await store.appendAudit([row])
        }
        let trail = try AuditTrail(store: store, configuration: SelfhealConfiguration())
        while try await trail.pruneSome(at: Instant(milliseconds: 400 * day)) {}
        (self.directory, self.store, self.keys, self.key, self.notes) = (directory, store, keys, signer.key, notes)
    }

    deinit {
        try? FileManager.default.removeItem(atPath: self.directory)
    }

    func export() async throws -> [UInt8] {
        var bytes: [UInt8] = []
        _ = try await AuditExporter(store: self.store, keys: self.keys).export { bytes += $0 }
        return bytes
    }

    /// Returns the first bad record, or `nil` if the export verifies.
    func firstBadRecord(in export: [UInt8], published: [String] = []) -> Int? {
        do throws(AuditFailure) {
            var verifier = AuditVerifier(keys: [self.key])
            try verifier.read(export)
            var checkpoints: [Checkpoint] = []
            for note in published {
                checkpoints.append(try Checkpoint(note: note, keys: [self.key], record: nil))
            }
            _ = try verifier.finish(published: checkpoints)
            return nil
        } catch {
            return error.record ?? 0
        }
    }

    /// Returns the first bad record of each file according to the independent script.
    func verdictsOfScript(on files: [[UInt8]], published: [String] = []) async throws -> [Int?] {
        var words = ["\(Selfheal.repository)/scripts/verify-audit", "--key", self.key.text]
        if !published.isEmpty {
            words += ["--checkpoints", try Selfheal.write(published.joined(), "published", in: self.directory)]
        }
        for (index, bytes) in files.enumerated() {
            words.append("\(self.directory)/\(index)")
            try Data(bytes).write(to: URL(filePath: "\(self.directory)/\(index)"))
        }
        return try await Running(words, program: "/usr/bin/python3").end().output.split(separator: "\n").map { line in
            let words = line.split(separator: " ")
            return words[1] == "verified" ? nil : Int(words[2].dropLast()) ?? 0
        }
    }
}
