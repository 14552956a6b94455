// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc

/// Asks git for the files of a commit.
///
/// `ls-tree` runs no hook and no filter of the repository, so it is safe in a checkout that another user owns.
enum GitListing {
    /// The longest silence of the program, in milliseconds.
    private static let patience: Int32 = 10_000
    private static let outputLimit = 64 << 20

    /// Returns the id of each file's content by its path, or `nil` if git is missing or fails.
    static func blobs(of commit: String, in root: String) -> [String: String]? {
        let words = [
            "git", "-c", "safe.directory=*", "-c", "core.fsmonitor=", "-C", root, "ls-tree", "-r", "-z", commit,
        ]
        return self.output(of: words).map { bytes in
            // An entry is `MODE TYPE ID`, a tab, and the path.
            let entries = bytes.split(separator: 0).compactMap { entry -> (String, String)? in
                let parts = entry.split(separator: UInt8(ascii: "\t"), maxSplits: 1)
                guard parts.count == 2, let id = parts[0].split(separator: UInt8(ascii: " ")).last else {
                    return nil
                }
                return (String(decoding: parts[1], as: UTF8.self), String(decoding: id, as: UTF8.self))
            }
            return Dictionary(entries) { first, _ in first }
        }
    }

    /// Runs a program synchronously, because files are loaded outside any task.
    private static func output(of words: [String]) -> [UInt8]? {
        var ends: [Int32] = [0, 0]
        guard socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &ends) == 0 else {
            return nil
        }
        defer { close(ends[0]) }
        let process = self.spawn(words, writingTo: ends[1])
        close(ends[1])
        guard let process else {
            return nil
        }
        var (bytes, buffer, count) = ([UInt8](), [UInt8](repeating: 0, count: 64 << 10), 1)
        var request = pollfd(fd: ends[0], events: Int16(POLLIN), revents: 0)
        while count > 0, bytes.count <= self.outputLimit, poll(&request, 1, self.patience) > 0 {
            count = read(ends[0], &buffer, buffer.count)
            bytes += buffer[..<max(count, 0)]
        }
        if count != 0 {
            kill(process, SIGKILL)
        }
        var status: Int32 = 1
        while waitpid(process, &status, 0) < 0, errno == EINTR {}
        return status == 0 ? bytes : nil
    }

    private static func spawn(_ words: [String], writingTo descriptor: Int32) -> pid_t? {
        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        posix_spawn_file_actions_adddup2(&actions, descriptor, STDOUT_FILENO)
        posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0)
        posix_spawn_file_actions_addopen(&actions, STDERR_FILENO, "/dev/null", O_WRONLY, 0)
        // The engine's environment may hold secrets, and a partial clone must not fetch.
        let (arguments, environment) = (words.map { strdup($0) }, [strdup("GIT_NO_LAZY_FETCH=1")])
        defer {
            for text in arguments + environment {
                free(text)
            }
        }
        var process: pid_t = 0
        return posix_spawnp(&process, words[0], &actions, nil, arguments + [nil], environment + [nil]) == 0
            ? process : nil
    }
}
