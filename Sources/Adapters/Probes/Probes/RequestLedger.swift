// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc
import Synchronization

/// Records which requests a server has not answered, so that probes do not send it more of the same.
///
/// Each key has a small file. The sender holds a lock on it while the request is in flight, and the kernel releases the lock if the
/// sender exits. The content is written before the request is sent and removed when it is answered, so it outlives the sender.
/// Without a usable directory the ledger covers this process only.
package final class RequestLedger: Sendable {
    package struct Entry: Hashable, Sendable {
        /// The number of requests that are unanswered.
        package var count: Int
        /// The time of the latest one, in milliseconds since 1970.
        package var sentAt: Int64
        /// The caller's summary of the server's state at that time.
        package var state: UInt64

        package init(count: Int, sentAt: Int64, state: UInt64) {
            self.count = count
            self.sentAt = sentAt
            self.state = state
        }
    }

    /// The exclusive right to send the request of one key.
    ///
    /// Return it with ``RequestLedger/release(_:leaving:)``.
    package struct Claim: Sendable {
        fileprivate let key: String
        fileprivate let file: Int32?
    }

    private struct Memory {
        var claimed: Set<String> = []
        var entries: [String: Entry] = [:]
    }

    private static let nameLimit = 200

    private let directory: String?
    private let memory = Mutex(Memory())

    /// Creates a ledger in `directory`, which is created on first use; `nil` keeps it in memory.
    package init(directory: String? = nil) {
        self.directory = directory
    }

    /// Returns the claim, or `nil` while another task or process holds it, and the key's unanswered requests.
    package func claim(_ key: String) -> (claim: Claim?, unanswered: Entry?) {
        let (isFree, remembered) = self.memory.withLock { ($0.claimed.insert(key).inserted, $0.entries[key]) }
        guard isFree else {
            return (nil, remembered)
        }
        guard let file = self.file(for: key) else {
            return (Claim(key: key, file: nil), remembered)
        }
        guard flock(file, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK else {
            defer { close(file) }
            self.memory.withLock { _ = $0.claimed.remove(key) }
            return (nil, Self.read(file))
        }
        return (Claim(key: key, file: file), Self.read(file) ?? remembered)
    }

    /// Records a request before it is sent.
    package func record(_ entry: Entry, for claim: Claim) {
        self.memory.withLock { $0.entries[claim.key] = entry }
        _ = claim.file.map { Self.write(entry, to: $0) }
    }

    /// Gives up the claim; `entry` is `nil` if no request is unanswered.
    package func release(_ claim: Claim, leaving entry: Entry?) {
        var isWritten = false
        if let file = claim.file {
            isWritten = Self.write(entry, to: file)
            flock(file, LOCK_UN)
            close(file)
        }
        self.memory.withLock { memory in
            // Another process may clear the file, so memory keeps only what the file could not take.
            memory.entries[claim.key] = isWritten ? nil : entry
            memory.claimed.remove(claim.key)
        }
    }

    /// Clears the requests of a key, because the server that held them has stopped.
    package func discard(_ key: String) {
        let isRemembered = self.memory.withLock { $0.entries[key] != nil }
        guard isRemembered || self.path(of: key).map({ unsafe access($0, F_OK) == 0 }) == true else {
            return
        }
        if let claim = self.claim(key).claim {
            self.release(claim, leaving: nil)
        }
    }

    // MARK: Files

    /// Keys contain host names that servers advertise, so only plain characters are kept.
    private func path(of key: String) -> String? {
        let name = key.utf8.prefix(Self.nameLimit).map { byte in
            isalnum(Int32(byte)) != 0 && byte < 0x80 || byte == UInt8(ascii: ".") ? byte : UInt8(ascii: "-")
        }
        return self.directory.map { "\($0)/\(String(decoding: name, as: UTF8.self))" }
    }

    /// The directory may be under /tmp, so it is used only if it belongs to this user.
    private func file(for key: String) -> Int32? {
        guard let directory = self.directory, let path = self.path(of: key) else {
            return nil
        }
        unsafe mkdir(directory, 0o700)
        var status = stat()
        guard unsafe lstat(directory, &status) == 0, status.st_mode & S_IFMT == S_IFDIR, status.st_uid == geteuid()
        else {
            return nil
        }
        let file = unsafe open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0o600)
        return file >= 0 ? file : nil
    }

    private static func read(_ file: Int32) -> Entry? {
        var bytes = [UInt8](repeating: 0, count: 128)
        let length = unsafe pread(file, &bytes, 128, 0)
        let words = String(decoding: bytes.prefix(max(length, 0)), as: UTF8.self).split(whereSeparator: \.isWhitespace)
        guard words.count >= 3, let count = Int32(words[0]), let sentAt = Int64(words[1]), let state = UInt64(words[2])
        else {
            return nil
        }
        return Entry(count: Int(count), sentAt: sentAt, state: state)
    }

    private static func write(_ entry: Entry?, to file: Int32) -> Bool {
        let line = entry.map { Array("\($0.count) \($0.sentAt) \($0.state)\n".utf8) } ?? []
        return unsafe pwrite(file, line, line.count, 0) == line.count && ftruncate(file, off_t(line.count)) == 0
    }
}
