// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunStorage
import RunVocabulary

/// Writes exports and inclusion proofs of a store's audit log, each with a new checkpoint.
package struct AuditExporter: Sendable {
    package static let proofHeader = "c2sp.org/tlog-proof@v1"

    private let store: any Store
    private let signer: CheckpointSigner
    private let cipher: AuditCipher?

    package init(store: any Store, keys: AuditKeys) throws {
        self.store = store
        self.signer = try keys.signer()
        self.cipher = try keys.cipher(creating: false)
    }

    package var key: VerifierKey { self.signer.key }

    /// Writes the log as JSON lines, and returns the number of records and of those that could not be decrypted.
    package func export(to write: ([UInt8]) throws -> Void) async throws -> (records: Int, unreadable: Int) {
        var (tree, last, unreadable) = (MerkleTree(), Int64(0), 0)
        while case let rows = try await self.store.auditRows(.after(last)), !rows.isEmpty {
            var page: [UInt8] = []
            for row in rows {
                // Damage is exported as it is, so that a verifier can name it.
                tree.append(MerkleTree.hash(base64: row.hash) ?? [])
                last = row.number
                page += "{\"number\":\(row.number),\"hash\":\"\(row.hash)\"".utf8
                if let record = row.record(decryptedBy: self.cipher) {
                    page += ",\"record\":".utf8
                    page += record
                } else if row.body != nil {
                    unreadable += 1
                }
                page += "}\n".utf8
            }
            try write(page)
        }
        let note = try self.signer.sign(tree).lines.joined(separator: "\\n")
        try write(Array("{\"checkpoint\":\"\(note)\"}\n".utf8))
        return (tree.size, unreadable)
    }

    /// Returns a proof in the format of c2sp.org/tlog-proof, with the record as its extra data.
    package func proof(of number: Int) async throws -> String {
        let size = Int(try await self.store.auditRows(.before(.max)).first?.number ?? 0)
        guard number >= 1, number <= size else {
            throw AuditFailure(number, "it does not exist; the log has \(size.counted("record"))")
        }
        let ranges = MerkleTree.siblings(of: number - 1, size: size)
        var (tree, siblings) = (MerkleTree(), ranges.map { _ in MerkleTree() })
        var record: [UInt8]?
        while tree.size < size, case let rows = try await self.store.auditRows(.after(Int64(tree.size))), !rows.isEmpty
        {
            for row in rows.prefix(size - tree.size) {
                let leaf = try row.leaf(after: tree.size)
                if let index = ranges.firstIndex(where: { $0.contains(tree.size) }) {
                    siblings[index].append(leaf)
                } else {
                    record = row.record(decryptedBy: self.cipher)
                }
                tree.append(leaf)
            }
        }
        guard let record else {
            throw AuditFailure(number, "it was pruned, or its encryption key is missing")
        }
        let head = [Self.proofHeader, "extra \(Base64.text(record))", "index \(number - 1)"]
        return try (head + siblings.map { Base64.text($0.root) } + ["", self.signer.sign(tree)]).joined(separator: "\n")
    }
}
