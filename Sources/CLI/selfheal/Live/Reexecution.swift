// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
import ProjectFiles
import SelfhealDaemon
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

    /// Names the descriptor of the state that the previous copy has passed on.
    private static let stateVariable = "SELFHEAL_RESTART_STATE"

    /// Returns the state that the previous copy has passed on, or `nil` if this is the first; call it once, at startup.
    static func takeState() -> [UInt8]? {
        guard let descriptor = Environment[self.stateVariable].flatMap({ Int32($0) }), descriptor > STDERR_FILENO else {
            return nil
        }
        unsetenv(self.stateVariable)
        guard case .success(let bytes) = TextFile.readStored(MemoryFile(descriptor: descriptor).path) else {
            return nil
        }
        close(descriptor)
        return bytes
    }

    /// Calls `farewell` and starts again with `state`; if that fails, the process exits with status 3.
    static func restart(passing state: [UInt8], farewell: () -> Void) -> Never {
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
            var environment = Array(
                UnsafeBufferPointer(start: environ, count: (0...).prefix { environ[$0] != nil }.count)
            )
            if let file = MemoryFile(state), fcntl(file.descriptor, F_SETFD, 0) == 0 {
                environment.append(strdup("\(self.stateVariable)=\(file.descriptor)"))
            }
            environment.append(nil)
            if let path = realpath("/proc/self/exe", nil) {
                execve(path, arguments, environment)
            }
            // The file was replaced by an upgrade, so keep running this version.
            execve("/proc/self/exe", arguments, environment)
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
