// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CLinux
import Glibc
import ProjectFiles

/// Waits for files to change.
///
/// It watches the parent directories. Editors write a new file and rename it over the old one, after which a watch on
/// the old file receives no events.
struct FileWatch {
    private let descriptor: Int32
    private let ending: String?
    /// The files in each watched directory, by watch descriptor.
    private var files: [Int32: [String]] = [:]

    /// The debounce interval.
    ///
    /// Editors write a file in several steps, and events within this interval count as one change.
    private static let debounceMilliseconds: Int32 = 50
    /// The limit on debounce rounds, so that a file that changes constantly is still reported.
    private static let roundLimit = 20

    /// Creates a watch on the files and on new files with the suffix `ending` in the same directories.
    init(_ files: [String], andNewOnesEndingIn ending: String? = nil) throws {
        self.ending = ending
        self.descriptor = inotify_init1(Int32(IN_CLOEXEC))
        guard self.descriptor >= 0 else {
            throw Self.failure("cannot watch files")
        }
        try self.add(files)
    }

    mutating func add(_ files: [String]) throws {
        let events = UInt32(IN_CLOSE_WRITE | IN_MOVED_TO | IN_CREATE | IN_DELETE)
        for file in Set(files).subtracting(self.files.values.joined()) where !file.hasPrefix("consul:") {
            let directory = TextFile.directory(of: file)
            let watch = inotify_add_watch(self.descriptor, directory, events)
            guard watch >= 0 else {
                throw Self.failure("cannot watch \(directory)")
            }
            self.files[watch, default: []].append(file)
        }
    }

    /// Waits until files change, and returns their paths.
    @discardableResult
    func nextChange() throws -> Set<String> {
        while true {
            var changed = try self.read()
            var input = pollfd(fd: self.descriptor, events: Int16(POLLIN), revents: 0)
            for _ in 0..<Self.roundLimit where poll(&input, 1, Self.debounceMilliseconds) > 0 {
                changed.formUnion(try self.read())
            }
            if !changed.isEmpty {
                return changed
            }
        }
    }

    /// Waits for events, and returns the watched files that they refer to.
    private func read() throws -> Set<String> {
        var buffer = [UInt8](repeating: 0, count: 64 * 1024)
        let count = buffer.withUnsafeMutableBytes { Glibc.read(self.descriptor, $0.baseAddress, $0.count) }
        guard count > 0 else {
            if errno == EINTR {
                return []
            }
            throw Self.failure("cannot watch files")
        }
        var changed: Set<String> = []
        var offset = 0
        let header = MemoryLayout<inotify_event>.size
        buffer.withUnsafeBytes { bytes in
            while offset + header <= count {
                let event = bytes.loadUnaligned(fromByteOffset: offset, as: inotify_event.self)
                let name = bytes[(offset + header)..<(offset + header + Int(event.len))].prefix { $0 != 0 }
                let text = String(decoding: name, as: UTF8.self)
                for file in self.files[event.wd] ?? [] where file == text || file.hasSuffix("/\(text)") {
                    changed.insert(file)
                }
                if self.ending.map(text.hasSuffix) ?? false {
                    changed.insert(text)
                }
                offset += header + Int(event.len)
            }
        }
        return changed
    }

    private static func failure(_ what: String) -> any Error {
        Terminal.printMessage("\(what): \(String(cString: strerror(errno)).lowercased())")
        return ExitCode.weFailed
    }
}
