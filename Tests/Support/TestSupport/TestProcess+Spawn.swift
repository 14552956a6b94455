// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Foundation

extension TestProcess {
    private typealias Pipe2 = @convention(c) (UnsafeMutablePointer<CInt>, CInt) -> CInt
    private typealias Actions = UnsafeMutablePointer<posix_spawn_file_actions_t>
    private typealias AddCloseFrom = @convention(c) (Actions, CInt) -> CInt
    private typealias AddChdir = @convention(c) (Actions, UnsafePointer<CChar>) -> CInt

    /// Creates a pipe that no child inherits by accident.
    package static func makePipe() throws -> (reading: FileHandle, writing: FileHandle) {
        var ends: [CInt] = [-1, -1]
        guard gnuFunction("pipe2", as: Pipe2.self)(&ends, O_CLOEXEC) == 0 else {
            throw POSIXError(POSIXErrorCode(rawValue: errno) ?? .EIO)
        }
        let handles = ends.map { FileHandle(fileDescriptor: $0, closeOnDealloc: true) }
        return (handles[0], handles[1])
    }

    /// Starts a process with three standard streams, in which `nil` stands for `/dev/null`.
    static func spawn(
        _ command: [String],
        environment: [String: String],
        directory: String?,
        streams: [FileHandle?],
        blockedSignals: [Int32]
    ) throws -> Int32 {
        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        for (number, stream) in streams.enumerated() {
            if let stream {
                posix_spawn_file_actions_adddup2(&actions, stream.fileDescriptor, Int32(number))
            } else {
                posix_spawn_file_actions_addopen(&actions, Int32(number), "/dev/null", O_RDWR, 0)
            }
        }
        _ = gnuFunction("posix_spawn_file_actions_addclosefrom_np", as: AddCloseFrom.self)(&actions, 3)
        if let directory {
            _ = gnuFunction("posix_spawn_file_actions_addchdir_np", as: AddChdir.self)(&actions, directory)
        }

        var attributes = posix_spawnattr_t()
        posix_spawnattr_init(&attributes)
        defer { posix_spawnattr_destroy(&attributes) }
        var (blocked, all) = (self.signalSet(blockedSignals), sigset_t())
        sigfillset(&all)
        posix_spawnattr_setsigmask(&attributes, &blocked)
        posix_spawnattr_setsigdefault(&attributes, &all)
        posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF))

        let words = command.map { strdup($0) } + [nil]
        let variables = environment.sorted { $0.key < $1.key }.map { strdup("\($0.key)=\($0.value)") } + [nil]
        defer {
            for pointer in words + variables {
                free(pointer)
            }
        }
        var process = pid_t()
        let failure = withExtendedLifetime(streams) {
            posix_spawn(&process, command[0], &actions, &attributes, words, variables)
        }
        guard failure == 0 else {
            throw POSIXError(POSIXErrorCode(rawValue: failure) ?? .EIO, userInfo: [NSFilePathErrorKey: command[0]])
        }
        return process
    }

    static func signalSet(_ signals: [Int32]) -> sigset_t {
        var set = sigset_t()
        sigemptyset(&set)
        for signal in signals {
            sigaddset(&set, signal)
        }
        return set
    }
}
