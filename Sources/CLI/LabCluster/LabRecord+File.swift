// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Foundation
internal import Glibc

extension LabRecord {
    static func read(from layout: Layout) throws(LabError) -> LabRecord {
        guard let bytes = Files.read(layout.record) else {
            throw LabError(
                .notALab,
                "'\(layout.directory)' does not contain a complete lab; start one with 'selfheal lab "
                    + "up\(layout.option)', or clean up with 'selfheal lab down\(layout.option)'"
            )
        }
        do {
            let decoder = JSONDecoder()
            decoder.dateDecodingStrategy = .iso8601
            let record = try decoder.decode(LabRecord.self, from: Data(bytes))
            guard record.format == Self.currentFormat else {
                throw LabError(
                    .notALab,
                    "'\(layout.record)' has format \(record.format), but this version supports format "
                        + "\(Self.currentFormat); remove the lab with the version that created it"
                )
            }
            return record
        } catch let error as LabError {
            throw error
        } catch {
            throw LabError(.notALab, "'\(layout.record)' cannot be read: \(error)")
        }
    }

    func write(to layout: Layout) throws(LabError) {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
        encoder.dateEncodingStrategy = .iso8601
        let bytes: Data
        do {
            bytes = try encoder.encode(self)
        } catch {
            throw LabError(.file, "lab.json cannot be written: \(error)")
        }
        try Files.replace(layout.record, with: Array(bytes) + [UInt8(ascii: "\n")])
    }

    /// Reads, changes and writes the record atomically, even across processes.
    static func update(
        in layout: Layout,
        _ change: (inout LabRecord) -> Void
    ) throws(LabError) {
        let lock = open(layout.recordLock, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard lock >= 0 else {
            throw LabError(.file, "'\(layout.recordLock)' cannot be opened: \(Files.reason())")
        }
        defer { close(lock) }
        // The lock is held for only a few milliseconds, so this wait is short.
        guard flock(lock, LOCK_EX) == 0 else {
            throw LabError(.file, "'\(layout.recordLock)' cannot be locked: \(Files.reason())")
        }
        var record = try Self.read(from: layout)
        change(&record)
        try record.write(to: layout)
    }
}
