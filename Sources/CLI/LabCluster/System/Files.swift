// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Foundation
internal import Glibc

/// File operations with errors that name the file.
///
/// Files are read with a plain loop, because files in `/proc` report a size of zero.
enum Files {
    /// The maximum file size.
    ///
    /// The lab's largest file is ZooKeeper's preallocated 64 MiB log.
    static let sizeLimit = 128 << 20

    /// The bytes of a file, or `nil` when it cannot be read or is larger than ``sizeLimit``.
    static func read(_ path: String) -> [UInt8]? {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else {
            return nil
        }
        defer { close(descriptor) }
        var bytes: [UInt8] = []
        let chunkSize = 65_536
        var chunk = [UInt8](repeating: 0, count: chunkSize)
        while bytes.count <= Self.sizeLimit {
            let count = Glibc.read(descriptor, &chunk, chunkSize)
            if count == 0 {
                return bytes
            }
            if count < 0 {
                guard errno == EINTR else {
                    return nil
                }
                continue
            }
            bytes.append(contentsOf: chunk[..<count])
        }
        return nil
    }

    static func readText(_ path: String) -> String? {
        Self.read(path).map { String(decoding: $0, as: UTF8.self) }
    }

    static func write(
        _ path: String,
        _ text: String,
        mode: mode_t = 0o600,
        isNew: Bool = false
    ) throws(LabError) {
        try Self.write(path, Array(text.utf8), mode: mode, isNew: isNew)
    }

    /// Writes a whole file.
    ///
    /// With `isNew`, it fails if the file exists.
    static func write(
        _ path: String,
        _ bytes: [UInt8],
        mode: mode_t = 0o600,
        isNew: Bool = false
    ) throws(LabError) {
        let descriptor = open(path, O_WRONLY | O_CREAT | (isNew ? O_EXCL : O_TRUNC) | O_CLOEXEC, mode)
        guard descriptor >= 0 else {
            throw LabError(.file, "'\(path)' cannot be written: \(Self.reason())")
        }
        defer { close(descriptor) }
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
            guard count > 0 else {
                if count < 0, errno == EINTR {
                    continue
                }
                throw LabError(.file, "'\(path)' cannot be written: \(Self.reason())")
            }
            rest = rest.dropFirst(count)
        }
    }

    /// Replaces a file atomically.
    static func replace(_ path: String, with bytes: [UInt8]) throws(LabError) {
        try Self.write(path + ".new", bytes)
        guard rename(path + ".new", path) == 0 else {
            throw LabError(.file, "'\(path)' cannot be replaced: \(Self.reason())")
        }
    }

    static func makeDirectory(_ path: String) throws(LabError) {
        guard mkdir(path, 0o700) == 0 || errno == EEXIST else {
            throw LabError(.file, "the directory '\(path)' cannot be created: \(Self.reason())")
        }
    }

    static func remove(_ path: String) throws(LabError) {
        do {
            try FileManager.default.removeItem(atPath: path)
        } catch CocoaError.fileNoSuchFile {
            return
        } catch {
            throw LabError(.file, "'\(path)' cannot be removed: \(error)")
        }
    }

    /// Returns the sorted names in a directory, or an empty array if it does not exist.
    static func names(in directory: String) -> [String] {
        ((try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []).sorted()
    }

    static func exists(_ path: String) -> Bool {
        access(path, F_OK) == 0
    }

    /// Describes `errno`.
    ///
    /// Call it directly after the failed call.
    static func reason(_ number: Int32 = errno) -> String {
        String(cString: strerror(number))
    }
}
