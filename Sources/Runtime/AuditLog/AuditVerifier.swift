// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// Verifies an export line by line, with nothing but public keys and published checkpoints.
///
/// The lines are compared as bytes and not as JSON values, so that every change is noticed.
package struct AuditVerifier {
    package struct Report: Hashable, Sendable {
        package let records: Int
        package let pruned: Int
        /// The number of records that a published checkpoint covers.
        package let anchored: Int
    }

    /// The bytes of a line or a proof, which is more than any record has.
    package static let lineLimit = 4 << 20

    private static let endPrefix = Array("{\"checkpoint\":\"".utf8)
    private static let recordPrefix = Array("\",\"record\":".utf8)
    private static let lineEnd = Array("\"}\n".utf8)
    private static let recordEnd = Array("}\n".utf8)
    private static let checkpointPrefix = AuditEvent.Kind.checkpoint.prefix
    private static let prunedPrefix = AuditEvent.Kind.pruned.prefix
    private static let hashLength = 44

    private let keys: [VerifierKey]
    private var count = 0
    /// The leaf hashes, one after another.
    private var leaves: [UInt8] = []
    /// The checkpoints among the records, whose signatures are checked last because that is slow.
    private var notes: [(text: String, record: Int)] = []
    private var pruned: [Int] = []
    /// The last record that the log itself says was pruned.
    private var prunedThrough = 0
    private var last: Checkpoint?
    private var partialLine: [UInt8] = []

    package init(keys: [VerifierKey]) {
        self.keys = keys
    }

    /// Reads the next bytes of the export.
    package mutating func read(_ bytes: [UInt8]) throws(AuditFailure) {
        var rest = bytes[...]
        while let end = rest.firstIndex(of: UInt8(ascii: "\n")) {
            try self.read(line: (self.partialLine + rest[...end])[...])
            self.partialLine = []
            rest = rest[(end + 1)...]
        }
        self.partialLine += rest
        guard self.partialLine.count <= Self.lineLimit else {
            throw AuditFailure(self.count + 1, "its line is too long")
        }
    }

    private mutating func read(line: ArraySlice<UInt8>) throws(AuditFailure) {
        let number = self.count + 1
        guard self.last == nil else {
            throw AuditFailure(number, "there is text after the final checkpoint")
        }
        if line.starts(with: Self.endPrefix), line.suffix(3).elementsEqual(Self.lineEnd) {
            let note = String(decoding: line.dropFirst(Self.endPrefix.count).dropLast(3), as: UTF8.self)
            self.last = try Checkpoint(note: note.replacing("\\n", with: "\n"), keys: self.keys, record: number)
            return
        }
        let start = "{\"number\":\(number),\"hash\":\"".utf8
        let text = String(decoding: line.dropFirst(start.count).prefix(Self.hashLength), as: UTF8.self)
        guard line.starts(with: start), let hash = MerkleTree.hash(base64: text) else {
            throw AuditFailure(number, "it is missing, out of order or malformed")
        }
        let rest = line.dropFirst(start.count + Self.hashLength)
        if rest.elementsEqual(Self.lineEnd) {
            self.pruned.append(number)
        } else {
            let record = rest.dropFirst(Self.recordPrefix.count).dropLast(2)
            guard rest.starts(with: Self.recordPrefix), rest.suffix(2).elementsEqual(Self.recordEnd),
                MerkleTree.leaf(record) == hash
            else {
                throw AuditFailure(number, "it does not match its hash")
            }
            self.interpret(record, number)
        }
        self.leaves += hash
        self.count = number
    }

    private mutating func interpret(_ record: ArraySlice<UInt8>, _ number: Int) {
        func detail(_ name: String) -> String {
            (try? JSON(parsing: Array(record)))?["details"]?[name]?.stringValue ?? ""
        }
        if record.starts(with: Self.checkpointPrefix) {
            self.notes.append((detail("note"), number))
        } else if record.starts(with: Self.prunedPrefix) {
            self.prunedThrough = max(self.prunedThrough, Int(detail("through")) ?? 0)
        }
    }

    /// Compares the records with the export's own checkpoints and with the published ones.
    package func finish(published: [Checkpoint] = []) throws(AuditFailure) -> Report {
        guard let last = self.last, self.partialLine.isEmpty else {
            throw AuditFailure(self.count + 1, "the export does not end with a checkpoint")
        }
        if let number = self.pruned.first(where: { $0 > self.prunedThrough }) {
            throw AuditFailure(number, "its content is missing, and the log does not say that it was pruned")
        }
        var checkpoints = [last]
        for note in self.notes {
            checkpoints.append(try Checkpoint(note: note.text, keys: self.keys, record: note.record))
        }
        try self.compare(with: checkpoints)
        // These come second: if only they differ, the log was signed again, and its own checkpoints prove nothing.
        try self.compare(with: published)
        guard last.size == self.count else {
            throw AuditFailure(last.size + 1, "the final checkpoint does not cover it")
        }
        return Report(records: self.count, pruned: self.pruned.count, anchored: published.map(\.size).max() ?? 0)
    }

    private func compare(with checkpoints: [Checkpoint]) throws(AuditFailure) {
        var (tree, trusted) = (MerkleTree(), 0)
        for checkpoint in checkpoints.sorted(by: { $0.size < $1.size }) {
            guard checkpoint.size <= self.count else {
                throw AuditFailure(
                    self.count + 1,
                    "it is missing: a checkpoint covers \(checkpoint.size.counted("record")), so the log was truncated or the export is older"
                )
            }
            if checkpoint.size > tree.size {
                trusted = tree.size
            }
            while tree.size < checkpoint.size {
                let start = tree.size * MerkleTree.hashBytes
                tree.append(Array(self.leaves[start..<start + MerkleTree.hashBytes]))
            }
            guard tree.root == checkpoint.root else {
                throw AuditFailure(
                    trusted + 1,
                    "the records from here to \(checkpoint.size) do not match a signed checkpoint"
                )
            }
        }
    }

    /// Verifies an inclusion proof, and returns its record.
    package static func verify(proof: String, keys: [VerifierKey]) throws(AuditFailure) -> (number: Int, record: String)
    {
        let lines = proof.lines
        guard let gap = lines.firstIndex(of: ""), gap >= 3, lines[0] == AuditExporter.proofHeader,
            lines[1].hasPrefix("extra "),
            let record = Base64.canonicalBytes(lines[1].dropFirst(6), limit: self.lineLimit),
            let index = Int(lines[2].dropFirst(6)), (0..<Int.max).contains(index), lines[2] == "index \(index)"
        else {
            throw AuditFailure(nil, "the proof is malformed")
        }
        let checkpoint = try Checkpoint(
            note: lines[(gap + 1)...].joined(separator: "\n"),
            keys: keys,
            record: index + 1
        )
        let path = lines[3..<gap].map { MerkleTree.hash(base64: $0) ?? [] }
        guard
            MerkleTree.root(from: MerkleTree.leaf(record), at: index, size: checkpoint.size, path: path)
                == checkpoint.root
        else {
            throw AuditFailure(index + 1, "the proof does not lead to the signed checkpoint")
        }
        return (index + 1, String(decoding: record, as: UTF8.self))
    }
}
