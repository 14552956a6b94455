// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Dispatch
internal import Glibc
import Outbox
internal import RunVocabulary

/// Appends one JSON line per notice to a file, for the lab and for tests.
struct FileChannel: Channel {
    private let path: String
    /// A queue that keeps slow disk writes off Swift's cooperative thread pool.
    private let queue: DispatchQueue

    init(path: String) throws(ChannelProblem) {
        guard path.hasPrefix("/"), !path.utf8.contains(0) else {
            throw ChannelProblem("its path is not absolute; begin it with '/'")
        }
        self.path = path
        self.queue = DispatchQueue(label: "notifications.file")
    }

    func send(_ notice: OutboxMessage, state: String?, timeout: Duration) async throws(ChannelFailure) -> ChannelReceipt
    {
        let line = notice.sanitized.json.bytes + [UInt8(ascii: "\n")]
        let path = self.path
        let failure: ChannelFailure? = await withCheckedContinuation { continuation in
            self.queue.async {
                continuation.resume(returning: Self.append(line, to: path))
            }
        }
        if let failure { throw failure }
        return (nil, nil)
    }

    /// Tests the permissions, and does not create the file.
    func check(timeout: Duration) async -> ChannelCheck {
        guard self.path != "/dev/stderr" else { return .passed("writes to standard error") }
        var status = stat()
        let exists = stat(self.path, &status) == 0
        guard exists || errno == ENOENT else { return self.unwritable(errno) }
        guard !exists || status.st_mode & S_IFMT != S_IFDIR else { return self.unwritable(EISDIR) }
        let directory = String(self.path[...(self.path.lastIndex(of: "/") ?? self.path.startIndex)])
        guard (exists ? access(self.path, W_OK) : access(directory, W_OK | X_OK)) == 0 else {
            return self.unwritable(errno)
        }
        return .passed("this user can \(exists ? "write to" : "create") \(self.path)")
    }

    private func unwritable(_ code: CInt) -> ChannelCheck {
        .failed("cannot write to '\(self.path)' (\(Self.reason(code))); check the path and its permissions")
    }

    /// Appends a line and returns the failure, if any.
    private static func append(_ line: [UInt8], to path: String) -> ChannelFailure? {
        // Our own stderr may be a socket, which cannot be opened by name. Not waiting for a reader, in case the path is
        // a pipe.
        let flags = O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NONBLOCK
        let file = path == "/dev/stderr" ? dup(STDERR_FILENO) : open(path, flags, 0o600)
        guard file >= 0 else {
            let message = "cannot open '\(path)' (\(Self.reason(errno))); check the path and its permissions"
            return ChannelFailure(message: message, isRetriable: false)
        }
        defer { close(file) }
        var rest = line[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { write(file, $0.baseAddress, $0.count) }
            if count < 0, errno == EINTR { continue }
            guard count > 0 else {
                // Part of the line may have been written.
                let message =
                    "cannot write to '\(path)' (\(Self.reason(errno))); check the free disk space and the file"
                return ChannelFailure(message: message, isRetriable: false, mayHaveArrived: rest.count < line.count)
            }
            rest.removeFirst(count)
        }
        return nil
    }

    private static func reason(_ code: CInt) -> String {
        strerror(code).map { String(cString: $0) } ?? "error \(code)"
    }
}
