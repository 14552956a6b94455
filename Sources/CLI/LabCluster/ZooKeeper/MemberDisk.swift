// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import ProbeZooKeeper

/// Inspects and damages the files of one member.
///
/// `myid`, the configuration and everything else outside `version-2` are never changed.
struct MemberDisk: Sendable {
    let name: String
    let dataDir: String
    let logDir: String

    private static let versionDirectory = "version-2"

    /// Reads the state of the files with the same script that the engine runs on a host.
    func inspect() async throws(LabError) -> ZooKeeperDiskState {
        let arguments = DiskStateScript.arguments(dataDirectory: self.dataDir, logDirectory: self.logDir)
        let outcome = try await ChildProcess.run(
            ["/bin/sh", "-c", DiskStateScript.text, "sh"] + arguments,
            keeping: DiskStateScript.outputLimit
        )
        return ZooKeeperDiskState(scriptOutput: Array(outcome.output.utf8))
    }

    func wipe() throws(LabError) -> String {
        for directory in Set([self.dataDir, self.logDir]).sorted() {
            try Files.remove("\(directory)/\(Self.versionDirectory)")
        }
        return "emptied the disk of \(self.name)"
    }

    /// Flips one bit in the middle of every snapshot, as a dying disk might.
    func corruptSnapshots() throws(LabError) -> String {
        let snapshots = Self.files("snapshot.", in: self.dataDir)
        guard !snapshots.isEmpty else {
            throw LabError(.file, "\(self.name) has no snapshot in '\(self.dataDir)' to corrupt")
        }
        for path in snapshots {
            guard var bytes = Files.read(path), !bytes.isEmpty else {
                throw LabError(.file, "the snapshot '\(path)' cannot be read")
            }
            bytes[bytes.count / 2] ^= 1
            try Files.write(path, bytes)
        }
        return "flipped a bit in each of \(snapshots.count) snapshots of \(self.name)"
    }

    /// Cuts the newest log in the middle of its last record, as a crash in a write might.
    func tearNewestLog() throws(LabError) -> String {
        for path in Self.files("log.", in: self.logDir).reversed() {
            guard let bytes = Files.read(path) else {
                throw LabError(.file, "the log '\(path)' cannot be read")
            }
            guard let last = Self.lastRecord(of: bytes) else {
                continue
            }
            try Files.write(path, Array(bytes[..<(last.lowerBound + last.count / 2)]))
            return "cut the last record of \(path) of \(self.name) in half"
        }
        throw LabError(.file, "\(self.name) has no record in '\(self.logDir)' to truncate")
    }

    /// Returns the byte range of the last record in an intact log.
    ///
    /// A 16-byte header is followed by records, each with an 8-byte checksum, a 4-byte length, the entry and a
    /// terminator letter. Zeros follow the last record.
    static func lastRecord(of bytes: [UInt8]) -> Range<Int>? {
        var last: Range<Int>?
        var start = 16
        while start + 12 < bytes.count {
            let length = bytes[(start + 8)..<(start + 12)].reduce(0) { $0 << 8 | Int($1) }
            let end = start + 12 + length + 1
            guard length > 0, end <= bytes.count else {
                break
            }
            last = start..<end
            start = end
        }
        return last
    }

    /// Returns the matching files, oldest first.
    ///
    /// Their names end in an unpadded hexadecimal zxid, so they cannot be sorted as text.
    private static func files(_ prefix: String, in directory: String) -> [String] {
        let directory = "\(directory)/\(Self.versionDirectory)"
        let numbered = Files.names(in: directory).compactMap { name -> (Zxid, String)? in
            guard name.hasPrefix(prefix), let zxid = Zxid(hexadecimal: name.dropFirst(prefix.count)) else {
                return nil
            }
            return (zxid, "\(directory)/\(name)")
        }
        return numbered.sorted { $0.0 < $1.0 }.map(\.1)
    }
}
