// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
import Synchronization

/// Replaces this process with a new copy of itself, with the same process id, arguments and environment.
enum Reexecution {
    /// Held until the process is replaced, so that a second caller waits instead of going on with its action.
    private static let gate = Mutex(())

    private static let isPrevented = Atomic(false)

    /// Makes a later restart exit instead, because the process was asked to stop.
    static func prevent() {
        self.isPrevented.store(true, ordering: .sequentiallyConsistent)
    }

    /// Calls `farewell` and starts again; if that fails, the process exits with status 3.
    static func restart(farewell: () -> Void) -> Never {
        self.gate.withLock { _ in
            farewell()
            if self.isPrevented.load(ordering: .sequentiallyConsistent) {
                _exit(0)
            }
            // The supervisors of earlier copies are still children of this process.
            while waitpid(-1, nil, WNOHANG) > 0 {}
            self.closeDescriptorsOnExec()
            // Dispatch blocks signals in its threads, and the new program would inherit that.
            var none = sigset_t()
            sigemptyset(&none)
            pthread_sigmask(SIG_SETMASK, &none, nil)
            let arguments = CommandLine.arguments.map { strdup($0) } + [nil]
            if let path = realpath("/proc/self/exe", nil) {
                execv(path, arguments)
            }
            // The file was replaced by an upgrade, so keep running this version.
            execv("/proc/self/exe", arguments)
        }
        Terminal.printMessage("the daemon cannot restart itself: \(String(cString: strerror(errno)))")
        _exit(3)
    }

    /// Libraries open some descriptors without the flag.
    private static func closeDescriptorsOnExec() {
        guard let directory = opendir("/proc/self/fd") else {
            return
        }
        defer { closedir(directory) }
        while let entry = readdir(directory) {
            let name = withUnsafeBytes(of: entry.pointee.d_name) {
                String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self)
            }
            if let descriptor = Int32(name), descriptor > STDERR_FILENO {
                _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
            }
        }
    }
}
