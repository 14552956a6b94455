// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Foundation

/// The records and group offsets of a stand-in cluster, in the directory that its brokers share.
///
/// ```
/// topics/NAME        the partition count of a topic that a client created
/// records/orders-0   a partition: one batch for each record
/// groups/NAME        a group's committed offsets
/// members/NAME       exists while the group counts as having members
/// fenced             exists while only the lab's mirror may write
/// ```
///
/// All replicas share one file, so a record survives every failure of a broker.
package struct RecordStore: Sendable {
    /// The most bytes in a partition; nothing is ever deleted.
    private static let partitionLimit = 16 << 20
    /// The most records in one Fetch response.
    private static let fetchLimit = 1_000

    package let directory: String

    package init(directory: String) {
        self.directory = directory
    }

    /// Whether a topic or group may have this name, which becomes the name of a file.
    static func isValid(_ name: String) -> Bool {
        (1...200).contains(name.utf8.count) && !name.hasPrefix(".")
            && name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0)) }
    }

    var isFenced: Bool { access("\(self.directory)/fenced", F_OK) == 0 }

    // MARK: Topics

    var createdTopics: [(name: String, partitions: Int)] {
        self.names(in: "topics").compactMap { name in
            Int(String(decoding: self.contents("topics", name), as: UTF8.self)).map { (name, $0) }
        }
    }

    func create(_ topic: String, partitions: Int) -> Bool {
        self.update("topics", topic) { $0.isEmpty ? Array("\(partitions)".utf8) : nil }
    }

    // MARK: Records

    /// Returns the offset of the first record, or `nil` if the partition is full or cannot be written.
    func append(_ records: [StoredRecord], to topic: String, _ partition: Int32) -> Int64? {
        var first = 0
        let isWritten = self.update("records", "\(topic)-\(partition)", appends: true) { log in
            first = Self.batches(in: log).count
            let added = records.enumerated().flatMap { index, record in
                var record = record
                record.offset = Int64(first + index)
                return LabRecordBatch.encode([record])
            }
            return log.count + added.count <= Self.partitionLimit ? added : nil
        }
        return isWritten ? Int64(first) : nil
    }

    /// Returns the batches from an offset, or `nil` if it is out of range, and the end offset.
    func read(_ topic: String, _ partition: Int32, from offset: Int64) -> (batches: [UInt8]?, end: Int64) {
        let log = self.contents("records", "\(topic)-\(partition)")
        let all = Self.batches(in: log)
        guard (0...Int64(all.count)).contains(offset) else { return (nil, Int64(all.count)) }
        return (all.dropFirst(Int(offset)).prefix(Self.fetchLimit).flatMap { log[$0] }, Int64(all.count))
    }

    /// The timestamp of each record, by offset.
    func times(_ topic: String, _ partition: Int32) -> [Int64] {
        let log = self.contents("records", "\(topic)-\(partition)")
        return Self.batches(in: log).map { Int64(Self.number(in: log, at: $0.lowerBound + 27, size: 8)) }
    }

    private static func batches(in log: [UInt8]) -> [Range<Int>] {
        var batches: [Range<Int>] = []
        var start = 0
        while start + LabRecordBatch.headerSize <= log.count {
            let end = start + 12 + self.number(in: log, at: start + 8, size: 4)
            guard end <= log.count else { break }
            batches.append(start..<end)
            start = end
        }
        return batches
    }

    private static func number(in log: [UInt8], at start: Int, size: Int) -> Int {
        var (value, index) = (0, start)
        while index < start + size {
            value = value << 8 | Int(log[index])
            index += 1
        }
        return value
    }

    // MARK: Groups

    var groups: [String: [String: [Int32: Int64]]] {
        var groups: [String: [String: [Int32: Int64]]] = [:]
        for name in self.names(in: "groups") + self.names(in: "members") {
            groups[name] = Self.commits(in: self.contents("groups", name))
        }
        return groups
    }

    func commit(_ offsets: [String: [Int32: Int64]], for group: String) -> Bool {
        self.update("groups", group) { old in
            let merged = Self.commits(in: old).merging(offsets) { $0.merging($1) { _, new in new } }
            return (try? JSONEncoder().encode(merged)).map { Array($0) }
        }
    }

    func hasMembers(_ group: String) -> Bool {
        access("\(self.directory)/members/\(group)", F_OK) == 0
    }

    private static func commits(in bytes: [UInt8]) -> [String: [Int32: Int64]] {
        (try? JSONDecoder().decode([String: [Int32: Int64]].self, from: Data(bytes))) ?? [:]
    }

    // MARK: Files

    private func names(in kind: String) -> [String] {
        ((try? FileManager.default.contentsOfDirectory(atPath: "\(self.directory)/\(kind)")) ?? []).sorted()
    }

    private func contents(_ kind: String, _ name: String) -> [UInt8] {
        let descriptor = open("\(self.directory)/\(kind)/\(name)", O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return [] }
        defer { close(descriptor) }
        return flock(descriptor, LOCK_SH) == 0 ? Self.contents(of: descriptor) : []
    }

    private static func contents(of descriptor: Int32) -> [UInt8] {
        let size = max(0, Int(lseek(descriptor, 0, SEEK_END)))
        var bytes = [UInt8](repeating: 0, count: size)
        return pread(descriptor, &bytes, size, 0) == size ? bytes : []
    }

    /// Replaces or extends a file under a lock, and returns `false` if `change` returns `nil` or the write fails.
    private func update(_ kind: String, _ name: String, appends: Bool = false, _ change: ([UInt8]) -> [UInt8]?) -> Bool
    {
        mkdir("\(self.directory)/\(kind)", 0o700)
        let descriptor = open("\(self.directory)/\(kind)/\(name)", O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        guard flock(descriptor, LOCK_EX) == 0 else { return false }
        let old = Self.contents(of: descriptor)
        guard let new = change(old) else { return false }
        let start = appends ? old.count : 0
        let isWritten = pwrite(descriptor, new, new.count, start) == new.count
        return ftruncate(descriptor, isWritten ? start + new.count : start) == 0 && isWritten
    }
}
